package io.lockstep.tools.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ToolNotesTest {
  private static final String MOUNTS =
      """
      20 1 8:1 / / rw %s- ext4 /dev/sda1 rw
      30 20 7:50 / /srv/music rw - fuseblk.lockstep oak:/music rw,user_id=0
      """;

  @TempDir Path root;

  /** The notes after this file was written. */
  private List<String> with(String name, String text) throws IOException {
    Files.createDirectories(root.resolve(name).getParent());
    Files.writeString(root.resolve(name), text);
    return ToolNotes.of(root);
  }

  @BeforeEach
  void machineWithoutToolsHasNoNotes() throws IOException {
    assertThat(with("proc/self/mountinfo", MOUNTS.formatted(""))).isEmpty();
  }

  @Test
  void mountWithoutALoopDeviceIsNoted() throws IOException {
    String plain = MOUNTS.formatted("").replace("fuseblk", "fuse");
    assertThat(with("proc/self/mountinfo", plain))
        .singleElement()
        .asString()
        .contains("sync -d /srv/music", "a free loop device");
    assertThat(with("proc/self/mountinfo", plain.replace("user_id=0", "user_id=1000")))
        .singleElement()
        .asString()
        .contains("sync -d /srv/music", "let root mount it");
  }

  @Test
  void allMountsWithoutALoopDeviceAreNamed() throws IOException {
    String more =
        """
        31 20 0:51 / /a rw - fuse.lockstep oak:/a rw,user_id=1000
        32 20 0:52 / /b rw - fuse.lockstep oak:/b rw,user_id=0
        33 20 0:53 / /c rw - fuse.lockstep oak:/c rw,user_id=1000
        """;
    assertThat(with("proc/self/mountinfo", MOUNTS.formatted("") + more))
        .satisfiesExactly(
            note -> assertThat(note).contains("reach /b: use sync -d /b,", "a free loop device"),
            note -> assertThat(note).contains("reach /a, /c: use sync -d on each", "let root"));
  }

  @Test
  void updatedbIsNotedUntilItSkipsTheMount() throws IOException {
    String file = "etc/updatedb.conf";
    assertThat(with(file, "# PRUNEFS=\"fuseblk.lockstep\"\nPRUNEFS=\"nfs fuse.lockstep\"\n"))
        .isEmpty();
    assertThat(with("usr/bin/updatedb", "")).singleElement().asString().contains("PRUNEFS");
    assertThat(with(file, "PRUNEPATHS=\" /srv/mus\"\n")).hasSize(1);
    assertThat(with(file, "PRUNEPATHS=\"/tmp /srv\"\n")).isEmpty();
    assertThat(with(file, "PRUNEFS = \"nfs\tFUSEBLK.Lockstep\"\r\n")).isEmpty();
  }

  @Test
  void containersAreNotedUnlessTheParentIsShared() throws IOException {
    assertThat(with("run/docker.sock", "")).singleElement().asString().contains("/srv/music");
    assertThat(with("proc/self/mountinfo", MOUNTS.formatted("master:1 "))).hasSize(1);
    assertThat(with("proc/self/mountinfo", MOUNTS.formatted("shared:2 master:1 "))).isEmpty();
  }

  @Test
  void libvirtIsNotedWhileItWouldChangeTheOwnerOfADisk() throws IOException {
    String file = "etc/libvirt/qemu/web.xml";
    assertThat(with(file, "<source file='/srv/musical.img'/>")).isEmpty();
    assertThat(with(file, "<source file='/srv/music/a'><seclabel relabel='no'/></source>"))
        .isEmpty();
    assertThat(with(file, "<source file='/srv/music/a'/>")).hasSize(1);
    assertThat(with("etc/libvirt/qemu.conf", "#dynamic_ownership = 0\n")).hasSize(1);
    assertThat(with("etc/libvirt/qemu.conf", "dynamic_ownership = 0\n")).isEmpty();
  }

  @Test
  void ganeshaIsNotedWhileItsHandlesHaveTheDeviceNumber() throws IOException {
    String file = "etc/ganesha/ganesha.conf";
    assertThat(with(file, "# Path = /srv/music;\nEXPORT { Path = /data; }")).isEmpty();
    assertThat(with(file, "EXPORT { path = \"/srv/music/jazz\" ; }")).hasSize(1);
    assertThat(with(file, "EXPORT { Path=/srv/music; FSAL { fsid_type = Major64; } }")).isEmpty();
  }
}
