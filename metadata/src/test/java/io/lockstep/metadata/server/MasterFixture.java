package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.AgentThread;
import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SystemClock;
import io.lockstep.core.Times;
import io.lockstep.metadata.catalogue.KeeperRules;
import io.lockstep.metadata.catalogue.KeeperTimes;
import io.lockstep.metadata.raft.MasterRaft;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.LocalResponder;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.RenewSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.awaitility.Awaitility;

/** A real master in this JVM with fake daemons and a fake lockd around it. */
final class MasterFixture implements AutoCloseable {
  /** Sessions outlive a test that never renews them, however slow the machine is. */
  static final Times TIMES = times(TimeUnit.MINUTES.toNanos(10));

  /** In place of an answer that a closed master does not give. */
  private static final Reply NONE = Reply.getDefaultInstance();

  static final long SHORT_LIFE_NS = TimeUnit.SECONDS.toNanos(3);

  /** For those who wait for the end of a session. */
  static final Times SHORT_LIVES = times(SHORT_LIFE_NS);

  private static Times times(long lifeNs) {
    return new Times(
        TimeUnit.SECONDS.toNanos(4),
        TimeUnit.MILLISECONDS.toNanos(300),
        lifeNs,
        SHORT_LIFE_NS,
        TimeUnit.SECONDS.toNanos(10));
  }

  static final KeeperTimes KEEPER_TIMES =
      new KeeperTimes(
          TimeUnit.MILLISECONDS.toNanos(1500),
          TimeUnit.MILLISECONDS.toNanos(500),
          TimeUnit.MILLISECONDS.toNanos(300),
          TimeUnit.SECONDS.toNanos(2),
          TimeUnit.MILLISECONDS.toNanos(300));

  final List<FakeDaemon> daemons = new ArrayList<>();
  final Map<String, FakeDaemon> byAddress = new ConcurrentHashMap<>();
  final FakeLockd lockd = new FakeLockd();
  final ConcurrentLinkedQueue<Push> pushes = new ConcurrentLinkedQueue<>();
  final AtomicReference<Throwable> failure = new AtomicReference<>();
  final MetadataServer server;

  private final AtomicLong sequences = new AtomicLong();
  final FakeLockd.Term term;
  private final AtomicBoolean beating = new AtomicBoolean(true);
  private final Thread heart;

  MasterFixture(Path directory, int daemonCount) throws Exception {
    this(
        MetadataServerOptions.single(directory, 0, "test").withTimes(TIMES, KEEPER_TIMES),
        daemonCount);
  }

  MasterFixture(MetadataServerOptions options, int daemonCount) throws Exception {
    this(options, daemonCount, KeeperRules.PRODUCTION);
  }

  MasterFixture(MetadataServerOptions options, int daemonCount, KeeperRules rules)
      throws Exception {
    for (int i = 1; i <= daemonCount; i++) {
      FakeDaemon daemon = new FakeDaemon(i, 100L * i);
      daemons.add(daemon);
      byAddress.put(daemon.address, daemon);
    }
    daemons.forEach(daemon -> daemon.knows(byAddress));
    PeerDirectory network = new Network();
    AgentThread.FailureHandler failures =
        (what, cause) -> {
          cause.printStackTrace();
          failure.compareAndSet(null, cause);
        };
    server =
        rules == KeeperRules.PRODUCTION
            ? new MetadataServer(options, network, lockd, SystemClock.INSTANCE, failures)
            : mutant(options, network, rules, failures);
    server.start();
    assertThat(server.awaitLeading(TimeUnit.SECONDS.toNanos(20))).isTrue();
    term = lockd.awaitTerm();
    heart = new Thread(this::beat, "fake-daemons");
    heart.setDaemon(true);
    daemons.forEach(daemon -> ok(daemon.registration()));
    heart.start();
  }

  private MetadataServer mutant(
      MetadataServerOptions options,
      PeerDirectory network,
      KeeperRules rules,
      AgentThread.FailureHandler failures)
      throws IOException {
    MasterDirectory directory =
        MasterDirectory.open(options.dataDirectory(), options.cluster(), options.master());
    return new MetadataServer(
        options,
        network,
        lockd,
        MasterAgents.threads(SystemClock.INSTANCE, options.queryThreads(), failures),
        events -> MasterRaft.open(directory, options.raft(), network, SystemClock.INSTANCE, events),
        rules,
        failures);
  }

