package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.OVERLAYFS;
import static io.lockstep.core.Need.ROOT;
import static io.lockstep.core.Need.USER_NAMESPACES;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests rights, ACLs, capabilities, flags, times of birth, temporary files and mappings on two
 * mounts. In the scripts, {@code a} and {@code b} are one directory on both, and the working
 * directory is local.
 */
@SharedCluster
@Needs(FUSE)
class LinuxFeaturesIT extends ClusterCase {
  private static final String FUNCTIONS =
      """
      PATH=$PATH:/usr/sbin:/sbin
      as() { (cd "$2" && setpriv --reuid "$1" --regid "$1" --clear-groups "${@:3}"); }
      not() { ! "$@"; }
      """;

  private static Path local;

  @BeforeAll
  static void start() throws Exception {
    local = Files.createDirectory(cluster.top().resolve("linux"));
    Files.createSymbolicLink(local.resolve("a"), own(mounted(TestCluster.MOUNT)));
    Files.createSymbolicLink(local.resolve("b"), own(mounted("mount-b")));
    for (String program : List.of("random-acls.py", "privileges.py", "flags.py")) {
      try (InputStream source = LinuxFeaturesIT.class.getResourceAsStream("/programs/" + program)) {
        Files.copy(source, local.resolve(program));
      }
    }
  }

  private static String run(String text) throws Exception {
    return script(local, FUNCTIONS + text);
  }

  @Test
  @Needs(ROOT)
  void randomCallsOfSeveralUsersEndAsOnALocalDisk() throws Exception {
    long seed = Long.getLong("seed", 1);
    String seen =
        run(
            "python3 random-acls.py \"$PWD\"/{.,a,b}/calls %d %d"
                .formatted(seed, Integer.getInteger("acl.steps", 600)));
    System.out.println("random-acls with seed " + seed + ": " + seen);
    assertThat(seen).contains("EACCES", "EPERM", "EINVAL", "2 lists");
  }

  @Test
  @Tag("long")
  @Needs({ROOT, USER_NAMESPACES})
  void callsInContainersLeaveTheSameBitsAsOnALocalDisk() throws Exception {
    run("python3 privileges.py table \"$PWD\"/{.,a}/some 25");
  }

  @Test
  @Tag("soak")
  @Needs({ROOT, USER_NAMESPACES})
  void allCallsOfAllCallersLeaveTheSameBitsAsOnALocalDisk() throws Exception {
    run("python3 privileges.py table \"$PWD\"/{.,a}/all 1");
  }

  @Test
  @Needs({ROOT, USER_NAMESPACES})
  void rightsFollowAChownOnAnotherMountAtOnce() throws Exception {
    run("python3 privileges.py owners \"$PWD\"/{a,b}/owners");
  }

  @Test
  @Tag("long")
  @Needs(ROOT)
  void immutableAndAppendOnlyFilesBehaveAsOnALocalDisk() throws Exception {
    run("python3 flags.py table \"$PWD\"/{.,a,b}/flags");
  }

  @Test
  @Needs(ROOT)
  void flagsStopOpenFilesAndKeepTheirEarlierWrites() throws Exception {
    run("python3 flags.py open \"$PWD\"/{a,b}/flags-open 0");
  }

  @Test
  @Tag("soak")
  @Needs(ROOT)
  void flagsStopOpenLargeFilesAndKeepTheirEarlierWrites() throws Exception {
    run("python3 flags.py open \"$PWD\"/{a,b}/flags-large " + (5L << 30));
  }

  @Test
  @Tag("soak")
  @Needs(ROOT)
  void flagKeepsMoreStoresThanARecallWaitsFor() throws Exception {
    run("python3 flags.py stores \"$PWD\"/{a,b}/flags-stores");
  }

  /** Its pieces have over 200 GiB of holes on each disk. */
  @Test
  @Tag("soak")
  void sparseFileOfFifteenTebibytesIsScrubbedAndChecked() throws Exception {
    run(
        "for i in {1..60}; do echo | dd of=a/huge bs=1 seek=$(((i << 38) - 1)) conv=notrunc,fsync; done");
    TestCluster.Said check = cluster.ask("volume", "check", VOLUME, "--repair");
    assertThat(check.exitCode()).as(check.out() + check.err()).isZero();
    run("rm a/huge");
  }

