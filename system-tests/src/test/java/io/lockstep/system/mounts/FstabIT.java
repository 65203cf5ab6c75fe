package io.lockstep.system.mounts;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.OVERLAYFS;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests mount(8) and umount(8) with a line in fstab. The helper and fstab are those of a private
 * mount namespace, so nothing of this machine changes.
 */
@SharedCluster
@Tag("long")
@Needs({ROOT, FUSE})
class FstabIT extends ClusterCase {
  private static final String SCRIPT =
      """
      helper=$1 helpers=$2 fstab=$3 dir=$4
      ln -s "$helper" "$helpers/mount.lockstep"
      ln -s "$helper" "$helpers/umount.fuseblk.lockstep"
      mount -t overlay overlay -o "lowerdir=$helpers:/usr/sbin" /usr/sbin
      mount --bind "$fstab" /etc/fstab
      trap 'umount -i -l "$dir" 2>/dev/null || true' EXIT
      mount "$dir"
      mount -a
      findmnt -n -o SOURCE,FSTYPE "$dir"
      findmnt -n -o VFS-OPTIONS "$dir"
      ls "$dir"
      echo new >"$dir/written"
      mount -o remount,ro "$dir" 3>>"$dir/written" || echo busy
      mount -o remount,ro "$dir"
      touch "$dir/written" || findmnt -n -o VFS-OPTIONS "$dir"
      mount -o remount,rw "$dir"
      touch "$dir/written"
      umount "$dir"
      findmnt "$dir" || echo unmounted
      pgrep -f -- "[-]-foreground .*$dir\\$" || echo ended
      """;

  /** The mount's process is suspended, so that umount has to wait, and then killed. */
  private static final String OTHER_HOME =
      """
      lockstep=$1 top=$2 source=$3 secret=$4
      mkdir "$top/real" "$top/real/5% (a)" "$top/bind" "$top/cwd"
      ln -s real "$top/link"
      mount -t tmpfs tmpfs "$top/cwd"
      cd "$top/cwd"
      HOME=$top/ann "$lockstep" mount "$source" '../link/5% (a)' --secret-file "$secret"
      cd "$top"
      pid=$(basename ann/.lockstep/mounts/*.ready .ready)
      trap 'kill -KILL "$pid"' EXIT
      umount cwd
      mount --bind 'link/5% (a)' bind
      "$lockstep" umount 'link/5% (a)' 2>&1
      kill -STOP "$pid"
      "$lockstep" umount bind 2>&1 &
      while grep -q " $top/bind " /proc/self/mountinfo && kill -0 $!; do sleep 0.05; done
      kill -KILL "$pid"
      trap - EXIT
      wait $! || echo "exit code $?"
      """;

  @Test
  @Needs(OVERLAYFS)
  void mountsADirectoryOfAVolumeOnceAndUmountReturnsWhenItIsWritten() throws Exception {
    Path root = own(mounted(TestCluster.MOUNT));
    Files.createDirectories(root.resolve("fstab/b"));
    Files.writeString(root.resolve("fstab/b/inside"), "here");
    ClusterDirectory directory = cluster.directory();
    String masters = directory.masterAddress();
    // Two masters, as one has them in fstab. Both are the same here.
    String source = masters + "," + masters + ":/" + VOLUME + "/FstabIT/fstab/b";
    Path point = Files.createDirectory(cluster.top().resolve("fstab-point"));
    Path fstab = cluster.top().resolve("fstab");
    Files.writeString(
        fstab,
        "%s %s lockstep default_permissions,_netdev,noatime,lazytime,nosymfollow,wait=20s,secret-file=%s 0 0%n"
            .formatted(source, point, directory.secretFile()));
    Path helper = TestCluster.launcher().resolveSibling("tools/package/mount.lockstep");
    Path helpers = Files.createDirectory(cluster.top().resolve("sbin"));
    TestCluster.Said said =
        TestCluster.runProgram(
            Map.of(),
            List.of(
                "unshare",
                "--mount",
                "--propagation=private",
                "sh",
                "-ec",
                SCRIPT,
                "sh",
                helper.toString(),
                helpers.toString(),
                fstab.toString(),
                point.toString()));
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
    assertThat(said.out().lines())
        .containsExactly(
            source + " fuseblk.lockstep",
            "rw,nosuid,nodev,noatime,nosymfollow",
            "inside",
            "busy",
            "ro,nosuid,nodev,noatime,nosymfollow",
            "unmounted",
            "ended");
    assertThat(Files.readString(root.resolve("fstab/b/written"))).isEqualTo("new\n");
  }

  @Test
  void lastUmountReportsALossWhicheverHomeAndPathTheMountHad() throws Exception {
    // Other tests must not wait for a lease of the killed mount on their directory.
    Files.createDirectory(own(mounted(TestCluster.MOUNT)).resolve("killed"));
    TestCluster.Said said =
        TestCluster.runProgram(
            Map.of(),
            List.of(
                "unshare",
                "--mount",
                "--propagation=private",
                "sh",
                "-ec",
                OTHER_HOME,
                "sh",
                TestCluster.launcher().toString(),
                cluster.top().toString(),
                cluster.directory().masterAddress() + ":" + VOLUME + "/FstabIT/killed",
                cluster.directory().secretFile().toString()));

    assertThat(said.out())
        .as(said.err())
        .containsSubsequence(
            "stays mounted on " + cluster.top().resolve("bind"), "may be lost", "exit code 1");
  }
}
