package io.lockstep.system.mirror;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.protobuf.ByteString;
import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.cluster.TokenText;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.message.JoinToken;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Lets the failures of docs/mirror.md happen to two clusters. Each test has a volume of its own,
 * with one replica, so that the death of any daemon stops its site. The source allows a snapshot at
 * any time, because the tests cannot wait a minute for each.
 */
@Tag("soak")
@Needs({ROOT, FUSE})
class MirrorFaultsIT {
  private static final int SOURCE = 1;
  private static final int MIRROR = 2;
  private static final int SECOND_SERVER = 3;
  private static final long MIB = 1 << 20;

  /** Lists all that a mirror must keep of the tree in the current directory. */
  private static final String DESCRIBE =
      "{ find . -printf '%p %y %m %U %G %T@ %l\\n'; find . -type f -printf '%p %n %s\\n' -exec sha256sum {} +; } | sort";

  private static Machines machines;
  private static Operator a;
  private static Operator b;
  private static int volumes;

  private String volume;

  @BeforeAll
  static void startSites() throws Exception {
    machines = new Machines("mirror-faults", 3);
    a = machines.operator(SOURCE);
    b = machines.operator(MIRROR);
    a.types("mkdir ~/files; lockstep cluster init --listen 10.77.0.1 --metrics 9400");
    b.types(
        """
        set -e; PATH=$PATH:/usr/sbin; cd; mkdir files disk
        truncate -s 2G disk.img; mkfs.ext4 -q -m 0 disk.img; mount -o loop disk.img disk
        lockstep cluster init --listen 10.77.0.2 --metrics 9400 --disk ~/disk >~/join
        """);
  }

  @AfterAll
  static void endSites() throws Exception {
    machines.close();
  }

  @BeforeEach
  void makeSource() throws Exception {
    volume = "v" + ++volumes;
    at(a, "lockstep volume create $v --replicas 1 && lockstep mount $v ~/files");
    a.types(
        "cp -a /usr/share/common-licenses ~/files && ln ~/files/common-licenses/BSD ~/files/link");
  }

  @AfterEach
  void deleteVolumes() throws Exception {
    machines.mend();
    b.types("rm -f ~/disk/filler");
    for (Operator site : List.of(b, a)) {
      site.tries("lockstep umount ~/files");
      site.tries("lockstep volume delete --force --now " + volume);
      assertThat(site.types("lockstep mirror status --output json").json()).isEmpty();
    }
  }

  private Said at(Operator site, String line) throws Exception {
    return site.types("set -o pipefail; v=" + volume + "; " + line);
  }

  private void refuses(Operator site, String line, String... words) throws Exception {
    Said said = site.tries("v=" + volume + "; " + line);
    System.out.print("$ " + line.replaceAll("\\S{60,}", "TOKEN") + "\n" + said.err());
    assertThat(said.exitCode()).as(line).isNotZero();
    assertThat(said.err()).as(line).contains(words);
  }

  private String token(Operator source, String client) throws Exception {
    return at(
            source,
            "lockstep client add " + client + "-$v --mirror $v --min-interval 0s --output json")
        .json()
        .path("token")
        .asText();
  }

  private void follow(String options) throws Exception {
    at(b, "lockstep mirror follow $v " + token(a, "b") + " --replicas 1 " + options);
    at(b, "lockstep mirror sync $v");
  }

  private JsonNode status(Operator site) throws Exception {
    return site.tries("lockstep mirror status --output json " + volume).json().get(0);
  }

  private static String tree(Operator site, String directory) throws Exception {
    return site.types("cd ~/files/" + directory + " && " + DESCRIBE).out();
  }

  private void awaitEqual() throws Exception {
    Await.untilAsserted(() -> at(b, "lockstep mirror sync $v"));
    at(b, "lockstep mount --if-missing $v ~/files");
    assertThat(tree(b, "latest/")).isEqualTo(tree(a, ""));
  }

  /** The bytes that the source has sent to other machines. */
  private static long sent() throws Exception {
    return a.types("PATH=$PATH:/usr/sbin; ip -j -s link show eth0")
        .json()
        .at("/0/stats64/tx/bytes")
        .asLong();
  }

  private static void kill(int machine, String role) throws Exception {
    Path ready = machines.home(machine, "").resolve(".lockstep/machine/run/" + role + ".ready");
    ReadyFile.readLive(ready).orElseThrow().process().kill();
  }

