package io.lockstep.simulation.cluster;

import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.LeaderLease;
import io.lockstep.metadata.raft.RaftEvents;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.Reply;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A model of the replicated log and its store, for one run of a master. Entries become durable in
 * order, and each is executed once, when a majority of the masters has it ({@link ModelRaft}). A
 * new run executes all of them again. At a crash, a random number of the entries under way still
 * reach the log. Confined to the thread of the simulation.
 */
final class ModelLog implements ReplicatedLog {
  /** A master that has no others. */
  static final ModelRaft.Others ALONE =
      new ModelRaft.Others() {
        @Override
        public List<String> names() {
          return List.of();
        }

        @Override
        public void send(String to, Consumer<ModelRaft> message) {
          throw Check.unreachable("there is no master %s", to);
        }
      };

  /** An entry that is not durable yet. Immutable. */
  private record Proposed(RaftDisk.Entry entry, Handler handler) {}

  private final SimHost host;
  private final Random random;
  private final long cluster;
  private final RaftDisk disk;
  private final RaftEvents events;
  private final String address;
  private final ModelRaft.Others others;
  private final ModelRaft raft;
  private final ModelGuard guard;
  private final MemoryKvStore store = new MemoryKvStore();
  private final Pins pins = new Pins();
  private final Deque<Proposed> underWay = new ArrayDeque<>();

  /** The proposers of durable entries by index. */
  private final Map<Long, Handler> handlers = new HashMap<>();

  private long applied;
  private long appliedIndex;
  private @Nullable PeerDirectory daemons;
  private boolean begun;
  private boolean closed;
  private long lastNs;

  /**
   * @param address of this master; the others know it by this name
   */
  ModelLog(
      SimHost host,
      Random random,
      long cluster,
      RaftDisk disk,
      RaftEvents events,
      String address,
      ModelRaft.Others others) {
    this.host = host;
    this.random = random;
    this.cluster = cluster;
    this.disk = disk;
    this.events = events;
    this.address = address;
    this.others = others;
    this.guard = new ModelGuard(this, this::store, disk, events);
    this.raft = new ModelRaft(host, random, address, disk, others, new Committed());
    host.onCrash(this::onCrash);
  }

  private void onCrash() {
    int kept = underWay.isEmpty() ? 0 : random.nextInt(underWay.size() + 1);
    for (int i = 0; i < kept; i++) {
      disk.add(underWay.poll().entry);
    }
    closed = true;
  }

  @Override
  public long cluster() {
    return cluster;
  }

  @Override
  public void start() {
    begun = true;
    if (daemons == null) {
      raft.start();
    } else {
      raft.recover();
      guard.start(host, daemons, raft);
    }
  }

  /** Turns the {@link ModelGuard} on. Call before the start. */
  void askAtStart(PeerDirectory peers) {
    daemons = peers;
  }

  /** The consensus with the other masters. */
  ModelRaft raft() {
    return raft;
  }

  /** The readers of the state in this run. */
  Pins pins() {
    return pins;
  }

  /** The state, also after the end of the run. */
  KvStore store() {
    return store;
  }

  @Override
  public boolean leads() {
    return raft.leads();
  }

  @Override
  public long leaderSilenceNs() {
    return raft.leaderSilenceNs();
  }

  @Override
  public boolean hasLease() {
    return raft.hasLease();
  }

  @Override
  public LeaderLease.Proof proofOfLead(long atNs) {
    return raft.proofOfLead(atNs);
  }

  @Override
  public String leaderAddress() {
    return raft.leader();
  }

  @Override
  public List<String> masterAddresses() {
    if (others.names().isEmpty()) {
      return List.of();
    }
    List<String> all = new ArrayList<>(others.names());
    all.add(address);
    return all;
  }

  /** Executes what the masters agree on, and answers the proposers. */
  private final class Committed implements ModelRaft.Listener {
    @Override
    public void onCommitted(long index) {
      while (applied < index) {
        applied++;
        appliedIndex = disk.indexAt(applied);
        byte[] bytes = disk.entry(applied).bytes();
        if (disk.restores.containsKey(applied)) {
          try (KvStore.Batch batch = store.begin()) {
            disk.restores.get(applied).apply(batch, new Namespace());
            batch.commit();
          }
        } else if (bytes.length > 0) {
          List<Reply> replies = execute(parse(bytes));
          Handler handler = handlers.remove(applied);
          if (handler != null) {
            handler.onExecuted(replies);
          }
        }
      }
    }

    @Override
    public ModelGuard guard() {
      return guard;
    }

    @Override
    public void onLeading() {
      events.onLeading();
    }

    /** What was proposed here may still be executed, by the next leader. */
    @Override
    public void onFollowing() {
      events.onFollowing();
      List<Handler> failed = new ArrayList<>(handlers.values());
      handlers.clear();
      while (!underWay.isEmpty()) {
        Proposed proposed = underWay.poll();
        disk.add(proposed.entry);
        failed.add(proposed.handler);
      }
      failed.forEach(each -> each.onFailed(ErrorCode.DISCONNECTED, "this master lost the lead"));
    }
  }

  private List<Reply> execute(LogEntry entry) {
    List<Reply> replies;
    try (KvStore.Batch batch = store.begin()) {
      replies = events.apply(batch, entry, appliedIndex);
      batch.commit();
    }
    events.onApplied(entry, replies, appliedIndex);
    return replies;
  }

  private static LogEntry parse(byte[] bytes) {
    try {
      return LogEntry.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw Check.unreachable("an entry that we encoded does not decode: %s", e);
    }
  }

  @Override
  public KvStore.Snapshot snapshot() {
    return !begun || closed ? null : pins.pin(store.snapshot());
  }

  @Override
  public long appliedIndex() {
    return appliedIndex;
  }

  @Override
  public void propose(LogEntry entry, Handler handler) {
    if (closed) {
      handler.onFailed(ErrorCode.CLOSING, "the log is closed");
      return;
    }
    if (!raft.leads()) {
      handler.onFailed(ErrorCode.NOT_LEADER, "this master does not lead");
      return;
    }
    underWay.add(new Proposed(new RaftDisk.Entry(raft.term(), entry.toByteArray()), handler));
    long nowNs = host.nowNs();
    lastNs = Math.max(lastNs + 1, nowNs + RaftDisk.syncNs(random));
    host.after(lastNs - nowNs, "log", this::land);
  }

  private void land() {
    if (closed || underWay.isEmpty()) {
      return;
    }
    Proposed first = underWay.poll();
    handlers.put(disk.last() + 1, first.handler);
    raft.add(first.entry.bytes());
  }

  @Override
  public void close() {
    List<Handler> left = new ArrayList<>(handlers.values());
    underWay.forEach(each -> left.add(each.handler));
    onCrash();
    underWay.clear();
    handlers.clear();
    left.forEach(each -> each.onFailed(ErrorCode.CLOSING, "the log is closed"));
  }
}
