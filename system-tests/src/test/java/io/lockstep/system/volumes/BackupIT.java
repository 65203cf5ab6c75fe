package io.lockstep.system.volumes;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Shell;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Backs up a varied tree, deletes its cluster, and restores the tree into the shared one. */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@SharedCluster
@Tag("long")
@Needs(FUSE)
class BackupIT extends ClusterCase {
  private static final String TREE =
      """
      mkdir -p deep/er empty
      for i in {1..40}; do echo $i >deep/er/$i; done
      head -c 3M /dev/urandom >large
      ln large deep/hard; ln -s ../large deep/soft; ln -s nowhere dangling; mkfifo fifo
      echo data | dd of=sparse bs=1M seek=2; truncate -s 4M sparse
      for name in $'new\\nline' $'not-utf8-\\xff' ' [*]?\\' -rf $(printf %0255d 0); do echo odd >"./$name"; done
      touch -d '1999-01-01 00:00:00.123456789' old
      setfattr -n user.binary -v 0x00ff . deep large
      ((EUID != 0)) || chown -h 1234:5678 . old dangling
      chmod 4750 old; chmod 1777 empty; chmod 750 .
      setfacl -m u:4321:r-x . large; setfacl -d -m g:8765:rwx deep
      setfacl -m u:4321:rwx deep/er $'not-utf8-\\xff'
      """;

  @TempDir private Path work;

  @AfterEach
  void removeVolume() throws Exception {
    cluster.stop("mount-restored");
    deleteVolume("varied");
  }

  /** Runs a script in which {@code lockstep} is about this cluster. */
  private String on(TestCluster which, String text) throws Exception {
    return script(
        work,
        String.join(
            "\n",
            "export HOME=$PWD RESTIC_PASSWORD=hush-hush",
            "PATH=" + Shell.quote(TestCluster.launcher().getParent()) + ":$PATH",
            "export LOCKSTEP_MASTER=" + which.directory().masterAddress(),
            "export LOCKSTEP_SECRET_FILE=" + Shell.quote(which.directory().secretFile()),
            text));
  }

  @Test
  void treeOutlivesItsClusterInADirectory() throws Exception {
    outlive("repository");
  }

  @Test
  @Tag("soak")
  void restoreWithoutAclsGrantsNoMoreRights() throws Exception {
    outlive("repository");
    // ramfs has no ACLs. The masks of the first three grant more than their groups have.
    on(
        cluster,
        """
        ((EUID == 0)) || exit 0
        mkdir plain; mount -t ramfs plain plain; trap 'umount plain' EXIT
        lockstep backup restore varied --into plain --from repository
        modes() { (cd plain && stat -c %a large deep/er $'not-utf8-\\xff' old empty fifo); }
        diff <(modes) <(printf '%s\\n' 644 755 644 4750 1777 644)
        test ! -e plain/.lockstep-restore
        """);
  }

  @Test
  @Tag("soak")
  void treeOutlivesItsClusterInS3() throws Exception {
    try (S3Server server = new S3Server(Files.createDirectory(work.resolve("s3")))) {
      outlive(server.target(), server.keys());
      script(work, "mkdir into; setfacl -d -m u:999:rwx into");
      on(
          cluster,
          server.keys()
              + " lockstep backup restore varied --path deep/er --into into --from "
              + server.target());
      assertThat(script(work, "getfacl -Rn into/deep"))
          .contains("group:8765")
          .doesNotContain("user:999");
    }
  }

  private void outlive(String target, String... variables) throws Exception {
    String backup = String.join(" ", variables) + " lockstep backup ";
    try (TestCluster doomed = TestCluster.start("doomed", 1)) {
      doomed.createVolume("varied", 1);
      Path live = doomed.mount("mount-live", "varied");
      script(live, TREE);
      snapshotUnderSqlite(doomed, live);
      script(live, "echo later >>deep/er/20; rm old; touch young");
      assertThat(
              doomed
                  .ask("snapshot", "diff", "varied", "noon")
                  .out()
                  .lines()
                  .filter(line -> !line.contains("/db")))
          .containsExactly(
              "changed  /", "changed  /deep/er/20", "removed  /old", "added    /young");
      Path frozen = doomed.mount("mount-frozen", "varied@noon");
      Files.createSymbolicLink(work.resolve("live"), live);
      Files.createSymbolicLink(work.resolve("frozen"), frozen);
      script(
          work,
          """
          test $(stat -c %i frozen/large) = $(stat -c %i live/large)
          touch frozen/new 2>&1 | grep Read-only
          python3 -c 'import os; assert os.lseek(os.open("frozen/sparse", 0), 0, os.SEEK_DATA) == 2 << 20'
          rsync -aHAX live/.snapshots/noon/ expected
          test -z "$(rsync -naHAXci --delete expected/ frozen/)"
          rm live frozen
          """);
      Instant begun = Instant.now();
      on(doomed, "TZ=America/Lima " + backup + "create varied --snapshot noon --to " + target);
      String time =
          on(
              doomed,
              String.join(" ", variables)
                  + " restic snapshots --json -r "
                  + target
                  + " | cut -d'\"' -f4");
      assertThat(Instant.parse(time)).isBetween(begun.minusSeconds(1200), begun);
    }

    on(cluster, backup + "restore varied --from " + target);
    Path restored = cluster.mount("mount-restored", "varied");
    assertThat(script(work, "rsync -naHAXci --delete expected/ " + Shell.quote(restored)))
        .isEmpty();
    assertThat(script(restored, "sqlite3 db 'pragma integrity_check; select count(*) > 0 from t'"))
        .isEqualTo("ok\n1");
  }

  private void snapshotUnderSqlite(TestCluster doomed, Path live) throws Exception {
    Path said = work.resolve("sqlite.out");
    Path input =
        Files.writeString(
            work.resolve("sqlite.in"),
            "create table t(x);\n"
                + "insert into t values (randomblob(999)); select 1;\n".repeat(100_000));
    Process sqlite =
        new ProcessBuilder("sqlite3", "-bail", live + "/db")
            .redirectInput(input.toFile())
            .redirectOutput(said.toFile())
            .start();
    try {
      Await.until("SQLite commits", () -> Files.size(said) > 0);
      assertThat(doomed.ask("snapshot", "create", "varied", "noon").exitCode()).isZero();
      assertThat(sqlite.isAlive()).isTrue();
    } finally {
      sqlite.destroyForcibly().waitFor();
    }
  }

  @Test
  @Tag("soak")
  @Needs(ROOT)
  void noFaultLeavesAnythingThatLooksComplete() throws Exception {
    on(cluster, Shell.quote(Path.of("src/test/resources/backup-faults").toAbsolutePath()));
  }

  @Test
  @Tag("soak")
  @Needs(ROOT)
  void lockOfAKilledResticIsRemovedFromS3() throws Exception {
    try (S3Server server = new S3Server(Files.createDirectory(work.resolve("s3")))) {
      String script = Shell.quote(Path.of("src/test/resources/backup-neighbours").toAbsolutePath());
      on(
          cluster,
          server.expiringKeys(work)
              + " TARGET="
              + server.target()
              + "/a+b "
              + script
              + " killed_restic");
    }
  }

  @Test
  @Tag("soak")
  @Needs(ROOT)
  void backupHarmsNoOtherAndCopesWithBadTargets() throws Exception {
    on(cluster, Shell.quote(Path.of("src/test/resources/backup-neighbours").toAbsolutePath()));
  }
}
