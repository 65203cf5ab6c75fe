package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Times;
import io.lockstep.metadata.sets.ControllerTimes;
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
import io.lockstep.wire.message.ReadDirectory;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.RenewSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** A master in this JVM with fake daemons and a fake lockd around it. A subclass gives it time. */
abstract class MasterRig {
  /** Sessions outlive a test that never renews them. */
  static final Times TIMES = times(TimeUnit.HOURS.toNanos(1));

  /** For tests that wait for the end of a session. */
  static final Times SHORT_LIVES = times(TimeUnit.SECONDS.toNanos(3));

  static final ControllerTimes CONTROLLER_TIMES =
      new ControllerTimes(
          TimeUnit.MILLISECONDS.toNanos(1500),
          TimeUnit.MILLISECONDS.toNanos(500),
          TimeUnit.MILLISECONDS.toNanos(300),
          TimeUnit.SECONDS.toNanos(2),
          TimeUnit.MILLISECONDS.toNanos(300));

  static final long BEAT_NS = TimeUnit.MILLISECONDS.toNanos(200);

  final List<FakeDaemon> daemons = new ArrayList<>();
  final Map<String, FakeDaemon> byAddress = new ConcurrentHashMap<>();
  final PeerDirectory network = new Network();
  final FakeLockd lockd = new FakeLockd();
  final ConcurrentLinkedQueue<Push> pushes = new ConcurrentLinkedQueue<>();

  /** Set by the constructor of the subclass. */
  MetadataServer server;

  FakeLockd.Term term;

  private final AtomicLong sequences = new AtomicLong();

  MasterRig(int daemonCount) {
    for (int i = 1; i <= daemonCount; i++) {
      FakeDaemon daemon = new FakeDaemon(i, 100L * i);
      daemons.add(daemon);
      byAddress.put(daemon.address, daemon);
    }
    daemons.forEach(daemon -> daemon.knows(byAddress));
  }

  private static Times times(long lifeNs) {
    return new Times(
        TimeUnit.SECONDS.toNanos(4),
        TimeUnit.MILLISECONDS.toNanos(300),
        lifeNs,
        TimeUnit.SECONDS.toNanos(3),
        TimeUnit.SECONDS.toNanos(10));
  }

  /** Lets time pass until the condition holds. */
  abstract void until(String what, Callable<Boolean> condition);

  /** Lets time pass until the future is done. */
  abstract <T> T result(CompletableFuture<T> future);

  /** Starts the master, waits for its lead, and registers the daemons. */
  final void start() throws IOException {
    server.start();
    awaitService();
  }

  final void awaitService() {
    term = result(lockd.firstTerm);
    until("the master leads", server::isLeading);
    daemons.forEach(daemon -> ok(daemon.registration()));
  }

  /** Each daemon that is not away sends a heartbeat, and registers if the answer asks for that. */
  final void beat() {
    for (FakeDaemon daemon : daemons) {
      if (!daemon.isAway()) {
        send(daemon.heartbeat())
            .thenAccept(reply -> {
              if (reply.getDaemonHeartbeat().getRegister()) {
                send(daemon.registration());
              }
            });
      }
    }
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

  /** Sends as a client would and waits for the answer. */
  Reply call(Request request) {
    return result(send(request));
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

  VolumeRow createVolume(String name, int replicas) {
    CreateVolume.Builder create = CreateVolume.newBuilder().setName(name).setReplicas(replicas);
    return ok(Request.newBuilder().setCreateVolume(create).build()).getVolume().getVolume();
  }

  Reply ok(Request request) {
    Reply reply = call(request);
    assertThat(Replies.code(reply)).as(reply.getMessage()).isEqualTo(ErrorCode.OK);
    return reply;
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

  int entryCount(long directory) {
    ReadDirectoryReply page;
    int count = 0;
    long cursor = 0;
    do {
      page =
          ok(Request.newBuilder()
                  .setReadDirectory(
                      ReadDirectory.newBuilder()
                          .setInode(directory)
                          .setCursor(cursor)
                          .setEntriesMax(500))
                  .build())
              .getReadDirectory();
      count += page.getEntriesCount();
      cursor = count == 0 ? 0 : page.getEntries(page.getEntriesCount() - 1).getCursor();
    } while (!page.getEnd());
    return count;
  }
}