  /** Returns once a round has copied a part of a new large file. */
  private void beginLongRound(int mebibytes) throws Exception {
    a.types(
        "head -c "
            + mebibytes
            + "M /dev/urandom >~/files/large && mv ~/files/common-licenses ~/files/moved");
    long before = sent();
    at(b, "lockstep mirror follow $v --rate 1MiB/s; lockstep mirror sync $v &>/dev/null &");
    Await.until("the round copies", () -> sent() > before + 4 * MIB);
  }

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
        """
        export LD_PRELOAD=$(ls /usr/lib{/*,64,}/faketime/libfaketimeMT.so.1 2>/dev/null | head -1)
        export FAKETIME=+70d FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0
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
    a.finds("the mirror of " + volume + " at b-" + volume + " lags by", "", "link");
    for (Operator site : List.of(a, b)) {
      Await.untilAsserted(
          () ->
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
  void writersAndWrongCommandsAreRefused() throws Exception {
    follow("");
    awaitEqual();

    refuses(b, "touch ~/files/latest/new", "Read-only");
    assertThat(at(b, "lockstep umount ~/files && lockstep mount $v ~/files -o rw").err())
        .contains("promote");
    refuses(b, "touch ~/files/new", "Read-only");
    refuses(b, "lockstep snapshot create $v mine", "promote");
    refuses(b, "lockstep mirror promote $v", "still takes writes", "demote");
    refuses(b, "lockstep mirror demote $v", volume);
    refuses(a, "lockstep mirror demote $v", "mounted");
    refuses(a, "lockstep mirror pause $v", "no mirror");
    refuses(b, "lockstep mirror promote nothing --force", "no volume");
    at(b, "lockstep mirror pause $v && lockstep mirror pause $v");
    refuses(b, "lockstep mirror sync $v", "paused");
    a.types("echo later >~/files/note");
    at(b, "lockstep umount ~/files; lockstep mirror follow $v && lockstep mirror follow $v");
    awaitEqual();

    at(a, "lockstep umount ~/files && lockstep mirror demote $v && lockstep mirror demote $v");
    refuses(a, "lockstep mirror promote $v", "demoted source");
    at(b, "lockstep umount ~/files && lockstep mirror promote $v && lockstep mirror promote $v");
    refuses(b, "lockstep mirror follow $v", "needs a token");
    at(b, "lockstep mount $v ~/files && echo more >>~/files/note");
  }

  @Test
  void backupOfMirrorHasItsNewestCopy() throws Exception {
    follow("");

    at(
        b,
        """
        set -e; cd; (umask 077; echo secret >password)
        printf '%s\\n' "volume: $v" "to: $HOME/backups" "password-file: $HOME/password" "every: 1d" >job.yaml
        lockstep backup run job.yaml
        lockstep backup restore $v --from ~/backups --password-file password --path link --into ~/one
        cmp /usr/share/common-licenses/BSD ~/one/link
        """);
  }

  @Test
  void historyOutlivesAnEmptiedSource() throws Exception {
    follow("");
    String whole = tree(a, "");
    String then = b.types("date -u +%FT%TZ; sleep 1").out().strip();

    a.types("rm -r ~/files/*");
    awaitEqual();
    for (JsonNode snapshot :
        at(a, "lockstep snapshot list $v --output json").json().findValues("name")) {
      refuses(a, "lockstep snapshot delete $v " + snapshot.asText(), "--force");
      at(a, "lockstep snapshot delete $v --force " + snapshot.asText());
    }
    b.types("lockstep umount ~/files");
    refuses(b, "lockstep mirror promote $v --force --at 2001-01-01", "no copy is as old");
    at(b, "lockstep mirror promote $v --force --at " + then + " && lockstep mount $v ~/files");

    assertThat(tree(b, "")).isEqualTo(whole);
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
    String saved = at(a, back).err().replaceFirst("(?s).*its snapshot (\\S+),.*", "$1");
    at(a, "lockstep mirror sync $v && lockstep mirror check $v && lockstep mount $v ~/files");

    assertThat(tree(a, "latest/")).isEqualTo(tree(b, ""));
    assertThat(tree(a, saved)).isEqualTo(ofA);
    at(b, "lockstep client revoke a-$v");
  }

  @Test
  void badTokensChangeNothing() throws Exception {
    String follow = "lockstep mirror follow $v --replicas 1 ";
    String good = token(a, "b");
    JoinToken wrong =
        TokenText.parse(good).toBuilder().setSecret(ByteString.copyFrom(new byte[16])).build();
    String revoked = token(a, "gone");
    at(a, "lockstep client revoke gone-$v");
    String plain =
        at(a, "lockstep client add plain-$v --output json").json().path("token").asText();

    refuses(b, follow + good.substring(0, 40), "copy the whole line");
    refuses(b, follow + TokenText.of(wrong), "nothing was changed", "does not know");
    refuses(b, follow + revoked, "nothing was changed");
    refuses(b, follow + plain, "not for a mirror", "0.6");
    refuses(b, "lockstep join --dir ~/joined " + good, "mirror follow");
    refuses(a, follow + good, "second site");
    refuses(b, "lockstep volume info $v", "no volume");

    at(
        b,
        "lockstep volume create $v --replicas 1 && lockstep mount $v ~/files && echo mine >~/files/note");
    b.types("lockstep umount ~/files");
    refuses(b, follow + good, "has files", "--replace");
    at(b, follow + good + " --replace");
    awaitEqual();
    refuses(b, follow + good, "has been used");
    awaitEqual();

    at(a, "lockstep client revoke b-$v");
    refuses(b, "lockstep mirror sync $v", "revoked");
    at(b, follow + token(a, "new"));
    a.types("echo again >~/files/note");
    awaitEqual();
    at(a, "lockstep client revoke new-$v");
  }
}
