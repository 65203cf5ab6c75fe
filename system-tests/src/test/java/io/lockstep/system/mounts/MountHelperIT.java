package io.lockstep.system.mounts;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.fs.kernel.PidNamespace;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that root mounts and unmounts without fusermount3, that other users do so through it, and
 * that nobody loads libfuse. Each script has a private mount namespace, so nothing of this machine
 * changes.
 */
@SharedCluster
@Tag("long")
@Needs({ROOT, FUSE})
class MountHelperIT extends ClusterCase {

  /** Works in a new tmpfs, from which any user reaches the launcher, the product and the secret. */
  private static final String PREPARATION =
      """
      tree=$1 source=$2 secret=$3
      # Private copies of other mounts would keep those alive after their unmount.
      umount -aicl -t fuse.lockstep,fuseblk.lockstep
      top=$(mktemp -d -p /tmp)
      mount -t tmpfs -o mode=755 tmpfs "$top"
      trap 'cd /; kill -KILL "$(pid)" || true; umount -l "$top"; rmdir "$top"' EXIT
      cd "$top"
      mkdir tree dist home 'home/a, b'
      mount --bind "$tree" tree
      mount --bind "$LOCKSTEP_DIST" dist
      cp "$secret" home/secret
      export LOCKSTEP_DIST=$top/dist HOME=$top/home
      unset XDG_STATE_HOME
      point="$top/home/a, b" as=()
      become_nobody() {
        mknod -m 666 fuse c 10 229 && mount --bind fuse /dev/fuse
        chown -R 65534:65534 home
        as=(setpriv --reuid=65534 --regid=65534 --clear-groups)
      }
      replace_helper() {
        for each in $(type -ap fusermount3 fusermount | xargs readlink -f | sort -u); do
          mount --bind "$1" "$each"
        done
      }
      lockstep() { "${as[@]}" "$top/tree/lockstep" "$@"; }
      start() { lockstep mount "$source" "$point" --secret-file home/secret "$@" >&2; }
      pid() { basename "$(compgen -G "$top/home/.lockstep/mounts/*.ready")" .ready | grep .; }
      row() { findmnt -n -t fuse.lockstep,fuseblk.lockstep -o "$1" | grep . || echo unmounted; }
      terminate() {
        local process; process=$(pid)
        kill -TERM "$process"
        while grep -qs '^State:.[^Z]' "/proc/$process/status"; do sleep 0.05; done
      }
      """;

  private static String source;

  @BeforeAll
  static void makeDirectory() throws Exception {
    Path directory = own(mounted(TestCluster.MOUNT));
    script(directory, "chmod 777 .");
    String masters = cluster.directory().masterAddress();
    // fusermount3 would take the comma for the end of an option.
    source = masters + "," + masters + ":/" + VOLUME + "/" + directory.getFileName();
  }

  private static List<String> run(String script) throws Exception {
    Said said =
        TestCluster.runProgram(
            Map.of(),
            List.of(
                "unshare",
                "--mount",
                "--propagation=private",
                "bash",
                "-ec",
                PREPARATION + script,
                "bash",
                TestCluster.launcher().getParent().toString(),
                source,
                cluster.directory().secretFile().toString()));
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
    return said.out().lines().toList();
  }

  /** Ubuntu's AppArmor makes the real program refuse in most directories. */
  @Test
  void sigtermUnmountsForRootAlthoughTheHelperRefuses() throws Exception {
    String script =
        """
        printf '#!/bin/sh\\necho "$*" >>%s/asked\\nexit 1\\n' "$top" >refusing
        chmod +x refusing
        replace_helper refusing
        start -o suid,dev,noexec,relatime
        row VFS-OPTIONS
        grep -o 'libfuse\\|jffi' "/proc/$(pid)/maps" | sort -u
        terminate
        row TARGET
        cat asked || echo "not asked"
        """;
    assertThat(run(script)).containsExactly("rw,noexec,relatime", "jffi", "unmounted", "not asked");
  }

