package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.Threads;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Three servers pass the streams of a client along, with TLS, on limited links (P44). In the gate,
 * RelayTest holds this rule.
 */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@Needs({ROOT, FUSE})
class RelayIT {
  private static final int MIB = 1 << 20;
  private static final int SERVER = 2;
  private static final int CLIENT = 4;
  private static final double SENT_MAX = 1.15;

  /** More than a mount keeps under way, so that the rest cannot have been staged before. */
  private static final int AFTER_FAULT_MIB = 24;

  private static Machines machines;

  @BeforeAll
  static void start() throws Exception {
    machines = new Machines("relay", CLIENT);
    String join = on(1).types("lockstep cluster init --listen " + Machines.address(1)).out();
    on(2).types(join);
    on(3).types(join);
    on(CLIENT).types(on(1).types("lockstep client add laptop").out());
    for (int machine : List.of(SERVER, CLIENT)) {
      machines.succeed(machine, "mount", "demo", demo(machine).toString());
    }
    machines.limit(400);
  }

  @AfterAll
  static void check() throws Exception {
    try (Machines all = machines) {
      assertThat(all.succeed(1, "volume", "check", "demo")).contains("EQUAL");
    }
  }

  @Test
  void noLinkCarriesAStreamTwice() {
    awaitRelay(SERVER);
    awaitRelay(CLIENT);
  }

  /** A busy or new cluster may be too slow once, and its mount then sends directly for a minute. */
  private static void awaitRelay(int writer) {
    Await.untilAsserted(
        () -> assertThat(mostSentForEachByte(writer)).isLessThanOrEqualTo(SENT_MAX));
  }

  private static double mostSentForEachByte(int writer) throws Exception {
    int mebibytes = 24;
    long[] before = sentBytes();
    write(demo(writer).resolve("counted"), new AtomicInteger(), new AtomicInteger(mebibytes));
    long[] after = sentBytes();
    long most = IntStream.range(0, CLIENT).mapToLong(i -> after[i] - before[i]).max().orElseThrow();
    double ratio = most / (double) (mebibytes * MIB);
    System.out.printf("machine %d writes, and the busiest link sends %.2f%n", writer, ratio);
    return ratio;
  }

  private static long[] sentBytes() throws Exception {
    long[] sent = new long[CLIENT];
    for (int i = 0; i < CLIENT; i++) {
      String counts = on(i + 1).types("grep eth0: /proc/net/dev").out();
      sent[i] = Long.parseLong(counts.split(":")[1].strip().split("\\s+")[8]);
    }
    return sent;
  }

  /** One by default. The soak tries all, and so each place in the chain. */
  static IntStream members() {
    return IntStream.rangeClosed(1, Integer.getInteger("relay.members", 1));
  }

  @ParameterizedTest
  @MethodSource("members")
  void streamOutlivesAKilledMember(int machine) throws Exception {
    streamThrough("KILL", machine, () -> machines.succeed(machine, "cluster", "start"));
  }

  @ParameterizedTest
  @MethodSource("members")
  void streamOutlivesAFrozenMember(int machine) throws Exception {
    long pid = daemon(machine);
    streamThrough("STOP", machine, () -> on(machine).types("kill -CONT " + pid));
  }

  private static void streamThrough(String signal, int machine, Threads.Work mend)
      throws Exception {
    awaitRelay(CLIENT);
    String name = signal + "-" + machine;
    long pid = daemon(machine);
    AtomicInteger written = new AtomicInteger();
    AtomicInteger wanted = new AtomicInteger(Integer.MAX_VALUE);
    Threads writer = new Threads();
    writer.start(name, () -> write(demo(CLIENT).resolve(name), written, wanted));
    Await.until("the writer is under way", () -> written.get() >= 8);
    try {
      on(machine).types("kill -" + signal + " " + pid);
      long faultNs = System.nanoTime();
      wanted.set(written.get() + AFTER_FAULT_MIB);
      writer.join();
      System.out.printf("%s: ended %.1f s later%n", name, (System.nanoTime() - faultNs) / 1e9);
      // The stream may end before the master has noticed the daemon's silence.
      Await.untilAsserted(
          () -> assertThat(machines.lockstep(SERVER, "heal", "status").out()).contains("away"));
    } finally {
      wanted.set(0);
      mend.run();
    }
    assertWhole(demo(SERVER).resolve(name), written.get());
    machines.awaitHealed(SERVER);
  }

  @Test
  @Tag("soak")
  void twentyStreamsStayWithinThePlannedMemory() throws Exception {
    awaitRelay(CLIENT);
    Threads writers = new Threads();
    List<String> names = new ArrayList<>();
    for (int i = 0; i < 40; i++) {
      Path file = demo(i % 2 == 0 ? CLIENT : SERVER).resolve("stream-" + i);
      names.add("stream-" + i);
      writers.start("stream-" + i, () -> write(file, new AtomicInteger(), new AtomicInteger(16)));
    }
    writers.join(Duration.ofMinutes(4));
    for (String name : names) {
      assertWhole(demo(SERVER).resolve(name), 16);
    }
    for (int machine = 1; machine <= 3; machine++) {
      assertThat(peakMib("storage daemon", daemon(machine))).isLessThanOrEqualTo(512);
    }
    for (int machine : List.of(SERVER, CLIENT)) {
      assertThat(peakMib("mount", mount(machine))).isLessThanOrEqualTo(600);
    }
  }

  private static long peakMib(String what, long pid) throws IOException {
    String kib = TestCluster.shell("awk '/VmHWM/ { print $2 }' \"/proc/$1/status\"", pid).strip();
    System.out.printf("peak of a %s: %d MiB%n", what, Long.parseLong(kib) >> 10);
    return Long.parseLong(kib) >> 10;
  }

  private static long daemon(int machine) throws IOException {
    ClusterDirectory directory = new ClusterDirectory(machines.home(machine, ".lockstep/machine"));
    return directory.records().live(ClusterDirectory.STORAGE).orElseThrow().pid();
  }

  private static long mount(int machine) throws IOException {
    String path = demo(machine).toString();
    return ProcessHandle.allProcesses()
        .filter(process -> process.info().command().orElse("").endsWith("/java"))
        .filter(process -> List.of(process.info().arguments().orElse(new String[0])).contains(path))
        .findFirst()
        .orElseThrow()
        .pid();
  }

  /** Each MiB of each file differs from all others. */
  private static byte[] block(Path file, int index) {
    SplittableRandom random =
        new SplittableRandom((long) file.getFileName().toString().hashCode() << 32 | index);
    ByteBuffer bytes = ByteBuffer.allocate(MIB);
    while (bytes.hasRemaining()) {
      bytes.putLong(random.nextLong());
    }
    return bytes.array();
  }

  private static void write(Path file, AtomicInteger written, AtomicInteger wanted)
      throws IOException {
    try (FileOutputStream out = new FileOutputStream(file.toFile())) {
      while (written.get() < wanted.get()) {
        out.write(block(file, written.get()));
        written.incrementAndGet();
      }
      out.getFD().sync();
    }
  }

  private static void assertWhole(Path file, int mebibytes) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      for (int i = 0; i < mebibytes; i++) {
        assertThat(Arrays.mismatch(in.readNBytes(MIB), block(file, i)))
            .as("the first wrong byte in MiB %d of %s", i, file)
            .isEqualTo(-1);
      }
      assertThat(in.read()).isEqualTo(-1);
    }
  }

  private static Path demo(int machine) throws IOException {
    return machines.home(machine, "demo");
  }

  private static Operator on(int machine) throws IOException {
    return machines.operator(machine);
  }
}