  @Test
  @Needs(ROOT)
  void flagsNeedTheirCapabilityAndStayInSnapshots() throws Exception {
    run(
        """
        mkdir a/vault; echo kept >a/vault/file; chown 60001 a/vault/file
        chattr +d a/vault/file 2>&1 | grep 'not supported'
        chattr -p 7 a/vault/file 2>&1 | grep 'not supported'
        chattr +i a/vault/file; chattr +a a/vault
        not as 60001 b chattr -i vault/file
        not setpriv --bounding-set -linux_immutable chattr -i b/vault/file
        """);
    assertThat(cluster.ask("snapshot", "create", VOLUME, "flags").exitCode()).isZero();
    run("chattr -R -ia b/vault; rm a/vault/file; chattr +a b/vault");
    assertThat(TestCluster.askAlone(List.of("undelete", local + "/a/vault/file")).exitCode())
        .isZero();
    assertThat(
            run(
                "lsattr -d b/../.snapshots/flags/LinuxFeaturesIT/vault{,/file} | cut -d' ' -f1 | tr -d -"))
        .isEqualTo("a\ni");
    run("chattr -a a/vault; grep kept b/vault/file; rm -r b/vault");
    assertThat(cluster.ask("snapshot", "delete", VOLUME, "flags").exitCode()).isZero();
  }

  @Test
  @Needs(ROOT)
  void securityAttributesAreSetByRootAndReadByAll() throws Exception {
    run(
        """
        touch a/labelled; chown 60001 a/labelled; ln -s labelled a/pointer
        getfattr -n security.NTACL b/labelled 2>&1 | grep 'No such attribute'
        not as 60001 a setfattr -n security.NTACL -v mine labelled
        for file in labelled pointer; do
          setfattr -h -n security.NTACL -v list a/$file
          [[ $(as 60002 b getfattr -h -m NTACL --only-values $file) == list ]]
        done
        not as 60001 a setfattr -x security.NTACL labelled
        setfattr -x security.NTACL b/labelled; not getfattr -n security.NTACL a/labelled
        """);
  }

  @Test
  void chosenTimeOutlastsAnEarlierStoreThroughAMapping() throws Exception {
    assertThat(
            run(
                """
                echo hello >a/mapped
                python3 -c "
                import mmap, os
                pages = mmap.mmap(os.open('a/mapped', os.O_RDWR), 5)
                pages[0] = ord('j')
                os.utime('a/mapped', (1000, 1000))
                pages.close()"
                echo $(stat -c %Y {a,b}/mapped) $(<b/mapped)
                """))
        .isEqualTo("1000 1000 jello");
  }

  @Test
  @Needs(ROOT)
  void timeOfBirthIsTheSameOnAllMountsAndNeverMoves() throws Exception {
    run(
        """
        start=$(date +%s); mkdir a/born; touch a/born/{1..20}; mknod a/born/device b 259 70000
        born=$(stat -c %.9W a/born{,/*})
        if printf '%s\\n' 6.6 "$(uname -r)" | sort -CV; then
          for time in $born; do ((${time%.*} >= start && ${time%.*} <= $(date +%s))); done
        fi
        echo more >>a/born/20; touch -m -d 2001-01-01 a/born/20; mv a/born a/grown
        [[ $(stat -c %.9W b/grown{,/*}) == "$born" ]]
        show() { stat --cached=never -c "$1|%i %f %h %u %g %s %b %o %t %T %x %y %z" b/grown/{19,device}; }
        diff <(show %W | cut -d'|' -f2) <(show '' | cut -d'|' -f2)
        """);
  }

  @Test
  void purgeByAccessTimeSparesAFileThatWasJustRead() throws Exception {
    String purged =
        run(
            """
            mkdir a/purge; for name in read copied unread; do echo $name >a/purge/$name; done
            touch -d '40 days ago' a/purge/*; cd b/purge
            cat read >/dev/null; cp -p copied copy
            find . -type f -atime +30 | sort
            """);
    assertThat(purged).isEqualTo("./copy\n./unread");
  }

  @Test
  @Tag("long")
  @Needs(ROOT)
  void withdrawnRightEndsAlsoInSnapshots() throws Exception {
    Path loose = cluster.mount("mount-guarded", VOLUME, "cache=loose", "allow_other");
    run(
        """
        mkdir -p a/home/below; echo old | tee a/home/{gone,below/file} a/letter a/listed
        setfattr -n user.note -v old a/letter; chown -R 60001:60001 a/home a/letter
        """);
    assertThat(cluster.ask("snapshot", "create", VOLUME, "open").exitCode()).isZero();
    run(
        """
        old=.snapshots/open/LinuxFeaturesIT; mounts=("$(realpath a/..)" "$(realpath b/..)" %s)
        refused() { { not as 60002 "$top" "$@"; } 2>&1 | grep 'Permission denied'; }
        for top in "${mounts[@]}"; do as 60002 "$top" cat $old/{home/gone,letter,listed}; done
        rm a/home/gone; chmod 700 a/home a/letter; setfacl -m u:60002:- a/listed
        for top in "${mounts[@]}"; do
          # The owner fills the kernel's caches just before the stranger comes.
          as 60001 "$top" sh -c "ls -lR $old/home; cat $old/home/gone $old/home/below/file"
          refused cat $old/home/gone; refused stat $old/home/below/file; refused ls $old/home
          refused cat $old/letter; refused getfattr -n user.note $old/letter; refused cat $old/listed
          [[ $(stat -c %%a "$top/$old/home") == 755 ]]
        done
        chmod 755 a/home; as 60002 "${mounts[1]}" cat $old/home/gone
        """
            .formatted(loose));
    cluster.stop("mount-guarded");
    assertThat(cluster.ask("snapshot", "delete", VOLUME, "open").exitCode()).isZero();
  }

