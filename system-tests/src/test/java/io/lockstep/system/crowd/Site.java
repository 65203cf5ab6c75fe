package io.lockstep.system.crowd;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.system.rig.PrivateNetwork;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.tools.UserError;
import io.lockstep.tools.process.MasterProcess;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.KeyRequest;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.identity.Validity;
import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.netty.ClientLimits;
import io.lockstep.wire.netty.ClientOptions;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyPeers;
import io.lockstep.wire.netty.PushHandler;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.LongSupplier;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import jnr.ffi.LibraryLoader;

/**
 * Three masters and three storage daemons with TLS and default heaps, in a network namespace of
 * their own. Confined to the thread that made it, but for {@link #masters} and {@link #connect}.
 */
final class Site implements AutoCloseable {
  static final int MASTERS = 3;
  static final int STORAGES = 3;

  /** The packet filter knows the sockets of mounts by this group. */
  private static final int MOUNTS_GROUP = 54_321;

  private static final Pattern OUT_OF_MEMORY = Pattern.compile("OutOf(Direct)?MemoryError");

  /** The function of libc that is needed here. */
  public interface LibC {
    int setfsgid(int group);
  }

  final TestCluster cluster;
  private final PrivateNetwork network;
  private final Queue<Throwable> bugs = new ConcurrentLinkedQueue<>();
  private Authority authority;
  private List<String> masters;

  Site() throws Exception {
    network = new PrivateNetwork();
    cluster = TestCluster.empty("crowd");
  }

  void start() throws Exception {
    cluster.useTls();
    Path file = MasterProcess.authorityFile(cluster.directory().data(TestCluster.MASTER));
    authority = Authority.of(AuthorityRecord.parseFrom(Files.readAllBytes(file)));
    cluster.startDaemons(MASTERS, STORAGES);
    masters = List.of(cluster.directory().masterAddress().split(","));
    // Threads inherit this group, and give it to their sockets. New programs do not.
    LibraryLoader.create(LibC.class).load("c").setfsgid(MOUNTS_GROUP);
    TestCluster.shell(
        "iptables -t mangle -A OUTPUT -p tcp -m owner --gid-owner $1 -j CONNMARK --set-mark 1",
        MOUNTS_GROUP);
  }

  List<String> masters() {
    return masters;
  }

  /** The connections of a client with a new certificate for all volumes. */
  NettyPeers connect(String name, boolean readOnly, LongSupplier session, PushHandler pushes)
      throws Outcome {
    List<Grant> grants = List.of(new Grant(Role.CLIENT, "", readOnly));
    KeyRequest key = KeyRequest.create();
    X509Certificate signed =
        authority.sign(key.encoded(), name, grants, Validity.startingAt(Instant.now(), grants));
    return new NettyPeers(
        new ClientOptions(
            Identity.of(Role.CLIENT),
            new Credentials.Certificate(key.with(signed, authority.certificate()), 0),
            session,
            pushes,
            (what, failure) -> bugs.add(new AssertionError(what, failure)),
            ClientLimits.DEFAULT.withThreads(1)));
  }

  /** Drops all packets between the mounts and the servers. */
  void cutOffMounts() throws IOException {
    TestCluster.shell("iptables -A FAULT -m connmark --mark 1 -j DROP");
  }

  /** Ends {@link #cutOffMounts}, and returns how many packets it has dropped. */
  long mend() throws IOException {
    String count = TestCluster.shell("iptables -nvxL FAULT | awk 'NR == 3 { print $1 }'");
    TestCluster.shell("iptables -F FAULT");
    return Long.parseLong(count.strip());
  }

  static List<String> storages() {
    return IntStream.rangeClosed(1, STORAGES).mapToObj(TestCluster::storage).toList();
  }

  private List<String> servers() {
    return Stream.concat(cluster.directory().masters().stream(), storages().stream()).toList();
  }

  /** The CPU time of each server that runs. */
  Map<String, Duration> cpu() throws IOException {
    Map<String, Duration> times = new HashMap<>();
    for (String role : servers()) {
      cluster
          .directory()
          .records()
          .live(role)
          .flatMap(process -> ProcessHandle.of(process.pid()))
          .flatMap(process -> process.info().totalCpuDuration())
          .ifPresent(time -> times.put(role, time));
    }
    return times;
  }

  /** The bytes of a server's live objects. This stops it for a full collection. */
  long heapBytes(String role) throws IOException {
    Path jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd");
    String total =
        TestCluster.shell(
            "\"$1\" $2 GC.class_histogram | awk '$1 == \"Total\" { print $3 }'",
            jcmd,
            cluster.process(role).pid());
    return Long.parseLong(total.strip());
  }

  /** How often the servers have logged that they lack memory. */
  long failedAllocations() throws IOException {
    long count = 0;
    for (String role : servers()) {
      for (Path log :
          List.of(cluster.directory().logFile(role), cluster.directory().errorFile(role))) {
        String text = Files.readString(log, StandardCharsets.ISO_8859_1);
        count += OUT_OF_MEMORY.matcher(text).results().count();
      }
    }
    return count;
  }

  void assertAllRun() throws IOException {
    assertThat(cpu().keySet()).as("the servers that run").containsAll(servers());
    assertThat(bugs).as("bugs in the threads of mounts").isEmpty();
  }

  @Override
  public void close() throws IOException, UserError {
    try (network) {
      cluster.close();
    }
  }
}
