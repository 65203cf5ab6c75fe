package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MountPathTest {
  @Test
  void followsLinksAsTheKernelDoes(@TempDir Path directory) throws IOException {
    Path top = directory.toRealPath();
    Files.createSymbolicLink(top.resolve("absolute"), Files.createDirectories(top.resolve("a/b")));
    Path relative = Files.createSymbolicLink(top.resolve("relative"), Path.of("absolute/.."));
    Path loop = Files.createSymbolicLink(top.resolve("loop"), Path.of("./loop"));

    assertThat(MountPath.of(relative)).isEqualTo(top.resolve("a"));
    assertThat(MountPath.of(relative.resolve("new"))).isEqualTo(top.resolve("a/new"));
    assertThat(MountPath.of(loop)).isEqualTo(loop);
  }
}
