package io.lockstep.system.mounts;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.OVERLAYFS;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests lines of fstab and mount points as people have them from other filesystems. Each test has a
 * mount namespace with its own fstab and helpers, so nothing of this machine changes.
 */
@SharedCluster
@Tag("soak")
@Needs({ROOT, FUSE, OVERLAYFS})
class MountTablesIT extends ClusterCase {
  private static final String PRELUDE =
      """
      lockstep=$1 source=$2 secret=$3
      cd "$4"
      mkdir sbin 'my files'
      dir="$PWD/my files"
      for name in mount {,u}mount.fuse{,blk}; do ln -s "${lockstep%/*}/tools/package/mount.lockstep" sbin/$name.lockstep; done
      mount -t overlay overlay -o "lowerdir=$PWD/sbin:/usr/sbin" /usr/sbin
      touch fstab
      mount --bind fstab /etc/fstab
      trap 'umount -i -l "$dir" 2>/dev/null || true' EXIT
      line() { printf '%s %s lockstep %s,secret-file=%s 0 0\\n' "$source" "$PWD/my\\\\040files" "$1" "$secret"; }
      flags() { findmnt -n -o VFS-OPTIONS "$dir"; }
      refused() { ! mount "$@" 2>&1; }
      """;

  private Path top;

  private String source() throws Exception {
    return cluster.directory().masterAddress() + ":/" + VOLUME + "/MountTablesIT";
  }

  private List<String> run(String script) throws Exception {
    own(mounted(TestCluster.MOUNT));
    top = Files.createTempDirectory(cluster.top(), "tables").toRealPath();
    TestCluster.Said said =
        TestCluster.runProgram(
            Map.of(),
            List.of(
                "unshare",
                "--mount",
                "--propagation=private",
                "bash",
                "--norc",
                "-ec",
                PRELUDE + script,
                "bash",
                TestCluster.launcher().toString(),
                source(),
                cluster.directory().secretFile().toString(),
                top.toString()));
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
    return said.out().lines().toList();
  }

  @Test
  void mountsDoNotSilentlyCoverTheFilesOfLockstep() throws Exception {
    List<String> said =
        run(
            """
            export HOME=$PWD/home; mkdir -p home/.lockstep/servers
            cp -r "$secret" "${secret%/*}/run" home/.lockstep/servers
            echo "$HOME/.lockstep/servers" >home/.lockstep/latest
            ! "$lockstep" mount "$source" home -o nonempty --secret-file "$secret" 2>&1
            rm -r home/.lockstep
            ! "$lockstep" mount "$source" home --secret-file "$secret" 2>&1
            """);
    assertThat(said.get(0)).contains("from the servers that run there");
    assertThat(said.get(1)).contains("set HOME to a directory outside " + top.resolve("home"));
  }

  @Test
  void suidDevAndAtimeInFstabTakeEffect() throws Exception {
    List<String> said =
        run(
            """
            ln -s 'my files' link
            printf '%s\\t%s/link/  fuse.lockstep suid,dev,atime,secret-file=%s\\r\\n' "$source" "$PWD" "$secret" >fstab
            mount "$PWD/link/"
            flags
            cd "$dir"
            chmod 755 .; install -m 4755 "$(command -v bash)" bash; mknod null c 1 3
            setpriv --reuid 65534 --regid 65534 --clear-groups ./bash -p -c 'echo $EUID'
            cat null
            cd ..
            mount -o remount,nosuid "$dir"; flags
            mount -o remount "$dir"; flags
            umount "$dir"
            # So systemd calls it.
            mount -t lockstep -o "suid,nodev,noatime,secret-file=$secret" "$source" "$dir"; flags
            umount "$dir"
            """);
    assertThat(said)
        .containsExactly(
            "rw,relatime", "0", "rw,nosuid,relatime", "rw,relatime", "rw,nodev,noatime");
  }

  @Test
  void defaultsOtherLinesAndCancelledWordsGrantNothing() throws Exception {
    List<String> said =
        run(
            """
            {
              line suid,dev,atime | sed 's/^/#/'
              source=$source/other line suid,dev,atime
              PWD=/other line suid,dev,atime
              line 'defaults,dev,nodev,x-note="a,suid,b"'
            } >fstab
            mount -t lockstep -o "secret-file=$secret" "$source" "$dir"; flags
            umount "$dir"
            """);
    assertThat(said).containsExactly("rw,nosuid,nodev,relatime");
  }

  @Test
  void lineInTheRefusalAndLineInProcMountsWork() throws Exception {
    List<String> said =
        run(
            """
            line noauto,noatime,nolock,nfsvers=3,intr,tcp,actimeo=1800,x-systemd.automount >fstab
            refused "$dir" | tee said
            sed 's/.*works in fstab: //' said >fstab
            mount "$dir"
            grep -F " $PWD/my" /proc/mounts >fstab
            umount "$dir"
            LOCKSTEP_SECRET_FILE=$secret mount "$dir"; flags
            umount "$dir"
            """);
    assertThat(said).hasSize(2).endsWith("rw,nosuid,nodev,noatime");
    assertThat(said.get(0))
        .contains("\"nolock\"", "\"nfsvers=3\"", "\"tcp\"", "\"actimeo=1800\" (use cache=")
        .endsWith(
            "%s %s/my\\040files lockstep noauto,noatime,intr,x-systemd.automount,secret-file=%s 0 0"
                .formatted(source(), top, cluster.directory().secretFile()));
  }

  @Test
  void emptyDirectoriesHideNothing() throws Exception {
    List<String> said =
        run(
            """
            line defaults >fstab
            mkdir -p "$dir"/{a/b,c} empty
            touch "$dir/a/b/file"; refused "$dir"; rm "$dir/a/b/file"
            ln -s "$PWD/empty" "$dir/a/link"; refused "$dir"; rm "$dir/a/link"
            mount --bind empty "$dir/a/b"; refused "$dir"; umount "$dir/a/b"
            mount "$dir"; findmnt -n -o FSTYPE "$dir"
            umount "$dir"; ls "$dir/a"
            """);
    assertThat(said).hasSize(5).endsWith("fuseblk.lockstep", "b");
    assertThat(said.get(0)).contains("is not empty", "such as a/b/file");
    assertThat(said.get(1)).contains("is not empty", "such as a/link");
    assertThat(said.get(2)).contains("the mount on " + top + "/my files/a/b would be hidden");
  }

  @Test
  void emptyBindMountIsMountedOnAndStays() throws Exception {
    List<String> said =
        run(
            """
            line defaults >fstab
            mkdir -p volume/below
            mount --bind volume "$dir"
            touch volume/file; refused "$dir"; rm volume/file
            mount -t tmpfs tmpfs "$dir/below"; refused -o nonempty "$dir"; umount "$dir/below"
            mount "$dir"; stat -f -c %t "$dir"
            refused -o nonempty "$dir"
            "$lockstep" umount "$dir"
            ! "$lockstep" umount "$dir" 2>&1
            ls "$dir"
            """);
    assertThat(said).hasSize(6).endsWith("below");
    assertThat(said.get(0)).contains("is not empty", "such as file");
    assertThat(said.get(1)).contains("/my files/below would be hidden");
    assertThat(said.get(2)).as("the magic number of FUSE").isEqualTo("65735546");
    assertThat(said.get(3)).contains("is already a mount point (fuseblk.lockstep)");
    assertThat(said.get(4)).contains("not one of Lockstep");
  }
}
