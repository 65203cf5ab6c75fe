package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.lockstep.core.Await;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SystemClock;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.store.DamageNotes;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.Calls;
import io.lockstep.wire.LocalPeer;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.JoinMasters;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.LogStamp;
import io.lockstep.wire.message.RaftMessage;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetHealRate;
import io.lockstep.wire.message.StartLockd;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;

/** Real logs in one process, whose directories can go back. A master's name is its address. */
final class RealMasters implements AutoCloseable {
  final Map<String, String> stopped = new ConcurrentHashMap<>();
  private final Map<String, MasterRaft> running = new ConcurrentHashMap<>();
  private final Map<String, MasterDirectoryRepair> waiting = new ConcurrentHashMap<>();
  private final Path top;

  /** What the only storage daemon has heard; null = it is down. */
  volatile LogStamp heard;

  /** The master whose switch port delivers only small packets to it; empty = none. */
  volatile String narrow = "";

  /** Carries Ratis' requests. A request arrives when {@code delivery} is run, if ever. */
  interface Links {
    void carry(String from, String to, RaftMessage.Kind kind, Runnable delivery);
  }

  volatile Links links = (from, to, kind, delivery) -> delivery.run();

  /** Lets a test watch each master, and come between them. */
  interface Observer {
    default void onStarted(String name, MasterRaft master) throws IOException {}

    default void onExecuting(String name, LogEntry entry, long index) {}

    default Peer between(String from, String to, Peer link) {
      return link;
    }
  }

  private final long snapshotEntries;
  private final Observer observer;

  RealMasters(long snapshotEntries) throws IOException {
    this(snapshotEntries, new Observer() {});
  }

  RealMasters(long snapshotEntries, Observer observer) throws IOException {
    this.observer = observer;
    this.top = Files.createTempDirectory("masters");
    this.snapshotEntries = snapshotEntries;
  }

  void found(int level, String... others) throws IOException {
    start("m1");
    log(LogOperation.newBuilder().setRaiseLevel(RaiseLevel.newBuilder().setLevel(level)));
    for (String name : others) {
      start(name);
      join(name, false);
    }
    write(1);
    awaitEqual();
  }

  void join(String name, boolean leaves) {
    Request join =
        Request.newBuilder()
            .setJoinMasters(
                JoinMasters.newBuilder().setMaster(name).setAddress(name).setFresh(leaves))
            .build();
    Await.until(
        name + " joins",
        () -> Replies.isOk(Calls.async(peer(leader()), join, Await.DEADLINE_NS).get()));
  }

  Path path(String name) {
    return top.resolve(name);
  }

  MasterRaft get(String name) {
    return running.get(name);
  }

  void start(String... names) throws IOException {
    for (String name : names) {
      MasterRaft master =
          MasterRaft.open(
              MasterDirectory.open(path(name), 7, name),
              new RaftOptions(snapshotEntries, !name.equals("m1")),
              to -> observer.between(name, to, link(name, to)),
              SystemClock.INSTANCE,
              new Events(name));
      running.put(name, master);
      master.announce(name);
      master.start();
      observer.onStarted(name, master);
    }
  }

  void stop(String... names) throws IOException {
    for (String name : names) {
      running.remove(name).close();
    }
  }

  /** Expects this master to refuse its log, and lets it wait as its process would. */
  MasterDirectoryRepair refuses(String name) throws IOException {
    Throwable refusal = catchThrowable(() -> start(name));
    assertThat(refusal).isInstanceOf(MasterDamage.class);
    stop(name);
    new DamageNotes(path(name)).add((MasterDamage) refusal);
    // Nothing else uses the directory, so it needs no lock afterwards.
    try (MasterDirectory directory = MasterDirectory.open(path(name), 7, name)) {
      List<String> others = List.copyOf(directory.others().keySet());
      waiting.put(
          name, new MasterDirectoryRepair(directory, MasterDamage.Part.LOG, this::peer, others, 0));
    }
    return waiting.get(name);
  }

  /** Waits until a master that {@link #refuses} is mended, and starts it. */
  void mend(String name) throws IOException {
    Await.until(name + " is mended", () -> waiting.get(name).attempt(0).isEmpty());
    waiting.remove(name);
    stopped.remove(name);
    boolean isNew = MasterDirectory.glance(path(name)).joining();
    if (isNew) {
      join(name, true);
      MasterDirectory.onLeft(path(name));
    }
    start(name);
    if (isNew) {
      join(name, false);
      MasterDirectory.onJoined(path(name));
    }
  }

