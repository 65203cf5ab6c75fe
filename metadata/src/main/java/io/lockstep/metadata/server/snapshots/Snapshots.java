package io.lockstep.metadata.server.snapshots;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.catalogue.MirrorRounds;
import io.lockstep.metadata.catalogue.SnapshotOperations;
import io.lockstep.metadata.catalogue.UndoSnapshots;
import io.lockstep.metadata.catalogue.VolumeMirroring;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sessions.DelegationRecalls;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.CutSnapshot;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.MirrorCut;
import io.lockstep.wire.message.PruneSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RetireSnapshot;
import io.lockstep.wire.message.SnapshotReady;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.SnapshotRecord.State;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates and deletes snapshots (P16), one at a time:
 *
 * <pre>
 * mounts give back their delegations -> lockd takes back all exclusive leases of the volume
 *   -> log CutSnapshot: this entry is the snapshot
 *   -> lockd grants again -> members make durable what they have -> log SnapshotReady
 * </pre>
 *
 * <p>If a mount does not give back a lease within a second, all go on for two seconds before the
 * next try. A snapshot that is not ready when the master changes is deleted.
 *
 * <p>Confined to the master agent.
 */
public final class Snapshots {
  private static final Logger LOG = LoggerFactory.getLogger(Snapshots.class);

  /** How long writers wait at most. */
  private static final long FREEZE_NS = TimeUnit.SECONDS.toNanos(1);

  private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(2);
  private static final long CREATE_NS = TimeUnit.SECONDS.toNanos(30);
  private static final long SYNC_NS = TimeUnit.SECONDS.toNanos(20);
  private static final int WAITING_MAX = 64;
  private static final int ROWS_PER_ENTRY = 1000;

  /** A snapshot that is being deleted. */
  private record Retired(long volume, long snapshot) {}

  private final MasterContext ports;
  private final ReplicaSets board;
  private final DelegationRecalls delegations;
  private final DirtySync sync;
  private final Lockd lockd;
  private final LongSupplier lockdTerm;
  private final Runnable newTerm;
  private final ArrayDeque<Creation> waiting = new ArrayDeque<>();
  private final ArrayDeque<Retired> retired = new ArrayDeque<>();

  /** Volumes that may have a snapshot of which this master does not know that it was cut. */
  private final Set<Long> unsure = new TreeSet<>();

  private boolean clearing;
  private boolean expiring;
  private Creation current;
  private boolean pruning;

  /**
   * @param newTerm begins another term of lockd
   */
  public Snapshots(
      MasterContext ports,
      ReplicaSets board,
      DelegationRecalls delegations,
      DirtySync sync,
      Lockd lockd,
      LongSupplier lockdTerm,
      Runnable newTerm) {
    this.ports = ports;
    this.board = board;
    this.delegations = delegations;
    this.sync = sync;
    this.lockd = lockd;
    this.lockdTerm = lockdTerm;
    this.newTerm = newTerm;
  }

  /** Deletes what a former leader did not finish. */
  public void resume(List<VolumeRecord> volumes) {
    for (VolumeRecord volume : volumes) {
      for (SnapshotRecord each : snapshots(volume.getVolume()).getSnapshotsList()) {
        if (each.getState() == State.CUT) {
          RareBranch.SNAPSHOT_LEFT_BY_FORMER_LEADER.reach();
          retire(volume.getVolume(), each.getSnapshot(), _ -> {});
        } else if (each.getState() == State.DELETING) {
          retired.add(new Retired(volume.getVolume(), each.getSnapshot()));
        }
      }
    }
  }

  public VolumeSnapshotsRecord snapshots(long volume) {
    VolumeSnapshotsRecord all = ports.catalogue(catalogue -> catalogue.snapshots(volume));
    return all == null ? VolumeSnapshotsRecord.getDefaultInstance() : all;
  }

