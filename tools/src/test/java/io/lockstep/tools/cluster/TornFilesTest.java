package io.lockstep.tools.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Injury;
import io.lockstep.tools.records.PortFile;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ProcessRecords;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** A power cut leaves the beginning of a small file, and perhaps zeros in place of the rest. */
class TornFilesTest {
  private static final Path MOUNT = Path.of("/mnt/bücher");
  private static final ProcessIdentity SELF = ProcessIdentity.current();

  @TempDir Path top;

  private static void afterEachTear(Path file, Executable check) throws Throwable {
    byte[] whole = Files.readAllBytes(file);
    for (int kept = 0; kept < whole.length; kept++) {
      for (int size : List.of(kept, whole.length)) {
        Files.write(file, Arrays.copyOf(Arrays.copyOf(whole, kept), size));
        check.execute();
      }
    }
  }

  @Test
  void nextRecordCountsAndNoHalfOfAnEarlierOne() throws Throwable {
    ProcessRecords records = new ProcessRecords(top);
    records.mounting(MOUNT);
    records.started("master-2", new ProcessIdentity(1, 2, "former-boot"));
    afterEachTear(
        top.resolve("records"),
        () -> {
          assertThat(records.processes()).isEmpty();
          records.started("master", SELF);
          assertThat(records.processes()).isEqualTo(Map.of("master", SELF));
          assertThat(records.mounts()).isSubsetOf(Set.of(MOUNT));
        });
  }

  @Test
  void readyFileIsWholeOrMissing() throws Throwable {
    Path file = top.resolve("ready");
    ReadyFile ready = new ReadyFile("mount", SELF, MOUNT.toString(), 1, null, null, null);
    ready.write(file);
    afterEachTear(file, () -> assertThat(ReadyFile.readLive(file).orElse(ready)).isEqualTo(ready));
  }

  @Test
  void halfOfAMountPointIsNone() throws Throwable {
    ClusterDirectory directory = new ClusterDirectory(top);
    directory.keepMountPoint(MOUNT);
    afterEachTear(top.resolve("mount-point"), () -> assertThat(directory.mountPoint()).isEmpty());
  }

  @Test
  void injuredPortFileStopsNoStart() throws IOException {
    PortFile port = new PortFile(top.resolve("port"));
    Files.write(top.resolve("port"), new byte[] {'2', (byte) 0xb3});
    port.keep(23_456);
    for (Injury injury : Injury.all(top, Path.of("port"))) {
      Files.writeString(top.resolve("port"), "23456\n");
      injury.apply(top);
      port.keep(23_456);
      assertThat(port.kept()).isEqualTo(23_456);
    }
  }
}