  void copy(String name) throws IOException {
    try (Stream<Path> files = Files.walk(path(name))) {
      for (Path file : files.toList()) {
        Files.copy(file, path(name + ".old").resolve(path(name).relativize(file)));
      }
    }
  }

  void goBack(String name) throws IOException {
    DurableFiles.deleteTree(path(name));
    Files.move(path(name + ".old"), path(name));
  }

  String leader() {
    AtomicReference<String> found = new AtomicReference<>();
    Await.until(
        "a master leads",
        () -> {
          running.keySet().stream().filter(name -> get(name).leads()).forEach(found::set);
          return found.get() != null;
        });
    return found.get();
  }

  /** Logs what each leader logs first. */
  void beginTerm() {
    log(LogOperation.newBuilder().setStartLockd(StartLockd.getDefaultInstance()));
  }

  /** Logs a number that {@link #read} returns. */
  void write(long number) {
    log(
        LogOperation.newBuilder()
            .setSetHealRate(SetHealRate.newBuilder().setBytesPerSecond(number)));
  }

  long read(String name) {
    try (KvStore.Snapshot state = get(name).snapshot()) {
      return new Catalogue(state).healBytesPerSecond();
    }
  }

  void awaitEqual() {
    Await.until(
        "all have caught up",
        () -> running.values().stream().map(MasterRaft::appliedIndex).distinct().count() == 1);
  }

  void log(LogOperation.Builder operation) {
    LogEntry entry =
        LogEntry.newBuilder()
            .setVersion(get(leader()).level())
            .addOperations(operation.setWallTimeNs(SystemClock.INSTANCE.wallTimeNs()))
            .build();
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    get(leader())
        .propose(
            entry,
            new ReplicatedLog.Handler() {
              @Override
              public void onExecuted(List<Reply> replies) {
                done.complete(true);
              }

              @Override
              public void onFailed(ErrorCode code, String message) {
                done.complete(false);
              }
            });
    if (!Await.join(done)) {
      log(operation);
    }
  }

  private Peer link(String from, String to) {
    return (request, payload, timeoutNs, onReply) ->
        links.carry(
            from,
            to,
            request.getRaftMessage().getKind(),
            () -> port(from, to).call(request, payload, timeoutNs, onReply));
  }

  private Peer port(String from, String to) {
    return (request, payload, timeoutNs, onReply) -> {
      if (passes(to, request.getSerializedSize(), payload)) {
        peer(to)
            .call(
                request,
                payload,
                timeoutNs,
                (reply, bytes) -> {
                  if (passes(from, reply.getSerializedSize(), bytes)) {
                    onReply.onReply(reply, bytes);
                  }
                });
      }
    };
  }

  private boolean passes(String to, int headBytes, Payload payload) {
    boolean lost = to.equals(narrow) && headBytes + payload.sizeBytes() > 1500;
    if (lost) {
      payload.release();
    }
    return !lost;
  }

  Peer peer(String address) {
    return (request, payload, timeoutNs, onReply) -> {
      MasterRaft called = running.get(address);
      MasterDirectoryRepair mending = waiting.get(address);
      if (request.hasCallBack() && heard != null) {
        onReply.onReply(Reply.newBuilder().setHeardStamp(heard).build(), payload);
      } else if (mending != null) {
        new LocalPeer(mending).call(request, payload, timeoutNs, onReply);
      } else if (called == null || stopped.containsKey(address)) {
        payload.release();
        onReply.onReply(Replies.failure(ErrorCode.DISCONNECTED, "down"), Payload.EMPTY);
      } else {
        new LocalPeer(called.masters()).call(request, payload, timeoutNs, onReply);
      }
    };
  }

  @Override
  public void close() throws IOException {
    stop(running.keySet().toArray(String[]::new));
    DurableFiles.deleteTree(top);
  }

  private final class Events implements QuietEvents {
    private final MasterState operations = new MasterState(new Namespace());
    private final String name;

    Events(String name) {
      this.name = name;
    }

    @Override
    public List<Reply> apply(KvTransaction state, LogEntry entry, long index) {
      observer.onExecuting(name, entry, index);
      return operations.apply(state, entry, index);
    }

    @Override
    public void onFailure(String what, Throwable failure) {
      stopped.putIfAbsent(name, String.valueOf(failure.getMessage()));
    }
  }
}