  /** As with real connections, only the daemon that is meant answers at its address. */
  private final class Network implements PeerDirectory {
    @Override
    public Peer peer(String address) {
      return byAddress.get(address);
    }

    @Override
    public Peer daemon(String address, UUID id) {
      FakeDaemon found = byAddress.get(address);
      return found != null && found.id.equals(id)
          ? found
          : (request, payload, timeoutNs, onReply) -> {
            payload.release();
            onReply.onReply(
                Replies.failure(ErrorCode.DISCONNECTED, "it is not there"), Payload.EMPTY);
          };
    }
  }

  private void beat() {
    while (beating.get()) {
      for (FakeDaemon daemon : daemons) {
        if (!daemon.isAway()) {
          Reply reply =
              send(daemon.heartbeat()).completeOnTimeout(NONE, 5, TimeUnit.SECONDS).join();
          if (reply.getDaemonHeartbeat().getRegister()) {
            call(daemon.registration());
          }
        }
      }
      try {
        TimeUnit.MILLISECONDS.sleep(200);
      } catch (InterruptedException e) {
        return;
      }
    }
  }

  /** Sends as a client would and waits for the answer. */
  Reply call(Request request) {
    return send(request).orTimeout(30, TimeUnit.SECONDS).join();
  }

  CompletableFuture<Reply> send(Request request) {
    return send(server, request, PeerIdentity.client("test", 0, 0, push -> pushes.add(push)));
  }

  /** Sends a request as a certain peer, perhaps through a handler in front of the master. */
  static CompletableFuture<Reply> send(RequestHandler to, Request request, PeerIdentity from) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    to.onRequest(
        request,
        Payload.EMPTY,
        new LocalResponder(
            from,
            (reply, payload) -> {
              payload.release();
              assertThat(answer.complete(reply)).as("answered once").isTrue();
            }));
    return answer;
  }

  Reply ok(Request request) {
    Reply reply = call(request);
    assertThat(Replies.code(reply)).as(reply.getMessage()).isEqualTo(ErrorCode.OK);
    return reply;
  }

  VolumeRow createVolume(String name, int replicas) {
    Request create =
        Request.newBuilder()
            .setCreateVolume(CreateVolume.newBuilder().setName(name).setReplicas(replicas))
            .build();
    // On a busy machine, the heartbeats of the daemons may be late.
    Reply reply =
        Awaitility.await()
            .atMost(30, TimeUnit.SECONDS)
            .until(() -> call(create), said -> Replies.code(said) != ErrorCode.NOT_ENOUGH_REPLICAS);
    assertThat(Replies.code(reply)).as(reply.getMessage()).isEqualTo(ErrorCode.OK);
    return reply.getVolume().getVolume();
  }

  SetConfigMessage set(String volume) {
    return ok(Request.newBuilder().setGetVolume(GetVolume.newBuilder().setName(volume)).build())
        .getVolume()
        .getVolume()
        .getSets(0);
  }

  SessionReply openSession(String volume) {
    return ok(Request.newBuilder()
            .setOpenSession(
                OpenSession.newBuilder()
                    .setVersion(Build.current("test").text())
                    .setVolume(volume)
                    .setHost("h")
                    .setPid(7))
            .build())
        .getSession();
  }

  Reply renew(long session) {
    return call(
        Request.newBuilder()
            .setSession(session)
            .setRenewSession(RenewSession.getDefaultInstance())
            .build());
  }

  Request.Builder mutation(long session) {
    long sequence = sequences.incrementAndGet();
    return Request.newBuilder()
        .setSession(session)
        .setSequence(sequence)
        .setLowWater(Math.max(1, sequence - 100));
  }

  Request create(long session, long parent, String name, boolean open) {
    return mutation(session)
        .setCreateInode(
            CreateInode.newBuilder()
                .setParent(parent)
                .setName(ByteString.copyFromUtf8(name))
                .setType(FileType.REGULAR)
                .setMode(0644)
                .setOpen(open))
        .build();
  }

  @Override
  public void close() throws IOException {
    beating.set(false);
    heart.interrupt();
    server.close();
    assertThat(failure.get()).isNull();
  }
}
