package io.lockstep.tools.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ChildJvm;
import io.lockstep.tools.cli.Main;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Starts a master on a Java without {@code Unsafe}. */
class UnsafeAccessTest {
  @Test
  @Timeout(600)
  @Tag("long")
  void masterRefusesToStartInOneSentence(@TempDir Path top) throws Exception {
    List<String> command =
        ChildJvm.command(Main.class, "--sun-misc-unsafe-memory-access=deny", "-XX:AOTMode=off");
    command.addAll(
        List.of("master", "--data=" + top.resolve("data"), "--secret-file=" + top.resolve("none")));
    Process master = new ProcessBuilder(command).redirectErrorStream(true).start();

    assertThat(new String(master.getInputStream().readAllBytes(), UTF_8).lines())
        .filteredOn(line -> line.startsWith("lockstep: "))
        .singleElement()
        .asString()
        .contains("needs sun.misc.Unsafe");
    assertThat(master.waitFor()).isEqualTo(1);
    assertThat(top).isEmptyDirectory();
  }
}
