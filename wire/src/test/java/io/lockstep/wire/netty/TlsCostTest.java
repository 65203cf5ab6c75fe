package io.lockstep.wire.netty;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.OperatingSystemMXBean;
import io.lockstep.core.Await;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.identity.TestAuthority;
import io.lockstep.wire.message.Request;
import io.netty.util.ResourceLeakDetector;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ToDoubleFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Prints what TLS costs on loopback: payloads of 1 MiB, and round trips of small requests. The
 * kinds of connections take turns, so that all meet the same load of the machine. {@code
 * -Drounds=20} makes the medians steadier.
 */
@Tag("soak")
class TlsCostTest {
  private static final int ROUNDS = Integer.getInteger("rounds", 3);
  private static final long ROUND_NS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final int WINDOW = 8;
  private static final int MIB = 1 << 20;

  private static final OperatingSystemMXBean PROCESS =
      (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();

  private static final RequestHandler ANSWERING =
      (request, payload, responder) -> {
        payload.release();
        responder.reply(Replies.OK, ByteBufPayload.allocate(NettyTransportTest.length(request)));
      };

  private enum Kind {
    PLAIN,
    TCNATIVE,
    JDK
  }

  private final Loopback net = new Loopback();
  private final TestAuthority authority = new TestAuthority();

  private final ResourceLeakDetector.Level leakDetection = ResourceLeakDetector.getLevel();

  /** The search for leaks costs more than TLS. */
  @BeforeEach
  void stopSearchingForLeaks() {
    ResourceLeakDetector.setLevel(ResourceLeakDetector.Level.DISABLED);
  }

  @AfterEach
  void close() throws Exception {
    ResourceLeakDetector.setLevel(leakDetection);
    net.close();
  }

  /** With epoll, so that only TLS differs; the JDK's provider comes with its own selector. */
  private Peer peer(Kind kind) throws Exception {
    Transport transport = kind == Kind.JDK ? Transport.NIO : Transport.NATIVE;
    ServerOptions usual = net.serverOptions(0);
    Credentials credentials =
        kind == Kind.PLAIN
            ? usual.credentials()
            : new Credentials.Certificate(authority.key("m", Role.MASTER, Role.CLIENT), 0);
    NettyServer server =
        net.server(
            new ServerOptions(
                usual.host(),
                0,
                credentials,
                usual.identity(),
                usual.failures(),
                usual.limits().with(transport)),
            ANSWERING);
    ClientLimits limits = new ClientLimits(1, 100, 64L << 20, 1000, Await.DEADLINE_NS, transport);
    return net.client(
            ClientOptions.plain(Identity.of(Role.CLIENT), credentials, usual.failures())
                .with(limits))
        .peer(Loopback.address(server));
  }

  /** Immutable. */
  private record Cost(double callsPerSecond, double cpuUsPerCall) {}

  @Test
  void printsWhatTlsCosts() throws Exception {
    Map<Kind, Peer> peers = new EnumMap<>(Kind.class);
    Map<Kind, List<Cost>> large = new EnumMap<>(Kind.class);
    Map<Kind, List<Cost>> small = new EnumMap<>(Kind.class);
    for (Kind kind : Kind.values()) {
      peers.put(kind, peer(kind));
      large.put(kind, new ArrayList<>());
      small.put(kind, new ArrayList<>());
    }
    for (int round = -1; round < ROUNDS; round++) {
      for (Kind kind : Kind.values()) {
        Cost ofLarge = measure(peers.get(kind), Loopback.read(MIB), WINDOW);
        Cost ofSmall = measure(peers.get(kind), Loopback.read(0), 1);
        if (round >= 0) { // The first one warms up.
          large.get(kind).add(ofLarge);
          small.get(kind).add(ofSmall);
        }
      }
    }
    for (Kind kind : Kind.values()) {
      System.out.printf(
          "%s: 1 MiB at %.0f MiB/s, %.0f us of CPU each; small calls take %.0f us, %.0f of CPU%n",
          kind,
          median(large.get(kind), Cost::callsPerSecond),
          median(large.get(kind), Cost::cpuUsPerCall),
          1e6 / median(small.get(kind), Cost::callsPerSecond),
          median(small.get(kind), Cost::cpuUsPerCall));
    }
  }

  /** With so many calls under way. The CPU is that of both ends. */
  private static Cost measure(Peer peer, Request request, int window) throws Exception {
    Semaphore room = new Semaphore(window);
    AtomicInteger failed = new AtomicInteger();
    long started = System.nanoTime();
    final long cpuStarted = PROCESS.getProcessCpuTime();
    int calls = 0;
    for (; System.nanoTime() - started < ROUND_NS; calls++) {
      room.acquire();
      Calls.async(peer, request, Await.DEADLINE_NS)
          .thenAccept(reply -> {
            failed.addAndGet(Replies.isOk(reply) ? 0 : 1);
            room.release();
          });
    }
    room.acquire(window);
    assertThat(failed).hasValue(0);
    long cpuNs = PROCESS.getProcessCpuTime() - cpuStarted;
    return new Cost(calls * 1e9 / (System.nanoTime() - started), cpuNs / 1e3 / calls);
  }

  private static double median(List<Cost> costs, ToDoubleFunction<Cost> part) {
    double[] values = costs.stream().mapToDouble(part).sorted().toArray();
    return values[values.length / 2];
  }
}
