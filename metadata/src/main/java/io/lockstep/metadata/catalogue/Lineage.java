package io.lockstep.metadata.catalogue;

import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.LineageRecord;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.LogStamp;
import java.util.Objects;

/**
 * Tells whether two logs have the same history (P30). Indexes and Raft terms cannot: an old copy
 * that leads gives them out a second time. But each leader begins a term of lockd, in an entry with
 * a time of its own. The state keeps index and time of the last such entries. Immutable.
 */
public final class Lineage {
  private static final byte[] KEY = Keys.of(Tables.LINEAGE);
  private static final int STARTS_MAX = 64;

  private Lineage() {}

  /** Empty below the fourth feature level. */
  public static LineageRecord of(KvReader state) {
    return Objects.requireNonNullElse(
        Catalogue.read(LineageRecord.parser(), state.get(KEY)), LineageRecord.getDefaultInstance());
  }

  /** The position of a state that has executed this entry. */
  public static LogPosition position(KvReader state, long applied) {
    return LogPosition.newBuilder().setLineage(of(state)).setApplied(applied).build();
  }

  /** The position that a storage daemon remembers. */
  public static LogPosition position(LogStamp seen) {
    return LogPosition.newBuilder()
        .setLineage(seen.getLineage())
        .setApplied(seen.getIndex())
        .build();
  }

  /**
   * Whether this operation changes the lineage. A raise of the level begins it. A leader that is
   * resumed from a snapshot with its memory begins no term, but it misses the current daemons.
   */
  public static boolean isStart(LogOperation operation) {
    return operation.hasStartLockd()
        || operation.hasRaiseLevel()
        || operation.getNoteStamps().getOtherDaemons();
  }

  static void onStart(KvTransaction state, long index, long nowNs) {
    LineageRecord former = of(state);
    int count = former.getIndexesCount();
    if (count == 0 || former.getIndexes(count - 1) < index) {
      put(state, part(former, count + 1 - STARTS_MAX, count).addIndexes(index).addTimesNs(nowNs));
    }
  }

  /** A restored state begins a new history, which contradicts nothing that daemons remember. */
  static void onRestore(KvTransaction state, long nowNs) {
    put(state, LineageRecord.newBuilder().setRestoredNs(nowNs));
  }

  private static void put(KvTransaction state, LineageRecord.Builder next) {
    if (new Catalogue(state).level() >= FeatureLevel.FOURTH) {
      state.put(KEY, next.build().toByteArray());
    }
  }

  /** The starts up to this entry. */
  public static LineageRecord at(KvReader state, long index) {
    LineageRecord all = of(state);
    return part(all, 0, countUpTo(all, index)).build();
  }

  /** Whether one of the two is known to continue the other. */
  public static boolean areOneHistory(LogPosition one, LogPosition other) {
    return overlap(one, other) && !haveForked(one, other);
  }

  private static boolean overlap(LogPosition one, LogPosition other) {
    long to = Math.min(one.getApplied(), other.getApplied());
    return countUpTo(one.getLineage(), to) > 0 && countUpTo(other.getLineage(), to) > 0;
  }

  /** Whether the two have executed different entries at some index. If that is not known: no. */
  public static boolean haveForked(LogPosition one, LogPosition other) {
    LineageRecord ones = one.getLineage();
    LineageRecord others = other.getLineage();
    if (ones.equals(others) || size(ones) == 0 || size(others) == 0) {
      return false;
    }
    long from = Math.max(ones.getIndexes(0), others.getIndexes(0));
    long to = Math.min(one.getApplied(), other.getApplied());
    return from <= to && !between(ones, from, to).equals(between(others, from, to));
  }

  private static LineageRecord between(LineageRecord all, long from, long to) {
    return part(all, countUpTo(all, from - 1), countUpTo(all, to)).build();
  }

  private static int countUpTo(LineageRecord all, long index) {
    return (int) all.getIndexesList().stream().limit(size(all)).filter(at -> at <= index).count();
  }

  private static int size(LineageRecord all) {
    return Math.min(all.getIndexesCount(), all.getTimesNsCount());
  }

  private static LineageRecord.Builder part(LineageRecord all, int from, int to) {
    return LineageRecord.newBuilder()
        .setRestoredNs(all.getRestoredNs())
        .addAllIndexes(all.getIndexesList().subList(Math.max(0, from), to))
        .addAllTimesNs(all.getTimesNsList().subList(Math.max(0, from), to));
  }
}
