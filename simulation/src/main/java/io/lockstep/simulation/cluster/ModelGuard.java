package io.lockstep.simulation.cluster;

import io.lockstep.metadata.catalogue.Lineage;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.raft.OldLog;
import io.lockstep.metadata.raft.RaftEvents;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.metadata.raft.Witnesses;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.LogPosition;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Does for {@link ModelRaft} what {@code LogGuard} does for Ratis, by the verdicts of production
 * (P30). It lets everything pass unless {@link #start} was called. Confined to the thread of the
 * simulation.
 */
final class ModelGuard implements ModelRaft.Guard {
  private static final Path DATA = Path.of("/nowhere");

  private enum State {
    /** This seed has no guards. */
    OFF,
    /** The master waits for the answers of the daemons. */
    ASKING,
    /** The master takes part in Raft. */
    ON
  }

  private final ReplicatedLog log;
  private final Supplier<KvStore> store;
  private final RaftDisk disk;
  private final RaftEvents events;
  private final Witnesses witnesses;
  private State state = State.OFF;

  ModelGuard(ReplicatedLog log, Supplier<KvStore> store, RaftDisk disk, RaftEvents events) {
    this.log = log;
    this.store = store;
    this.disk = disk;
    this.events = events;
    this.witnesses = events.witnesses();
  }

  @Override
  public boolean isOff() {
    return state == State.OFF;
  }

  /** Asks the daemons, and then starts Raft. */
  void start(SimHost host, PeerDirectory peers, ModelRaft raft) {
    state = State.ASKING;
    try (KvStore.Snapshot opened = store.get().snapshot()) {
      CompletableFuture<Void> _ =
          witnesses
              .ask(opened, peers)
              .thenRun(() -> host.after(0, "witnesses", () -> onAsked(raft)));
    }
    host.after(Witnesses.WAIT_NS, "witnesses", () -> onAsked(raft));
  }

  private void onAsked(ModelRaft raft) {
    if (state != State.ASKING) {
      return;
    }
    state = State.ON;
    if (disk.isMarkedOld || (log.masterAddresses().isEmpty() && !mayStand())) {
      events.onFailure(OldLog.STOPS, OldLog.behind(DATA));
    } else {
      raft.start();
    }
  }

  @Override
  public LogPosition position() {
    if (isOff()) {
      return LogPosition.getDefaultInstance();
    }
    try (KvStore.Snapshot now = store.get().snapshot()) {
      return Lineage.position(now, log.appliedIndex()).toBuilder()
          .setLast(disk.indexAt(disk.last()))
          .build();
    }
  }

  @Override
  public boolean mayStand() {
    return isOff() || (state == State.ON && !witnesses.isOld(position()));
  }

  @Override
  public boolean mayVoteFor(LogPosition candidate) {
    return judge(candidate) == Witnesses.Verdict.ACCEPT;
  }

  @Override
  public boolean mayFollow(String leader, LogPosition its) {
    Witnesses.Verdict verdict = judge(its);
    if (verdict == Witnesses.Verdict.FORKED || verdict == Witnesses.Verdict.REPLACED) {
      onFork(leader);
    }
    return verdict == Witnesses.Verdict.ACCEPT;
  }

  @Override
  public void onFork(String sender) {
    if (List.of("", sender).contains(log.leaderAddress())) {
      events.onFailure(OldLog.STOPS, OldLog.forked(DATA, sender));
    }
  }

  private Witnesses.Verdict judge(LogPosition sender) {
    return switch (state) {
      case OFF -> Witnesses.Verdict.ACCEPT;
      case ASKING -> Witnesses.Verdict.REFUSE;
      case ON -> witnesses.judge(position(), sender);
    };
  }
}
