package io.lockstep.storage.registry;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the records of a daemon's replicas and decides every change of their states.
 *
 * <p>Each change gives the record a new epoch. A caller that acts on an earlier observation first
 * checks that the record, or its absence, is still the observed one (I6). The caller makes each
 * returned record durable before it takes the next step.
 *
 * <p>Confined to the control agent.
 */
public class ReplicaRegistry {
  /** After this many equal failures in a row, the next creation has to wait (I7). */
  static final int SAME_FAILURES_MAX = 3;

  private static final long BACKOFF_MIN_NS = 1_000_000_000L;
  private static final long BACKOFF_MAX_NS = 60_000_000_000L;

  /** What the caller of {@link #onEnsure} must do. */
  public sealed interface Ensure {
    /** Use the replica, which exists. */
    record Reuse(ReplicaRecord record) implements Ensure {}

    /** Wait for a creation that is under way. */
    record Join(ReplicaRecord record) implements Ensure {}

    /** Create the replica. This record is RESERVED. */
    record Create(ReplicaRecord record) implements Ensure {}

    record Refuse(ErrorCode code, String reason) implements Ensure {}
  }

  private record Failures(String reason, int count, long notBeforeNs) {
    @Override
    public String toString() {
      return (count == 1 ? "once: " : count + " times in the same way: ") + reason;
    }
  }

  private final Map<Long, ReplicaRecord> records = new TreeMap<>();

  /** The epoch of the change that removed a record, so that its absence can be compared too. */
  private final Map<Long, Long> removedAt = new HashMap<>();

  private final Map<Long, Failures> failures = new HashMap<>();
  private long lastEpoch;

  public ReplicaRegistry() {}

  /** Loads the records that were durable when the daemon started. */
  public void onOpened(Collection<ReplicaRecord> stored) {
    Check.that(records.isEmpty(), "the registry is open already: %s", records);
    for (ReplicaRecord record : stored) {
      records.put(record.set(), record);
      lastEpoch = Math.max(lastEpoch, record.epoch());
    }
  }

  /**
   * Takes the stored records in place of those in memory that differ: the disk is the truth (I7).
   * Returns the sets whose record has changed.
   *
   * @param busy sets that are being created or deleted now; their records are left alone
   */
  public List<Long> onReread(Collection<ReplicaRecord> stored, Set<Long> busy) {
    Map<Long, ReplicaRecord> found = new HashMap<>();
    for (ReplicaRecord record : stored) {
      // Any other record is what a failed creation has left.
      if (record.state() == ReplicaState.LIVE || record.state() == ReplicaState.DELETING) {
        found.put(record.set(), record);
      }
    }
    Set<Long> wrong = new TreeSet<>(records.keySet());
    wrong.addAll(found.keySet());
    wrong.removeIf(set -> busy.contains(set) || Objects.equals(records.get(set), found.get(set)));
    for (long set : wrong) {
      ReplicaRecord record = found.get(set);
      if (record == null) {
        remove(set);
      } else {
        records.put(set, record);
        lastEpoch = Math.max(lastEpoch, record.epoch());
      }
    }
    return List.copyOf(wrong);
  }

  public @Nullable ReplicaRecord record(long set) {
    return records.get(set);
  }

  public List<ReplicaRecord> records() {
    return List.copyOf(records.values());
  }

  /** The epoch of the last change. Each listing carries it. */
  public long lastEpoch() {
    return lastEpoch;
  }

  /** Returns what must be done to get the replica. The caller repeats the call until it is LIVE. */
  public Ensure onEnsure(long set, long volume, long nowNs) {
    ReplicaRecord record = records.get(set);
    if (record != null) {
      return switch (record.state()) {
        case LIVE -> new Ensure.Reuse(record);
        case RESERVED, CREATING -> new Ensure.Join(record);
        case DELETING -> new Ensure.Refuse(ErrorCode.BUSY, "the replica is being deleted");
      };
    }
    Failures failed = failures.get(set);
    if (failed != null && failed.count() >= SAME_FAILURES_MAX && nowNs - failed.notBeforeNs() < 0) {
      return new Ensure.Refuse(
          ErrorCode.BUSY, "creating it failed " + failed + "; the next try comes later");
    }
    return new Ensure.Create(put(new ReplicaRecord(set, volume, ReplicaState.RESERVED, 0, false)));
  }