  @Test
  @Needs(ROOT)
  void withdrawnRightEndsAlsoUnderANewName() throws Exception {
    run(
        """
        touch a/secret; chmod 640 a/secret; setfacl -m u:60001:r a/secret
        ln a/secret a/second # so that no lease covers the file
        exec 3<b/secret; as 60001 b cat secret
        setfacl -x u:60001 a/secret; rm a/second; mv a/secret a/moved
        not as 60001 b cat moved
        """);
  }

  @Test
  @Needs({ROOT, OVERLAYFS})
  void copiesKeepListsAndCapabilities() throws Exception {
    run(
        """
        mkdir -p tree/team; setfacl -m u:60001:rwx,d:g:61001:rw tree/team
        touch tree/plain tree/team/{1..12}; echo program >tree/ping; setcap cap_net_raw+ep tree/ping
        cp -a tree a/cp; rsync -aAX b/cp/ a/rsync; mkdir a/tar
        tar -C b/rsync --acls --xattrs -c . | tar -C a/tar --acls --xattrs --xattrs-include='*' -x
        show() { cd "$1"; find . | sort | xargs getfacl -n; getcap ping; }
        diff <(show tree) <(show b/tar)
        mkdir merged a/{upper,work}
        unshare -m sh -ec 'mount -t overlay -o lowerdir=tree,upperdir=a/upper,workdir=a/work x merged
          mv merged/ping merged/pong; umount merged'
        [[ $(getcap b/upper/pong) ]]
        """);
  }

  @Test
  void listsAreInheritedWhileNamesAreWrittenBehind() throws Exception {
    run(
        """
        umask 077
        for top in . a; do
          mkdir $top/heirs; setfacl -m d:u:60001:rwx $top/heirs
          mkdir -p $top/heirs/{1..20}/below; touch $top/heirs/{1..20}/below/file
        done
        show() { cd "$1"; getfacl -n heirs/{1..20}{,/below,/below/file}; }
        diff <(show .) <(show a); diff <(show .) <(show b)
        """);
  }

  @Test
  @Needs(ROOT)
  void everyChangeOfAFileClearsItsCapabilities() throws Exception {
    run(
        """
        echo program >a/tool; exec 3<>b/tool 4>>b/tool; echo early >&3
        for change in 'echo >&3' 'echo >&4' 'echo >>a/tool' ': >b/tool' 'truncate -s 1 b/tool' \\
            'fallocate -l 9000 b/tool' 'chown 0 a/tool'; do
          setcap cap_net_raw+ep a/tool; chmod 755 a/tool; [[ $(getcap a/tool) ]]
          eval "$change"; [[ -z $(getcap a/tool b/tool) ]]
        done
        """);
  }

  @Test
  void temporaryFileIsUnseenUntilItIsLinked() throws Exception {
    run(
        """
        mkdir a/spool; python3 - <<END
        import os
        file = os.open("a/spool", os.O_TMPFILE | os.O_RDWR, 0o600)
        os.write(file, b"whole")
        assert os.listdir("b/spool") == [] and os.fstat(file).st_nlink == 0
        os.link(f"/proc/self/fd/{file}", "done", dst_dir_fd=os.open("a/spool", os.O_RDONLY))
        assert os.listdir("a/spool") == ["done"] and os.fstat(file).st_nlink == 1
        assert open("b/spool/done").read() == "whole"
        END
        """);
  }

  @Test
  void mappingOfAnAppendingDescriptorShowsAppendsAndStoresInPlace() throws Exception {
    run(
        """
        python3 - <<END
        import mmap, os
        logs = [os.open(f"{top}/log", os.O_CREAT | os.O_RDWR | os.O_APPEND) for top in "ab"]
        for count in range(1, 10):
            os.write(logs[count % 3 == 0], b"line")
            mapped = mmap.mmap(logs[0], 0)
            assert mapped[:] == b"line" * count
        mapped[:4] = b"head"
        mapped.flush()
        assert open("b/log").read() == "head" + "line" * 8
        END
        """);
  }
}
