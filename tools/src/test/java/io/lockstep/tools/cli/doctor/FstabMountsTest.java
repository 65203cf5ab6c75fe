package io.lockstep.tools.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.cli.output.Finding;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FstabMountsTest {
  @Test
  void onlyLinesThatShouldBeMountedAreMissed(@TempDir Path directory) throws IOException {
    Path fstab =
        Files.writeString(
            directory.resolve("fstab"),
            """
            #oak:/old /old lockstep defaults 0 0
            /dev/sda1 /data ext4 defaults 0 0
            oak:/there /there/ lockstep _netdev 0 0
            oak:/later /later lockstep _netdev,noauto 0 0
              oak:/a\t/my\\040files  fuse.lockstep nofail 0 0\r
            oak:/b /odd\\name lockstep
            """);
    MountTable mounts =
        new MountTable(List.of(new MountTable.Row(2, 1, 50, "/there", MountTable.LOCKSTEP, 0)));

    assertThat(FstabMounts.missing(fstab, mounts))
        .map(Finding::about)
        .containsExactly("the mount on /my files", "the mount on /odd\\name");
  }
}
