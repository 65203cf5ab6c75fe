package io.lockstep.tools.disks;

import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Needs;
import io.lockstep.core.Shell;
import io.lockstep.storage.directory.StorageDirectory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Needs(ROOT)
class HiddenDataTest {
  private static final StoredDaemon DAEMON = new StoredDaemon(7, new UUID(1, 1));

  @TempDir Path top;

  private static void run(String line) throws Exception {
    assertThat(new ProcessBuilder("sh", "-c", line).inheritIO().start().waitFor())
        .as(line)
        .isZero();
  }

  @Test
  void dataBeneathAMountIsCopiedOntoIt() throws Exception {
    Path disk = top.toRealPath().resolve("it's a disk");
    Path data = disk.resolve(StoredDaemon.DIRECTORY);
    StorageDirectory daemon = StorageDirectory.open(data, DAEMON.cluster(), null, DAEMON.id());
    Files.writeString(data.resolve("object"), "precious");
    assertThat(HiddenData.at(data)).isEmpty();

    run("mount -t tmpfs -o size=1M disk " + Shell.quote(disk));
    try (HiddenData hidden = HiddenData.at(data).orElseThrow()) {
      assertThat(hidden.daemon()).contains(DAEMON);
      assertThatThrownBy(() -> hidden.copyTo(data)).hasMessageContaining("still uses");
      assertThat(disk).isEmptyDirectory();
      daemon.close();

      String deletion = hidden.copyTo(data);

      assertThat(HiddenData.at(data)).as("the old copy does not start again").isEmpty();
      run(deletion);
      assertThat(StoredDaemon.in(data)).contains(DAEMON);
      assertThat(data.resolve("object")).hasContent("precious");
    } finally {
      run("umount -l " + Shell.quote(disk));
    }
    assertThat(disk).isEmptyDirectory();
  }
}
