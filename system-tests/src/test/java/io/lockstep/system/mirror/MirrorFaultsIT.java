package io.lockstep.system.mirror;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.storage.backups.BackupFile;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Lets the failures of docs/mirror.md happen to two clusters. */
@Tag("soak")
@Needs({ROOT, FUSE})
class MirrorFaultsIT extends TwoClusters {
  @Test
  void roundGoesOnWhereItStoodAfterEachProcessIsKilled() throws Exception {
    follow("");
    awaitEqual();
    String whole = tree(b, "latest/");
    long begun = sent();
    beginLongRound(160);

    for (int machine : List.of(MIRROR, SOURCE)) {
      for (String role :
          machine == MIRROR
              ? List.of("mirror", "master", "storage")
              : List.of("master", "storage")) {
        long before = sent();
        Await.until("a position is logged", () -> sent() > before + 14 * MIB);
        kill(machine, role);
        machines.operator(machine).types("lockstep cluster start");
        assertThat(tree(b, "latest/")).as("after killing %s %d", role, machine).isEqualTo(whole);
      }
    }
    long before = sent();
    Await.until("the round goes on", () -> sent() > before + 2 * MIB);
    for (int machine : List.of(MIRROR, SOURCE)) {
      machines.cutPower(machine);
      machines.operator(machine).types("lockstep cluster start");
      at(machines.operator(machine), "lockstep mount $v ~/files");
    }
    assertThat(tree(b, "latest/")).isEqualTo(whole);
    long interrupted = sent();
    at(b, "lockstep mirror follow $v --rate unlimited");
    awaitEqual();

    System.out.printf("a file of 160 MiB took %d MiB%n", (sent() - begun) / MIB);
    assertThat(sent() - interrupted).as("the file was not begun anew").isLessThan(150 * MIB);
    at(b, "lockstep mirror check $v");
  }

  @Test
  void serviceOfAnotherServerTakesOver() throws Exception {
    follow("");
    Operator second = machines.operator(SECOND_SERVER);
    // Not the token of cluster init: a restore in another test ends that one.
    b.types("lockstep cluster token >~/join");
    second.types("lockstep join --no-disk --masters 1 --token-file " + b.home().resolve("join"));
    at(second, "lockstep mirror follow $v");
    beginLongRound(48);

    kill(MIRROR, "mirror");
    at(second, "lockstep mirror follow $v --rate unlimited");

    awaitEqual();
    b.cures("mirror service", "killed", "cluster start");
    second.types("lockstep cluster leave");
  }

  @Test
  void serviceRenewsItsCertificateInTheLog() throws Exception {
    follow("");
    kill(MIRROR, "mirror");

    b.types(
        daysLater(70)
            + """
            lockstep mirror run --log-file ~/later.log &>/dev/null &
            timeout 120 sh -c 'until grep -qs "is renewed" ~/later.log; do sleep 1; done'
            found=$?; kill $!; wait; cat ~/later.log; exit $found
            """);

    b.types("lockstep cluster start");
    a.types("echo later >~/files/note");
    awaitEqual();
  }

  @Test
  void bothSitesNameTheLagWhileTheLinkIsAway() throws Exception {
    follow("--every 5s");

    machines.cut(SOURCE);
    a.types("echo meanwhile >~/files/note && sync ~/files/note");

    b.finds("the mirror " + volume + " lags by", "10.77.0.1", "promote");
    assertThat(status(b).path("cause").asString()).contains("source").doesNotContain("master list");
    a.finds("the mirror of " + volume + " at b-" + volume + " lags by", "", "link");
    for (Operator site : List.of(a, b)) {
      Await.untilAsserted(() ->
          assertThat(site.types("lockstep events").out())
              .containsPattern("warning .*" + volume + " is .* behind"));
      assertThat(site.types("curl -s --noproxy '*' 127.0.0.1:9400/metrics").out())
          .containsPattern("lockstep_mirror_lag_seconds\\{.*" + volume + ".*} [1-9]\\d")
          .containsPattern("lockstep_mirror_late\\{.*" + volume + ".*} 1");
    }
    refuses(b, "lockstep mirror promote $v", "cannot be asked", "--force");
    machines.mend();
    awaitEqual();
    Await.until(
        "no site is late",
        () -> !status(a).path("late").asBoolean() && !status(b).path("late").asBoolean());
  }

  @Test
  void fullMirrorWaitsAndKeepsItsHistory() throws Exception {
    follow("--every 5s");
    awaitEqual();
    String whole = tree(b, "latest/");

    b.types(
        "fallocate -l $(($(df -B1 --output=avail ~/disk | tail -1) - 150000000)) ~/disk/filler");
    b.finds("the mirror " + volume + " lags by", "full", "");
    int copies = status(b).path("copies").asInt();
    a.types("head -c 200M /dev/zero | tr '\\0' x >~/files/large && sync ~/files/large");
    a.finds("the mirror of " + volume, "full", "");

    assertThat(tree(b, "latest/")).isEqualTo(whole);
    assertThat(status(b).path("copies").asInt()).isEqualTo(copies);
    b.types("rm ~/disk/filler");
    awaitEqual();
  }

