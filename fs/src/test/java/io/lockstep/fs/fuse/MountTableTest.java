package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class MountTableTest {
  private static final String TABLE =
      """
      22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw
      31 22 0:45 / /mnt/with\\040blank\\134and\\011tab rw - fuse.lockstep lockstep:demo rw,user_id=0
      32 22 0:46 / /mnt/caf\\303\\251 rw master:1 shared:2 - tmpfs tmpfs rw
      33 32 0:47 / /mnt/café rw - fuse.lockstep lockstep:photos rw,user_id=1000,group_id=7
      broken line
      """;

  @Test
  void namesAreUnescaped() {
    MountTable table = MountTable.parse(TABLE.replace("é", "\\303\\251"));
    assertThat(table.on(Path.of("/mnt/with blank\\and\ttab")))
        .contains(new MountTable.Row(31, 22, 45, "/mnt/with blank\\and\ttab", "fuse.lockstep", 0));
    assertThat(table.on(Path.of("/"))).map(MountTable.Row::type).contains("ext4");
    assertThat(table.on(Path.of("/mnt"))).isEmpty();
  }

  @Test
  void topmostMountCounts() {
    MountTable table = MountTable.parse(TABLE.replace("é", "\\303\\251"));
    assertThat(table.on(Path.of("/mnt/../mnt/café")))
        .map(MountTable.Row::type)
        .contains("fuse.lockstep");
  }

  @Test
  void ownerIsWhoMountedIt() {
    MountTable table = MountTable.parse(TABLE.replace("é", "\\303\\251"));
    assertThat(table.on(Path.of("/mnt/café"))).map(MountTable.Row::owner).contains(1000L);
    assertThat(table.on(Path.of("/"))).map(MountTable.Row::owner).contains(MountTable.NO_OWNER);
  }

  @Test
  void mountsBelowAreSeenThroughBindMountsToo() {
    MountTable table =
        MountTable.parse(
            """
            22 1 254:0 / / rw - ext4 /dev/vda rw
            31 22 0:45 / /a rw - fuse.lockstep lockstep:demo rw,user_id=0
            32 22 0:45 /below /bind rw - fuse.lockstep lockstep:demo rw,user_id=0
            33 32 0:46 / /bind/inner rw - tmpfs tmpfs rw
            34 22 0:47 / /b rw - fuse.lockstep lockstep:photos rw,user_id=0
            """);
    assertThat(table.hasMountsBelow(Path.of("/a"))).isTrue();
    assertThat(table.hasMountsBelow(Path.of("/b"))).isFalse();
  }

  @Test
  void thisMachineHasARoot() throws Exception {
    assertThat(MountTable.read().on(Path.of("/"))).isPresent();
  }

  @Test
  void triggerOfAnAutomounterIsNoMount() {
    MountTable table =
        MountTable.parse(TABLE + "40 22 0:50 / /auto rw - autofs systemd-1 rw,direct");

    assertThat(table.on(Path.of("/auto"))).isEmpty();
    assertThat(table.isAutomounted(Path.of("/auto"))).isTrue();
    assertThat(table.isAutomounted(Path.of("/auto/key"))).isTrue();
    assertThat(table.isAutomounted(Path.of("/autos"))).isFalse();
  }

  /** Its minor number alone would name the connection of another mount. */
  @Test
  void mountOnALoopDeviceHasTheNumberOfItsConnection() {
    MountTable table = MountTable.parse("40 22 7:45 / /a rw - fuseblk.lockstep oak:/a rw");
    MountTable.Row row = table.ofLockstepOn(Path.of("/a")).orElseThrow();
    assertThat(row.device()).isEqualTo(7_340_077);
    assertThat(MountTable.majorAndMinor(row.device())).isEqualTo("7:45");
  }
}
