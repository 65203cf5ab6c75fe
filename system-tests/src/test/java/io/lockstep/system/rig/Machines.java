package io.lockstep.system.rig;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.wire.HostPort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Network namespaces as machines, each with an address and a home directory of its own ({@code
 * tools/scripts/machines}). Confined to its test.
 */
public final class Machines implements AutoCloseable {
  private static final Path SCRIPT =
      TestCluster.launcher().resolveSibling("tools").resolve("scripts").resolve("machines");

  /** Of the master and the storage daemon. */
  private static final List<Integer> PORTS =
      List.of(HostPort.MASTER_PORT, HostPort.MASTER_PORT + 1);

  private final Path directory;
  private final Map<String, String> environment;
  private final Set<Path> made = new HashSet<>();
  private List<String> intoPrivateMounts = List.of();

  public Machines(String name, int count) throws IOException {
    directory = TestCluster.runDirectory(name);
    environment = TestCluster.environment();
    script("up", String.valueOf(count));
  }

  /** The address of machine {@code number}, counted from 1. */
  public static String address(int number) {
    return "10.77.0." + number;
  }

  /** A path below the home directory of a machine. */
  public Path home(int number, String name) throws IOException {
    Path path = directory.resolve("machine-" + number).resolve(name);
    // Of a mount that has died, only the name can be used.
    if (made.add(path)) {
      Files.createDirectories(path);
    }
    return path;
  }

  public Operator operator(int number) throws IOException {
    return new Operator(home(number, ""), on(number));
  }

  /** Gives a machine another address. Its processes go on. */
  public void move(int number, String address) throws Exception {
    operator(number)
        .types(
            "PATH=$PATH:/usr/sbin; ip -4 address flush dev eth0 && ip address add "
                + address
                + "/24 dev eth0");
  }

  /** Runs {@code ./lockstep} with these words on a machine. */
  public Said lockstep(int number, String... words) throws Exception {
    List<String> command = new ArrayList<>(List.of(TestCluster.launcher().toString()));
    command.addAll(List.of(words));
    return run(number, command);
  }

  /** The same, and fails unless the exit code is 0. Returns the output. */
  public String succeed(int number, String... words) throws Exception {
    Said said = lockstep(number, words);
    if (said.exitCode() != 0) {
      throw new AssertionError(
          String.join(" ", words) + " on machine " + number + ": " + said.err() + said.out());
    }
    return said.out();
  }

  public void awaitHealed(int machine) {
    Await.untilAsserted(() ->
        assertThat(succeed(machine, "heal", "status", "--output=json"))
            .contains("clean")
            .doesNotContain("healing", "waiting", "away", "out of step"));
  }

  /** The words before a command that runs on a machine. */
  public List<String> on(int number) {
    return Stream.concat(
            intoPrivateMounts.stream(),
            Stream.of(SCRIPT.toString(), "on", directory.toString(), "" + number))
        .toList();
  }

  /**
   * Gives later commands a /tmp on a disk of its own. Only they see their mounts. Returns another
   * path of that disk.
   */
  public Path usePrivateTmp() throws Exception {
    intoPrivateMounts = List.of("nsenter", "--mount", "-t", switchPid(), "--");
    String script =
        """
        PATH=$PATH:/usr/sbin; cd "$0"
        truncate -s 256M tmp.img; mkfs.ext4 -q tmp.img; mkdir tmp; mount -o loop tmp.img tmp; chmod 1777 tmp
        for kept in "$0" "$1"; do
          [[ $kept != /tmp/* ]] || { mkdir -p ".$kept"; mount --rbind "$kept" ".$kept"; }
        done
        mount --rbind tmp /tmp
        mountpoint "$0/tmp"
        """;
    Said said =
        run(
            1,
            List.of(
                "bash",
                "-ec",
                script,
                directory.toString(),
                TestCluster.launcher().getParent().toString()));
    if (said.exitCode() != 0) {
      throw new AssertionError("no private /tmp: " + said.err());
    }
    return directory.resolve("tmp");
  }

  /** Sets the largest frame that the switch sends to a machine. */
  public void limitFrames(int number, int bytes) throws IOException {
    TestCluster.shell(
        "PATH=$PATH:/usr/sbin; nsenter --net -t \"$1\" ip link set \"port$2\" mtu \"$3\"",
        switchPid(),
        number,
        bytes);
  }

  private String switchPid() throws IOException {
    return TestCluster.shell("awk '$5 == \"switch\" { print $2 }' \"$1/run/records\"", directory)
        .strip();
  }

  public Said run(int number, List<String> command) throws Exception {
    List<String> all = new ArrayList<>(on(number));
    all.addAll(command);
    return TestCluster.runProgram(environment, all);
  }

  /** Cuts a machine off: {@code in}, {@code out}, or both directions if none is named. */
  public void cut(int number, String... direction) throws IOException {
    List<String> words = new ArrayList<>(List.of("" + number));
    words.addAll(List.of(direction));
    script("cut", words.toArray(String[]::new));
  }

  /** Limits what each machine sends, and what it receives. */
  public void limit(int megabits) throws IOException {
    script("limit", "" + megabits);
  }

  public void mend() throws IOException {
    script("mend");
  }

  /**
   * Puts a long way before the daemons of a machine, until the result is closed: everything to and
   * from them takes that much longer.
   */
  public AutoCloseable slowDown(int number, int delayMs) throws Exception {
    List<String> relay = new ArrayList<>(on(number));
    relay.addAll(TestCluster.java(SlowRelay.class));
    relay.addAll(List.of("" + delayMs, address(number)));
    PORTS.forEach(port -> relay.add("" + port));
    Process process =
        new ProcessBuilder(relay).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    if (process.getInputStream().read() < 0) {
      throw new IOException("the relay did not start");
    }
    for (int port : PORTS) {
      String to = "" + (port + SlowRelay.OFFSET);
      iptables(number, "-t nat -A PREROUTING -p tcp --dport " + port + " -j REDIRECT --to " + to);
      // Connections from before would stay on the short way.
      iptables(
          number, "-I INPUT -i eth0 -p tcp --dport " + port + " -j REJECT --reject-with tcp-reset");
    }
    return () -> {
      iptables(number, "-t nat -F PREROUTING");
      iptables(number, "-F INPUT");
      process.destroyForcibly();
    };
  }

  public void iptables(int number, String words) throws Exception {
    List<String> command = new ArrayList<>(List.of("iptables"));
    command.addAll(List.of(words.split(" ")));
    Said said = run(number, command);
    if (said.exitCode() != 0) {
      throw new AssertionError("iptables " + words + ": " + said.err());
    }
  }

  /** Kills every process of a machine at once. */
  public void cutPower(int number) throws IOException {
    script("off", "" + number);
  }

  private void script(String what, String... words) throws IOException {
    List<Object> command = new ArrayList<>(List.of(SCRIPT, what, directory));
    command.addAll(List.of(words));
    TestCluster.shell("\"$@\"", command.toArray());
  }

  @Override
  public void close() throws IOException {
    script("down");
  }
}
