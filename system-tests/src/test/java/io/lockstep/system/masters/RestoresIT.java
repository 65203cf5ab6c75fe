package io.lockstep.system.masters;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Shell;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Restores of the metadata that meet absent daemons and earlier restores (P6, P31, P54). */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@Needs(FUSE)
class RestoresIT extends ClusterCase {
  private int restores;

  @BeforeEach
  void start() throws Exception {
    cluster = TestCluster.empty("restores");
    cluster.startMaster();
    startStorage(1);
  }

  @AfterEach
  void stop() throws Exception {
    stopCluster();
  }

  @Test
  void setWaitsForItsNewerReplica() throws Exception {
    restoreBesideOlderReplica();
    startStorage(1);
    cluster.awaitInStep();
    assertThat(script(cluster.mount("there", VOLUME), "cat file")).startsWith("new");
    succeeds("volume", "check", VOLUME);
  }

  @Test
  void newerReplicaThatWasGivenUpIsMadeAnew() throws Exception {
    restoreBesideOlderReplica();
    succeeds("storage", "remove", "--gone", TestCluster.storage(1));
    assertThat(script(cluster.mount("there", VOLUME), "cat file")).startsWith("old");
    // A daemon that returns earlier stays retired, and so gets no replica.
    Await.until(
        "the daemon is forgotten",
        () -> !cluster.ask("storage", "list").out().contains(TestCluster.storage(1)));
    startStorage(1);
    Await.until("two replicas", () -> cluster.members().size() == 2);
    cluster.awaitInStep();
    succeeds("volume", "check", VOLUME);
  }

  private void restoreBesideOlderReplica() throws Exception {
    startStorage(2);
    succeeds("volume", "create", VOLUME, "--replicas=2", "--min-replicas=1");
    Path here = cluster.mount("here", VOLUME);
    script(here, "echo old >file; sync -d file");
    Path backup = backUp();
    cluster.kill(TestCluster.storage(2));
    script(here, "echo new >file; sync -d file");
    cluster.stop("here");
    cluster.kill(TestCluster.storage(1));
    restore(backup);
    startStorage(2);
    awaitAdviceWithout(1, "lost for good, go on without the writes that only it has");
    awaitAdviceWithout(1, "storage remove --gone " + TestCluster.storage(1));
  }

  @Test
  void largeFileFailsUntilItsSetIsBackOrGivenUp() throws Exception {
    succeeds("volume", "create", VOLUME, "--replicas=1", "--segment-size=1MiB");
    succeeds("repair", "pause");
    Path here = cluster.mount("here", VOLUME);
    script(
        here,
        "head -c 24M /dev/urandom >../original; head -c 3M ../original | tee whole >large; sync -d whole large");
    Path backup = backUp();
    startStorage(2);
    script(
        here,
        "for i in $(seq 3 23); do dd if=../original of=large bs=1M skip=$i seek=$i count=1 conv=notrunc,fsync; sleep 0.3; done");
    cluster.stop("here");
    cluster.kill(TestCluster.storage(2));

    restore(backup);
    awaitAdviceWithout(2, "metadata accept-loss " + VOLUME);
    Path there = cluster.mount("there", VOLUME, "soft");
    assertThat(script(there, "! cat large 2>&1 >/dev/null")).contains("Input/output error");
    assertThat(script(there, "! dd if=/dev/zero of=large bs=1M seek=9 count=1 conv=notrunc 2>&1"))
        .contains("Input/output error");
    script(there, "head -c 3M ../original | cmp - whole");
    startStorage(2);
    Await.until("the set is back", () -> !cluster.ask("doctor").out().contains("volume " + VOLUME));
    script(there, "cmp large ../original");

    cluster.kill(TestCluster.storage(2));
    restore(backup);
    awaitAdviceWithout(2, "metadata accept-loss " + VOLUME);
    succeeds("metadata", "accept-loss", VOLUME);
    script(there, "cat large >../accepted && ! cmp ../accepted ../original");
    Path newer = cluster.top().resolve("newer");
    succeeds("metadata", "backup", newer.toString());
    startStorage(2);
    Await.until("the segments are found", () -> Files.exists(there.resolve("lost+found")));
    script(cluster.mount("later", VOLUME), "cmp large ../accepted");

    cluster.stop("later");
    cluster.kill(TestCluster.storage(2));
    restore(newer);
    awaitAdviceWithout(2, "metadata accept-loss " + VOLUME);
    startStorage(2);
    Await.until("the set is back", () -> !cluster.ask("doctor").out().contains("volume " + VOLUME));
    script(cluster.mount("last", VOLUME), "cmp large ../accepted && test -d lost+found");
  }

