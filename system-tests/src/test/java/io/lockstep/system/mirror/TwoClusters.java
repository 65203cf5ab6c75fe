package io.lockstep.system.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.records.ReadyFile;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import tools.jackson.databind.JsonNode;

/**
 * A source and a second site, on machines of their own. Each test has a volume of its own, with one
 * replica, so that the death of any daemon stops its site. The source allows a snapshot at any
 * time, because the tests cannot wait a minute for each.
 */
abstract class TwoClusters {
  static final int SOURCE = 1;
  static final int MIRROR = 2;
  static final int SECOND_SERVER = 3;
  static final long MIB = 1 << 20;

  /** Lists all that a mirror must keep of the tree in the current directory. */
  private static final String DESCRIBE =
      "{ find . -printf '%p %y %m %U %G %T@ %l\\n'; find . -type f -printf '%p %n %s\\n' -exec sha256sum {} +; } | sort";

  static Machines machines;
  static Operator a;
  static Operator b;
  private static int volumes;

  String volume;

  @BeforeAll
  static void startSites() throws Exception {
    machines = new Machines("mirror", 3);
    a = machines.operator(SOURCE);
    b = machines.operator(MIRROR);
    a.types("mkdir ~/files; lockstep cluster init --listen 10.77.0.1 --metrics 9400");
    b.types(
        """
        set -e; PATH=$PATH:/usr/sbin; cd; mkdir files disk
        truncate -s 2G disk.img; mkfs.ext4 -q -m 0 disk.img; mount -o loop disk.img disk
        lockstep cluster init --listen 10.77.0.2 --metrics 9400 --disk ~/disk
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

  Said at(Operator site, String line) throws Exception {
    return site.types("set -o pipefail; v=" + volume + "; " + line);
  }

  void refuses(Operator site, String line, String... words) throws Exception {
    Said said = site.tries("v=" + volume + "; " + line);
    System.out.print("$ " + line.replaceAll("\\S{60,}", "TOKEN") + "\n" + said.err());
    assertThat(said.exitCode()).as(line).isNotZero();
    assertThat(said.err()).as(line).contains(words);
  }

  String token(Operator source, String client) throws Exception {
    return at(
            source,
            "lockstep client add " + client + "-$v --mirror $v --min-interval 0s --output json")
        .json()
        .path("token")
        .asString();
  }

  void follow(String options) throws Exception {
    at(b, "lockstep mirror follow $v " + token(a, "b") + " --replicas 1 " + options);
    at(b, "lockstep mirror sync $v");
  }

  JsonNode status(Operator site) throws Exception {
    return site.tries("lockstep mirror status --output json " + volume).json().get(0);
  }

  static String tree(Operator site, String directory) throws Exception {
    return site.types("cd ~/files/" + directory + " && " + DESCRIBE).out();
  }

  void awaitEqual() throws Exception {
    Await.untilAsserted(() -> at(b, "lockstep mirror sync $v"));
    at(b, "lockstep mount --if-missing $v ~/files");
    assertThat(tree(b, "latest/")).isEqualTo(tree(a, ""));
  }

  /** Lines of a script that set the clock ahead for all programs that it then starts. */
  static String daysLater(int days) {
    return """
    export LD_PRELOAD=$(ls /usr/lib{/*,64,}/faketime/libfaketimeMT.so.1 2>/dev/null | head -1)
    export FAKETIME=+%dd FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0
    """
        .formatted(days);
  }

  /** The bytes that the source has sent to other machines. */
  static long sent() throws Exception {
    return a.types("PATH=$PATH:/usr/sbin; ip -j -s link show eth0")
        .json()
        .at("/0/stats64/tx/bytes")
        .asLong();
  }

  static void kill(int machine, String role) throws Exception {
    Path ready = machines.home(machine, "").resolve(".lockstep/machine/run/" + role + ".ready");
    ReadyFile.readLive(ready).orElseThrow().process().kill();
  }

  /** Returns once a round has copied a part of a new large file. */
  void beginLongRound(int mebibytes) throws Exception {
    a.types(
        "head -c "
            + mebibytes
            + "M /dev/urandom >~/files/large && mv ~/files/common-licenses ~/files/moved");
    long before = sent();
    at(b, "lockstep mirror follow $v --rate 1MiB/s; lockstep mirror sync $v &>/dev/null &");
    Await.until("the round copies", () -> sent() > before + 4 * MIB);
  }
}
