package io.lockstep.metadata.catalogue;

import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.InodeOriginsRecord;
import io.lockstep.wire.message.LogPosition;
import java.util.List;
import java.util.Objects;

/**
 * Remembers which history last gave out inode numbers (P31). Two forked logs give the same numbers
 * to different files, so the names of one do not fit the objects of the other. A fork that has made
 * no file does no such harm. Immutable.
 */
public final class InodeOrigins {
  private static final byte[] KEY = Keys.of(Tables.INODE_ORIGINS);
  private static final int RESTORES_MAX = 8;

  private InodeOrigins() {}

  /** Unlike the lineage, these outlive a restore. */
  public static List<LogPosition> of(KvReader state) {
    return read(state).getLogsList();
  }

  /** Called with each stamp, and before the lineage changes. */
  static void note(KvTransaction state, long nextInode, long applied) {
    InodeOriginsRecord former = read(state);
    if (former.getNextInode() == nextInode || new Catalogue(state).level() < FeatureLevel.FOURTH) {
      return;
    }
    LogPosition now = Lineage.position(state, applied);
    InodeOriginsRecord.Builder next = InodeOriginsRecord.newBuilder().setNextInode(nextInode);
    former.getLogsList().stream()
        .skip(Math.max(0, former.getLogsCount() - RESTORES_MAX))
        .filter(log -> log.getLineage().getRestoredNs() != now.getLineage().getRestoredNs())
        .forEach(next::addLogs);
    state.put(KEY, next.addLogs(now).build().toByteArray());
  }

  /** Notes the files since the last stamp, at the last entry of which the state knows. */
  static void onRestore(KvTransaction state, long nextInode) {
    long noted = of(state).stream().mapToLong(LogPosition::getApplied).max().orElse(0);
    note(state, nextInode, Lineage.of(state).getIndexesList().stream().reduce(noted, Math::max));
  }

  private static InodeOriginsRecord read(KvReader state) {
    return Objects.requireNonNullElse(
        Catalogue.read(InodeOriginsRecord.parser(), state.get(KEY)),
        InodeOriginsRecord.getDefaultInstance());
  }
}