  /** The directory is about to be created. */
  public ReplicaRecord onCreating(long set) {
    return become(set, ReplicaState.CREATING);
  }

  /** The directory is complete and durable. */
  public ReplicaRecord onCreated(long set) {
    failures.remove(set);
    return become(set, ReplicaState.LIVE);
  }

  /** The creation failed. What it left on the disk was removed or is in quarantine. */
  public void onCreateFailed(long set, String reason, long nowNs) {
    Failures before = failures.get(set);
    int count = before != null && before.reason().equals(reason) ? before.count() + 1 : 1;
    int doublings = Math.clamp(count - SAME_FAILURES_MAX, 0, 10);
    long backoffNs = Math.min(BACKOFF_MAX_NS, BACKOFF_MIN_NS << doublings);
    failures.put(set, new Failures(reason, count, nowNs + backoffNs));
    remove(set);
  }

  /** Returns null if there is no replica, or it is being created or deleted. */
  public @Nullable ReplicaRecord onDelete(long set) {
    ReplicaRecord record = records.get(set);
    return record == null || !record.state().isSettled()
        ? null
        : become(set, ReplicaState.DELETING);
  }

  /** The directory was deleted. */
  public void onDeleted(long set) {
    remove(set);
  }

  /** The replica is in step: from now on, marks name all that it misses. Null if this is known. */
  public @Nullable ReplicaRecord onWhole(long set) {
    return setWhole(set, true);
  }

  /** The replica is now a member that was never in step. Null if that changes nothing. */
  public @Nullable ReplicaRecord onRenumbered(long set) {
    return setWhole(set, false);
  }

  private @Nullable ReplicaRecord setWhole(long set, boolean whole) {
    ReplicaRecord record = records.get(set);
    if (record == null || record.whole() == whole) {
      return null;
    }
    return put(new ReplicaRecord(set, record.volume(), record.state(), record.epoch(), whole));
  }

  /** The replicas that could not be created, with the number of tries and the last reason. */
  public Map<Long, String> failures() {
    Map<Long, String> reasons = new TreeMap<>();
    failures.forEach((set, failed) -> {
      if (!records.containsKey(set)) {
        reasons.put(set, "creating it failed " + failed);
      }
    });
    return reasons;
  }

  /** Nobody wants this replica any more. */
  public void onUnwanted(long set) {
    failures.remove(set);
  }

  /**
   * Whether an observation still holds: the record has this epoch. With {@code epoch} 0: there was
   * no record when the registry was listed at {@code listedAt}, and none was added or removed
   * since.
   */
  public boolean isUnchanged(long set, long epoch, long listedAt) {
    ReplicaRecord record = records.get(set);
    if (record != null) {
      return record.epoch() == epoch;
    }
    return epoch == 0 && removedAt.getOrDefault(set, 0L) <= listedAt;
  }

  /** Forgets removals, since no listing is in progress that needs them. */
  public void onNoListingInProgress() {
    removedAt.clear();
  }

  private ReplicaRecord become(long set, ReplicaState next) {
    ReplicaRecord record = records.get(set);
    Check.that(record != null, "replica %x has no record to become %s", set, next);
    Check.that(record.state().mayBecome(next), "replica %x: %s -> %s", set, record.state(), next);
    return put(new ReplicaRecord(set, record.volume(), next, 0, record.whole()));
  }

  private ReplicaRecord put(ReplicaRecord record) {
    lastEpoch++;
    ReplicaRecord changed =
        new ReplicaRecord(record.set(), record.volume(), record.state(), lastEpoch, record.whole());
    records.put(record.set(), changed);
    return changed;
  }

  private void remove(long set) {
    Check.that(records.remove(set) != null, "replica %x has no record to remove", set);
    lastEpoch++;
    removedAt.put(set, lastEpoch);
  }
}
