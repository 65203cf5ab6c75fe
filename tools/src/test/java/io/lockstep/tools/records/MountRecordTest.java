package io.lockstep.tools.records;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how commands find the processes behind a directory. */
class MountRecordTest {
  @Test
  void newMountHidesTheProcessesOfALazilyUnmountedOne(@TempDir Path state) throws IOException {
    Path records = Files.createDirectories(MountRecord.directory(state));
    Path point = state.resolve("mnt");
    ProcessIdentity old = ProcessIdentity.current();
    new ReadyFile("mount", old, point.toString(), 0, null, old, null)
        .write(records.resolve("1.ready"));
    assertThat(MountRecord.keptOn(state, point)).isPresent();

    Process process = new ProcessBuilder("cat").start();
    try {
      ProcessIdentity plain = ProcessIdentity.of(process.pid()).orElseThrow();
      new ReadyFile("mount", plain, point.toString(), 0, null, null, null)
          .write(records.resolve("2.ready"));
      assertThat(MountRecord.keptOn(state, point)).isEmpty();
      assertThat(MountRecord.find(state, point)).contains(plain);
    } finally {
      process.destroyForcibly();
    }
  }
}