  @Test
  @Tag("soak")
  void withoutTheHelperRootMountsAndOthersAreToldToInstallIt() throws Exception {
    String script =
        """
        replace_helper /dev/null
        start
        row FSTYPE
        lockstep umount "$point" >&2
        row TARGET
        become_nobody
        start 2>said || echo "exit code $?"
        tail -n 1 said
        """;
    assertThat(run(script))
        .containsExactly(
            "fuseblk.lockstep",
            "unmounted",
            "exit code 1",
            "lockstep: no fusermount3, which users other than root need: install the package fuse3");
  }

  @Test
  @Tag("soak")
  void helperThatCannotBecomeRootIsExplained() throws Exception {
    String script =
        """
        become_nobody
        (as+=(--no-new-privs); start) 2>said || grep -o 'has no_new_privs' said
        install -m 755 "$(type -p fusermount3 fusermount | head -n 1)" plain
        replace_helper plain
        start 2>said || grep -o 'not setuid.*chmod u+s' said
        grep -c WARN said || true
        lockstep doctor --master "${source%%,*}" --secret-file home/secret >said 2>&1 ||
          grep -o -m 1 'not setuid' said
        """;
    assertThat(run(script))
        .containsExactly(
            "has no_new_privs", "not setuid: as root, run chmod u+s", "0", "not setuid");
  }

  @Test
  void procOfAnotherPidNamespaceIsRefused() throws Exception {
    String script =
        """
        as=(unshare --pid --fork --kill-child)
        start 2>&1 || echo "exit code $?"
        lockstep quickstart 2>&1 | tail -n 1
        find home -name '*.ready' -o -name records
        """;
    String refusal = "lockstep: " + PidNamespace.FOREIGN_PROC;
    assertThat(run(script)).containsExactly(refusal, "exit code 1", refusal);
  }

  /** Both mounts get the same pid. Each is unmounted only when both are there. */
  @Test
  @Tag("soak")
  void containersThatShareAHomeEachFindTheirMount() throws Exception {
    String script =
        """
        for name in a b; do
          mkdir "$name"
          timeout -s KILL 280 unshare --pid --fork --kill-child --mount-proc bash -ec '
            tree/lockstep mount "$1" "$0" --secret-file home/secret 2>"$0.said"
            touch "$0.up"
            until [[ -e a.up && -e b.up ]]; do sleep 0.05; done
            tree/lockstep umount "$0" 2>&1
            echo unmounted' "$name" "$source" &
        done
        wait
        ls home/.lockstep/mounts | grep -c '[.]ready$'
        """;
    assertThat(run(script)).containsExactly("unmounted", "unmounted", "2");
  }

  @Test
  @Tag("soak")
  void umountNamesOnlyOtherUsersAndWarnsOfAMountThatHadDied() throws Exception {
    String script =
        """
        mkdir $'lat\\xe9'
        (point=$'lat\\xe9'; start) 2>&1 | grep -o 'not UTF-8'
        start
        (cd "$point"; lockstep umount . 2>"$top/said" || grep -o 'in use by [a-z]* ([0-9]*);' "$top/said" | cut -d' ' -f4)
        process=$(pid)
        kill -KILL "$process"
        while [[ -e /proc/$process/fd/0 ]] || stat -f "$point" &>/dev/null; do sleep 0.05; done
        lockstep umount "$point" &>said
        grep -o 'had died' said
        row TARGET
        """;
    assertThat(run(script)).containsExactly("not UTF-8", "bash", "had died", "unmounted");
  }

  @Test
  void otherUsersMountThroughTheHelperAndLearnWhyItRefuses() throws Exception {
    String script =
        """
        become_nobody
        start -o suid,noexec,relatime,dirsync
        row SOURCE
        row VFS-OPTIONS
        row FS-OPTIONS | sed s/,allow_other//
        "${as[@]}" sh -c 'echo written >"$0/file" && cat "$0/file"' "$point"
        terminate
        row TARGET
        chown root "$point"
        start 2>said || echo "exit code $?"
        tail -n 1 said | grep -o 'no write access'
        """;
    assertThat(run(script))
        .containsExactly(
            source,
            "rw,nosuid,nodev,noexec,relatime",
            "rw,dirsync,user_id=65534,group_id=65534,default_permissions",
            "written",
            "unmounted",
            "exit code 1",
            "no write access");
  }
}