  @Test
  void anyBackupCanBeRestoredAndKeepsAFileThatHadNoName() throws Exception {
    succeeds("volume", "create", VOLUME, "--replicas=1");
    Path first = cluster.top().resolve("first");
    script(
        cluster.mount("here", VOLUME),
        """
        python3 - %s metadata backup ../first --dir .. <<'END'
        import os, subprocess, sys
        file = os.open(".", os.O_TMPFILE | os.O_RDWR)
        subprocess.run(sys.argv[1:], check=True)
        os.write(file, b"0")
        os.fsync(file)
        os.link(f"/proc/self/fd/{file}", "linked", dst_dir_fd=os.open(".", os.O_RDONLY))
        END
        """
            .formatted(Shell.quote(TestCluster.launcher())));
    cluster.stop("here");

    assertThat(appendAfterRestoring(first)).isEqualTo("01");
    assertThat(appendAfterRestoring(backUp())).isEqualTo("012");
    assertThat(appendAfterRestoring(first)).isEqualTo("0123");
  }

  @Test
  void replacedFileIsListedAndSparseFilesCountByTheirBlocks() throws Exception {
    succeeds("volume", "create", VOLUME, "--replicas=1", "--segment-size=32MiB");
    succeeds("quota", "set", VOLUME, "--each-user", "16MiB");
    Path here = cluster.mount("here", VOLUME);
    String write = "dd if=/dev/urandom bs=64k count=1 conv=notrunc,fsync status=none";
    String sparse = "%1$s seek=400 of=$f; %1$s seek=900 of=$f".formatted(write);
    script(here, "f=kept; " + sparse);
    succeeds("snapshot", "create", VOLUME, "before");
    script(here, "f=image; " + sparse);
    script(
        here, "rm kept; for f in gone text; do head -c 20000 /dev/zero >$f; done; echo old >>text");
    // Files are deleted in order. So the snapshot has taken over the large one by then.
    Path gone = objectOf(here.resolve("gone"));
    Path text = objectOf(here.resolve("text"));
    script(here, "rm gone");
    cluster.stop("here");
    Await.until("the first file is deleted", () -> !Files.exists(gone));
    Path backup = backUp();
    script(cluster.mount("later", VOLUME), "sed -i s/old/new/ text; " + write + " of=image");
    cluster.stop("later");
    Await.until("the replaced file is deleted", () -> !Files.exists(text));

    restore(backup);

    Path there = cluster.mount("there", VOLUME);
    assertThat(script(there, "du -k image; ls; tail -c 4 lost+found/inode-*"))
        .isEqualTo("192\timage\nimage\nlost+found\nnew");
    assertThat(cluster.ask("quota", "list", VOLUME, "--all", "--output", "json").out())
        .as("the blocks of image and of the new text")
        .containsPattern("\"bytes\" ?: ?" + (192 + 20) * 1024 + "\\b");
    assertThat(cluster.ask("doctor").out()).contains("has lost 1 file: /text");
    script(there, "rm -r lost+found/missing");
    assertThat(cluster.ask("doctor").out()).doesNotContain("has lost");
  }

  private static Path objectOf(Path file) throws Exception {
    return Path.of(
        TestCluster.shell(
                "ls \"$1\"/replicas/*/objects/*/$2",
                cluster.directory().data(TestCluster.storage(1)),
                "%016x.0".formatted((Long) Files.getAttribute(file, "unix:ino")))
            .strip());
  }

  private String appendAfterRestoring(Path backup) throws Exception {
    restore(backup);
    String role = "mount" + restores;
    String content =
        script(
            cluster.mount(role, VOLUME),
            "set -- lost+found/*; printf " + restores + " >>$1; sync -d $1; cat $1");
    cluster.stop(role);
    return content.strip();
  }

  private Path backUp() {
    Path backup = cluster.top().resolve("backup");
    succeeds("metadata", "backup", backup.toString());
    return backup;
  }

  private void restore(Path backup) throws Exception {
    cluster.kill(TestCluster.MASTER);
    Path master = cluster.directory().data(TestCluster.MASTER);
    Files.move(master, cluster.top().resolve("lost" + restores++));
    TestCluster.Said said =
        TestCluster.askAlone(List.of("metadata", "restore", backup.toString(), "--data=" + master));
    assertThat(said.exitCode()).as(said.err()).isZero();
    cluster.startMaster();
    cluster.ready(TestCluster.MASTER);
  }

  private static void startStorage(int number) throws Exception {
    cluster.startStorage(number);
    cluster.ready(TestCluster.storage(number));
  }

  /** Doctor advises no loss while it finds the directory of this daemon. */
  private static void awaitAdviceWithout(int number, String words) throws Exception {
    Path data = cluster.directory().data(TestCluster.storage(number));
    Path away = Files.move(data, cluster.top().resolve("away"));
    Await.until("doctor says: " + words, () -> cluster.ask("doctor").out().contains(words));
    Files.move(away, data);
  }

  private static void succeeds(String... words) {
    TestCluster.Said said = cluster.ask(words);
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
  }
}
