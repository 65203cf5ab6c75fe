package io.lockstep.metadata.raft;

import io.lockstep.core.Agent;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.core.RetryPause;
import io.lockstep.metadata.store.Generations;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.OpenCheckpointReply;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.ratis.server.protocol.TermIndex;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Installs the checkpoint of another master, because the leader no longer has the log entries that
 * this master needs next (I8).
 *
 * <p>The checkpoint is copied, checked, and opened as a new generation beside the old one, which
 * serves until then. {@link #publish} then only replaces one pointer. If anything fails before, the
 * old generation goes on serving, and Ratis asks for another attempt, which begins after a pause.
 *
 * <p>Confined to its agent, which it blocks while it copies. Only {@link #publish} and {@link
 * #onApplied} are called on the thread of the state machine.
 */
final class CheckpointInstall implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CheckpointInstall.class);

  private static final long PAUSE_MIN_NS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final long PAUSE_MAX_NS = TimeUnit.SECONDS.toNanos(5);

  private final Generations live;
  private final Checkpoints checkpoints;
  private final PeerDirectory peers;
  private final Agent agent;
  private final InstallRules rules;
  private final InstallSteps steps;
  private final InstallProgress progress;
  private final RetryPause pause = new RetryPause(PAUSE_MIN_NS, PAUSE_MAX_NS);
  private final AtomicReference<RocksKvStore> prepared = new AtomicReference<>();

  /** After a failure, the entry that was missing. The log may still bring it. */
  private volatile long missingIndex = Long.MAX_VALUE;

  private volatile boolean closed;

  CheckpointInstall(
      Generations live,
      Checkpoints checkpoints,
      PeerDirectory peers,
      Agent agent,
      InstallRules rules,
      InstallSteps steps) {
    this.live = live;
    this.rules = rules;
    this.checkpoints = checkpoints;
    this.peers = peers;
    this.agent = agent;
    this.steps =
        step -> {
          if (closed) {
            throw new IOException("this master is stopping");
          }
          steps.at(step);
        };
    this.progress = new InstallProgress(agent.clock());
  }

  InstallProgress progress() {
    return progress;
  }

  /**
   * Starts an attempt to install the newest checkpoint of the master at {@code address}.
   *
   * @param firstAvailable the first entry that is still in the leader's log; 0 = all are
   * @return the last entry of the new state, once it is ready to be published; null if the leader
   *     has no checkpoint, and its log is complete
   */
  CompletableFuture<TermIndex> begin(String address, long firstAvailable) {
    CompletableFuture<TermIndex> result = new CompletableFuture<>();
    boolean accepted =
        agent.execute(() ->
            agent.schedule(
                pause.leftNs(agent.clock().nowNs()),
                () -> attempt(address, firstAvailable - 1, result)));
    if (!accepted) {
      result.completeExceptionally(new IOException("this master is stopping"));
    }
    return result;
  }

  private void attempt(String address, long minIndex, CompletableFuture<TermIndex> result) {
    if (!progress.onBegin(address)) {
      result.completeExceptionally(new IOException("the last install is not published yet"));
      return;
    }
    missingIndex = Long.MAX_VALUE;
    try {
      TermIndex ready = prepare(address, minIndex);
      if (ready == null) {
        progress.onServing();
      }
      pause.onDone();
      result.complete(ready);
    } catch (IOException | Outcome | RocksKvStore.StoreFailure e) {
      String reason = e instanceof IOException io ? IoReason.withFile(io) : e.getMessage();
      if (!reason.equals(progress.view().reason())) {
        LOG.warn("cannot install the state of the master at {}, will retry: {}", address, reason);
      }
      pause.onRefused(agent.clock().nowNs());
      progress.onFailed(reason);
      missingIndex = minIndex;
      result.completeExceptionally(e);
    }
  }

  private TermIndex prepare(String address, long minIndex) throws IOException, Outcome {
    Checkpoint newest = checkpoints.newest();
    // After an interrupted attempt, the checkpoint may be here already.
    if (newest == null || newest.getIndex() < minIndex) {
      if (!pull(address, minIndex)) {
        return null;
      }
      newest = checkpoints.newest();
    }
    Path directory;
    try {
      directory = checkpoints.stores().copy(newest);
    } catch (MasterDamage e) {
      checkpoints.health().onFailure(e);
      throw e;
    }
    try {
      steps.at(InstallSteps.Step.COPIED);
      discard(prepared.getAndSet(RocksKvStore.open(directory)));
      steps.at(InstallSteps.Step.PREPARED);
    } catch (IOException e) {
      discard(prepared.getAndSet(null));
      DurableFiles.deleteTree(directory);
      throw e;
    }
    return newest.termIndex();
  }

  /** Copies and checks the checkpoint. Returns false if there is none. */
  private boolean pull(String address, long minIndex) throws IOException, Outcome {
    if (address.isEmpty()) {
      throw new IOException("the address of the leader is not known");
    }
    rules.onTransfer(live);
    Path partial = checkpoints.partial();
    OpenCheckpointReply manifest =
        new CheckpointPull(partial, peers.peer(address), progress, steps).run(minIndex);
    if (manifest == null) {
      return false;
    }
    TermIndex named = TermIndex.valueOf(manifest.getTerm(), manifest.getIndex());
    steps.at(InstallSteps.Step.PULLED);
    checkpoints.place(partial, named);
    steps.at(InstallSteps.Step.PLACED);
    return true;
  }

  /**
   * Makes the prepared generation the current one. The former one closes with its last reader.
   * Called between two entries, on the only thread that writes.
   *
   * @param applied the last entry that was executed on the current generation
   */
  void publish(TermIndex applied) throws IOException {
    steps.at(InstallSteps.Step.SWITCHING);
    RocksKvStore next = prepared.getAndSet(null);
    if (next != null && LastEntry.of(next).getIndex() > applied.getIndex()) {
      rules.replace(live, next);
    } else {
      discard(next);
    }
    steps.at(InstallSteps.Step.PUBLISHED);
    progress.onServing();
  }

  /** An entry of the log was executed. */
  void onApplied(long index) {
    if (index >= missingIndex) {
      missingIndex = Long.MAX_VALUE;
      progress.onCaughtUp();
      agent.schedule(0, this::forgetPartial);
    }
  }

  /**
   * This master has taken a checkpoint itself, so it no longer needs what a former run has copied.
   */
  void onCheckpoint() {
    agent.schedule(0, this::forgetPartial);
  }

  long nowNs() {
    return agent.clock().nowNs();
  }

  private void forgetPartial() {
    try {
      DurableFiles.deleteTree(checkpoints.partial());
    } catch (IOException e) {
      LOG.warn("cannot delete a copy that is no longer needed: {}", IoReason.withFile(e));
    }
  }

  /** Ends an attempt at its next step. */
  @Override
  public void close() {
    closed = true;
    discard(prepared.getAndSet(null));
  }

  private static void discard(RocksKvStore store) {
    if (store != null) {
      store.deleteWhenClosed();
      store.close();
    }
  }
}