  @Test
  void workOfBothSitesSurvivesForcedPromotionInTheMiddleOfRound() throws Exception {
    follow("");
    String whole = tree(a, "");
    beginLongRound(48);

    at(b, "lockstep mirror promote $v --force && lockstep mount $v ~/files");
    assertThat(tree(b, "")).isEqualTo(whole);
    b.types("echo b >~/files/note");
    a.types("echo a >~/files/note");
    String ofA = tree(a, "");
    String back = "lockstep mirror follow $v " + token(b, "a");
    refuses(a, back, "mounted");
    a.types("lockstep umount ~/files");
    String mountSaved = at(a, back).err().replaceFirst("(?s).*to see them: (.*?) DIR.*", "$1");
    at(a, "lockstep mirror sync $v && lockstep mirror check $v && lockstep mount $v ~/files");

    assertThat(tree(a, "latest/")).isEqualTo(tree(b, ""));
    a.types("lockstep umount ~/files && " + mountSaved + " ~/files");
    assertThat(tree(a, "")).isEqualTo(ofA);
    at(b, "lockstep client revoke a-$v");
  }

  /** Overwrites a block in the middle of each file of 3 MiB that the site's daemon stores. */
  private static void damage(Operator site) throws Exception {
    site.types(
        """
        set -e; cd; files=$(find . -path ./files -prune -o -path '*/objects/*' -size 3072k -print)
        for file in $files; do dd if=/dev/urandom of=$file bs=4k seek=300 count=1 conv=notrunc,fsync; done
        test -n "$files"
        """);
  }

  @Test
  void checkFindsDamageAtTheMirrorAndResyncMendsIt() throws Exception {
    a.types("head -c 3M /dev/urandom >~/files/image");
    follow("");

    damage(b);

    refuses(b, "lockstep mirror check $v", "/image", "mirror resync");
    b.types(Operator.command(b.finds("has failed its check", "/image", "resync"), "resync"));
    at(b, "lockstep mirror check $v");
    awaitEqual();
  }

  @Test
  void fileThatIsDamagedAtTheSourceIsNamedAndStaysWholeInTheMirror() throws Exception {
    a.types("cd; head -c 3M /dev/urandom >image && cp image files && sync files/image");
    follow("");
    awaitEqual();

    damage(a);

    refuses(b, "lockstep mirror check $v", "/image: the source cannot read", "replace it there");
    b.types("cmp ~/files/latest/image " + a.home().resolve("image"));
    a.types("cd; rm files/image && cp image files");
    at(b, "lockstep mirror resync $v && lockstep mirror check $v");
    awaitEqual();
  }

  @Test
  void mirrorFindsASourceWhoseMastersHaveMoved() throws Exception {
    follow("");

    moveSource("10.77.0.11");
    try {
      a.types("echo moved >~/files/note");
      at(b, "lockstep mirror follow $v --source-masters 10.77.0.11");
      awaitEqual();
    } finally {
      moveSource(Machines.address(SOURCE));
    }
  }

  private void moveSource(String address) throws Exception {
    a.types("lockstep umount ~/files && lockstep cluster stop");
    machines.move(SOURCE, address);
    a.types("lockstep cluster start --listen " + address + " --masters " + address);
    at(a, "lockstep mount $v ~/files");
  }

  /** Loses the master's directory, after the site has done this since its backup. */
  private void restoreAfter(Operator site, String later) throws Exception {
    site.types("cd; rm -f meta; lockstep metadata backup meta");
    a.types(later);
    awaitEqual();
    site.types(
        """
        set -e; cd; lockstep umount files; lockstep cluster stop; rm -r .lockstep/machine/master
        lockstep metadata restore meta --data .lockstep/machine/master; lockstep cluster start
        """);
  }

  @Test
  void mirrorAsksForANewKeyAfterAnAutomaticBackup() throws Exception {
    follow("");
    long second = Instant.now().getEpochSecond();
    Await.until("the next second", () -> Instant.now().getEpochSecond() > second);
    at(b, "lockstep volume create other-$v --replicas 1");
    Await.untilAsserted(() ->
        assertThat(BackupFile.list(b.home().resolve("disk/lockstep")))
            .anyMatch(backup -> backup.taken().getEpochSecond() > second));
    b.types("lockstep cluster stop && rm -r ~/.lockstep/machine/master");
    b.types(Operator.command(b.finds("has lost its data", "", ".backup"), "metadata restore"));
    b.types("lockstep cluster start");

    String renew = "lockstep client add b-%s --mirror %s".formatted(volume, volume);
    refuses(b, "lockstep mirror follow $v", renew, "mirror follow " + volume + " TOKEN");
    at(b, "lockstep mount $v ~/files");
    assertThat(tree(b, "latest/")).isEqualTo(tree(a, ""));
    b.types("lockstep umount ~/files");
    String token = token(a, "b");
    // It is refused until the daemon has reported its replica.
    Await.untilAsserted(() -> at(b, "lockstep mirror follow $v " + token));
    a.types("echo later >~/files/note");
    awaitEqual();
    at(b, "lockstep volume delete --force --now other-$v");
  }

  @Test
  void mirrorResyncsAfterEitherSiteHasRestoredItsMetadata() throws Exception {
    follow("");

    restoreAfter(b, "cd ~/files; echo more >>link; mv common-licenses moved; echo new >new");
    refuses(b, "lockstep mirror sync $v", "paused", "restored");
    // It is refused until the daemon has reported its replica.
    Await.untilAsserted(() -> at(b, "lockstep mirror follow $v"));
    awaitEqual();
    at(b, "lockstep mirror check $v");

    restoreAfter(a, "cd ~/files; echo again >>link; mv moved back");
    at(a, "lockstep mount $v ~/files && test -d ~/files/moved");
    awaitEqual();
    at(b, "lockstep mirror check $v");
  }
}
