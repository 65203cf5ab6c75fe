package io.lockstep.tools.records;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.fuse.MountTable;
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

  @Test
  void recordNamesItsMountByConnectionElseByDirectory(@TempDir Path state) throws IOException {
    ProcessIdentity self = ProcessIdentity.current();
    ReadyFile without = new ReadyFile("mount", self, "/a", 0, null, null, null);
    ReadyFile with = new ReadyFile("mount", self, "/a", 0, null, null, null, 8);
    without.write(MountRecord.directory(state).resolve("1.ready"));
    with.write(MountRecord.directory(state).resolve("2.ready"));

    assertThat(MountRecord.naming(state, new MountTable.Row(2, 1, 7, "/a", MountTable.LOCKSTEP, 0)))
        .containsExactly(without);
    assertThat(
            MountRecord.naming(state, new MountTable.Row(3, 1, 8, "/bind", MountTable.LOCKSTEP, 0)))
        .containsExactly(with);
  }

  @Test
  void lazilyUnmountedMountIsNotFoundThoughNoRecordIsNewer(@TempDir Path state) throws IOException {
    Path point = state.resolve("mnt");
    ProcessIdentity self = ProcessIdentity.current();
    new ReadyFile("mount", self, point.toString(), 0, null, self, null, 8)
        .write(MountRecord.own(state));
    assertThat(MountRecord.kept(state)).hasSize(1);
    assertThat(MountRecord.keptOn(state, point)).isEmpty();
    assertThat(MountRecord.find(state, point)).isEmpty();
  }
}