  private VolumeRecord volume(String name) {
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(name));
    return volume == null || volume.getState() != VolumeRecord.State.LIVE ? null : volume;
  }

  private static Reply noVolume(String name) {
    return Replies.failure(ErrorCode.NOT_FOUND, "there is no volume named '" + name + "'");
  }

  /** Called about every half second. */
  public void tick() {
    if (!pruning && !retired.isEmpty()) {
      pruning = true;
      prune(retired.remove());
    }
    if (!clearing && current == null) {
      unsure.forEach(this::retireUnknown);
    }
  }

  /** Deletes a snapshot that was cut after its creation had been given up. */
  private void retireUnknown(long volume) {
    for (SnapshotRecord each : snapshots(volume).getSnapshotsList()) {
      if (each.getState() == State.CUT) {
        clearing = true;
        // After a failure, the next tick finds it again.
        retireOnce(volume, each.getSnapshot(), _ -> clearing = false);
      }
    }
  }

  // ---- delete

  /** Deletes a snapshot that undoes a revert, if one is old or too many. */
  public void expire(long volume, VolumeSnapshotsRecord all) {
    if (!expiring) {
      UndoSnapshots.expired(all, ports.wallTimeNs())
          .ifPresent(old -> {
            expiring = true;
            retireOnce(volume, old.getSnapshot(), _ -> expiring = false);
          });
    }
  }

  public void delete(DeleteSnapshot request, Consumer<Reply> then) {
    VolumeRecord volume = volume(request.getVolume());
    if (volume == null) {
      then.accept(noVolume(request.getVolume()));
      return;
    }
    SnapshotRecord found =
        SnapshotOperations.named(snapshots(volume.getVolume()), request.getName());
    if (found == null) {
      then.accept(
          Replies.failure(
              ErrorCode.NOT_FOUND, "there is no snapshot named '" + request.getName() + "'"));
    } else if (found.getState() == State.CUT) {
      then.accept(Replies.failure(ErrorCode.BUSY, "the snapshot is still being made"));
    } else {
      Reply checked =
          ports.read(state -> new VolumeMirroring(state, volume.getVolume()).checkDelete(found));
      if (request.getForce() || checked == null || Replies.isOk(checked)) {
        retire(volume.getVolume(), found.getSnapshot(), then);
      } else {
        then.accept(checked);
      }
    }
  }

  /** The log has begun to delete this snapshot without being asked. May be called again. */
  void onRetired(long volume, long snapshot) {
    if (!pruning && !retired.contains(new Retired(volume, snapshot))) {
      retired.add(new Retired(volume, snapshot));
    }
  }

  /** Tries until the log has it, or a revert or clone needs the snapshot. */
  void retire(long volume, long snapshot, Consumer<Reply> then) {
    retireOnce(
        volume,
        snapshot,
        reply -> {
          if (!Replies.isOk(reply) && Replies.code(reply) != ErrorCode.RESOURCE_BUSY) {
            ports.after(PAUSE_NS, () -> retire(volume, snapshot, _ -> {}));
          }
          then.accept(reply);
        });
  }

  private void retireOnce(long volume, long snapshot, Consumer<Reply> then) {
    ports.log(
        LogOperation.newBuilder()
            .setRetireSnapshot(RetireSnapshot.newBuilder().setVolume(volume).setSnapshot(snapshot)),
        reply -> {
          if (Replies.isOk(reply)) {
            retired.add(new Retired(volume, snapshot));
          }
          then.accept(reply);
        });
  }

  private void prune(Retired next) {
    ports.log(
        LogOperation.newBuilder()
            .setPruneSnapshot(
                PruneSnapshot.newBuilder()
                    .setVolume(next.volume())
                    .setSnapshot(next.snapshot())
                    .setRowsMax(ROWS_PER_ENTRY)),
        reply -> {
          if (Replies.code(reply) == ErrorCode.BUSY) {
            prune(next);
            return;
          }
          if (!Replies.isOk(reply)) {
            retired.add(next);
          }
          pruning = false;
        });
  }

  // ---- create

  /**
   * @param everySeconds of the schedule that wants the snapshot; 0 = a user does
   */
  public void create(CreateSnapshot request, long everySeconds, Consumer<Reply> then) {
    VolumeRecord volume = volume(request.getVolume());
    if (volume == null) {
      then.accept(noVolume(request.getVolume()));
      return;
    }
    create(new Creation(volume, request, everySeconds, null), then);
  }

  /** The same for mirroring (P51). */
  void create(VolumeRecord volume, CreateSnapshot request, MirrorCut mirror, Consumer<Reply> then) {
    create(new Creation(volume, request, 0, mirror), then);
  }

  private void create(Creation creation, Consumer<Reply> then) {
    Creation same = underWay(creation.request.getRequestId());
    Reply known = same == null ? known(creation.volume, creation.request, creation.mirror) : null;
    if (same != null) {
      same.callers.add(then);
    } else if (known != null) {
      then.accept(known);
    } else if (current != null && waiting.size() >= WAITING_MAX) {
      then.accept(Replies.failure(ErrorCode.BUSY, "too many snapshots are being made"));
    } else {
      creation.callers.add(then);
      waiting.add(creation);
      next();
    }
  }

  /** A repeated request waits for the first one. */
  private Creation underWay(long requestId) {
    if (requestId != 0 && current != null && current.request.getRequestId() == requestId) {
      return current;
    }
    return waiting.stream()
        .filter(each -> requestId != 0 && each.request.getRequestId() == requestId)
        .findFirst()
        .orElse(null);
  }

  /** The answer to a request that needs no new snapshot, or null. */
  private Reply known(VolumeRecord volume, CreateSnapshot request, @Nullable MirrorCut mirror) {
    VolumeSnapshotsRecord all = snapshots(volume.getVolume());
    for (SnapshotRecord each : all.getSnapshotsList()) {
      if (request.getRequestId() != 0 && each.getRequestId() == request.getRequestId()) {
        return each.getState() == State.READY ? SnapshotOperations.reply(each) : notMade();
      }
    }
    String bad = SnapshotOperations.badNewName(request.getName());
    if (bad != null) {
      return Replies.failure(ErrorCode.INVALID_ARGUMENT, bad);
    }
    boolean undoes = !request.getBeforeRevertTo().isEmpty();
    Reply refusal = SnapshotOperations.refusal(all, request.getName(), undoes);
    if (refusal != null) {
      return refusal;
    }
    // Before the writers are paused. The log checks it again.
    Reply allowed =
        ports.read(state ->
            MirrorRounds.checkCut(
                new VolumeMirroring(state, volume.getVolume()), mirror, ports.wallTimeNs()));
    if (allowed != null && !Replies.isOk(allowed)) {
      return allowed;
    }
    for (long set : volume.getSetsList()) {
      SetConfig config = board.config(set);
      if (config == null || !config.open()) {
        return Replies.failure(
            ErrorCode.NOT_ENOUGH_REPLICAS, "replica set " + set + " is closed: see heal status");
      }
    }
    return null;
  }

  private static Reply notMade() {
    return Replies.failure(
        ErrorCode.CLOSING,
        "the snapshot was not made, because the master or the replicas failed: repeat the command");
  }

  private void next() {
    if (current == null && !waiting.isEmpty()) {
      current = waiting.remove();
      current.start();
    }
  }

  /** One snapshot that is being made. Confined to the master agent. */
  private final class Creation {
    /** As it was at the last freeze. */
    private VolumeRecord volume;

    private final CreateSnapshot request;
    private final long everySeconds;
    private final @Nullable MirrorCut mirror;
    private final List<Consumer<Reply>> callers = new ArrayList<>();
    private long deadlineNs;

    Creation(
        VolumeRecord volume,
        CreateSnapshot request,
        long everySeconds,
        @Nullable MirrorCut mirror) {
      this.mirror = mirror;
      this.volume = volume;
      this.request = request;
      this.everySeconds = everySeconds;
    }

    void start() {
      deadlineNs = ports.nowNs() + CREATE_NS;
      // Another snapshot may have been made while this one waited.
      Reply known = known(volume, request, mirror);
      if (known != null) {
        end(known);
      } else {
        freeze();
      }
    }

    /**
     * Delegations come first, because a mount needs the leases of its new files to give one back.
     */
    private void freeze() {
      delegations.suspend(
          volume.getVolume(), FREEZE_NS, code -> ports.enter(() -> onSuspended(code)));
    }

    private void onSuspended(ErrorCode code) {
      if (!code.isOk()) {
        RareBranch.SNAPSHOT_WAITS_FOR_DELEGATION.reach();
        tryAgain(code, "a mount did not give back its directories in time");
        return;
      }
      VolumeRecord now = ports.catalogue(catalogue -> catalogue.volume(volume.getVolume()));
      volume = now == null ? volume : now;
      long term = lockdTerm.getAsLong();
      lockd.freeze(
          volume.getSetsList(), FREEZE_NS, frozen -> ports.enter(() -> onFrozen(term, frozen)));
    }

    private void onFrozen(long term, Lockd.Frozen frozen) {
      if (frozen.code().isOk()) {
        cut(term);
      } else {
        RareBranch.SNAPSHOT_WAITS_FOR_WRITER.reach();
        tryAgain(frozen.code(), describe(frozen));
      }
    }

    private String describe(Lockd.Frozen frozen) {
      String mounts =
          frozen.holders().stream()
              .map(session -> ports.catalogue(catalogue -> catalogue.session(session)))
              .filter(Objects::nonNull)
              .map(session -> session.getHost() + ":" + session.getMountPoint())
              .collect(Collectors.joining(", "));
      return mounts.isEmpty()
          ? "lockd is not ready: " + frozen.code()
          : mounts + " did not give back its files in time";
    }

    private void tryAgain(ErrorCode code, String why) {
      delegations.resume();
      if (ports.nowNs() + PAUSE_NS - deadlineNs < 0) {
        ports.after(PAUSE_NS, this::freeze);
      } else {
        end(Replies.failure(code, "no snapshot was made: " + why));
      }
    }

    /**
     * From here on, lockd may grant only after the entry was executed, or certainly never will be.
     */
    private void cut(long term) {
      CutSnapshot.Builder cut =
          CutSnapshot.newBuilder()
              .setVolume(volume.getVolume())
              .setName(request.getName())
              .setLockdTerm(term)
              .setAddedSets(volume.getSetsCount() - 1)
              .setEverySeconds(everySeconds)
              .setBeforeRevertTo(request.getBeforeRevertTo())
              .setRequestId(request.getRequestId());
      if (mirror != null) {
        cut.setMirror(mirror);
      }
      ports.log(ports.operationAfter(lockd.newestToken()).setCutSnapshot(cut), this::onCut);
    }

    private void onCut(Reply reply) {
      delegations.resume();
      ErrorCode code = Replies.code(reply);
      if (code == ErrorCode.NOT_LEADER || code == ErrorCode.CLOSING) {
        // The entry may still come. It is refused when another term has begun before it.
        newTerm.run();
        unsure.add(volume.getVolume());
        end(notMade());
      } else if (code == ErrorCode.CONFLICT || code == ErrorCode.BUSY) {
        RareBranch.SNAPSHOT_CUT_REFUSED.reach();
        lockd.thaw(volume.getSetsList(), 0);
        tryAgain(code, reply.getMessage());
      } else if (code.isOk()) {
        long snapshot = reply.getSnapshot().getId();
        lockd.thaw(volume.getSetsList(), snapshot);
        LOG.info("volume {}: snapshot '{}' is cut", volume.getName(), request.getName());
        sync.sync(volume.getSetsList(), ports.nowNs() + SYNC_NS, done -> onSynced(snapshot, done));
      } else {
        lockd.thaw(volume.getSetsList(), 0);
        end(reply);
      }
    }

    private void onSynced(long snapshot, ErrorCode code) {
      if (!code.isOk()) {
        RareBranch.SNAPSHOT_NOT_SYNCED.reach();
        giveUp(snapshot, code);
        return;
      }
      SnapshotReady ready =
          SnapshotReady.newBuilder().setVolume(volume.getVolume()).setSnapshot(snapshot).build();
      ports.log(
          LogOperation.newBuilder().setSnapshotReady(ready),
          reply -> {
            if (Replies.isOk(reply)) {
              end(reply);
            } else {
              giveUp(snapshot, Replies.code(reply));
            }
          });
    }

    private void giveUp(long snapshot, ErrorCode code) {
      LOG.warn("volume {}: no snapshot '{}': {}", volume.getName(), request.getName(), code);
      retire(volume.getVolume(), snapshot, _ -> {});
      end(notMade());
    }

    private void end(Reply reply) {
      current = null;
      callers.forEach(caller -> caller.accept(reply));
      next();
    }
  }
}
