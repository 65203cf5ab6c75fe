package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.catalogue.Lineage;
import io.lockstep.metadata.catalogue.StampTable;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DaemonMemory;
import io.lockstep.wire.message.LogStamp;
import io.lockstep.wire.message.NoteStamps;
import io.lockstep.wire.message.Reply;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/**
 * Logs the next stamp every few seconds, together with those that the daemons have stored (P30).
 * Confined to the master agent.
 */
public final class Stamps {
  private final MasterContext context;
  private final Lockd lockd;
  private final long periodNs;

  /** The stamps that daemons have reported, until the log has them. */
  private final Map<UUID, Long> unlogged = new TreeMap<>();

  /** The daemons that were heard since the last stamp. */
  private final Set<UUID> heard = new HashSet<>();

  /** Those of the last stamp that this leader has logged. */
  private Set<UUID> heardBefore = Set.of();

  public Stamps(MasterContext context, Lockd lockd, long periodNs) {
    this.context = context;
    this.lockd = lockd;
    this.periodNs = periodNs;
  }

  public void scheduleNext() {
    context.after(periodNs, () -> log(/* advance= */ true, this::scheduleNext));
  }

  /** Whether neither the log nor the daemon seems old. If one does, a registration decides. */
  public boolean agreesWith(UUID daemon, DaemonMemory memory) {
    if (!memory.hasOwn()) {
      return memory.getLog().getIndex() <= context.appliedIndex();
    }
    return memory.getOwn().getStamp() >= unlogged.getOrDefault(daemon, 0L)
        && Replies.isOk(judge(daemon, memory));
  }

  /** See {@link StampTable#judge}. */
  public Reply judge(UUID daemon, DaemonMemory memory) {
    Reply verdict =
        context.read(state -> new StampTable(state).judge(daemon, memory, context.appliedIndex()));
    return verdict == null ? Replies.failure(ErrorCode.CLOSING, "the master is closing") : verdict;
  }

  public void onStored(UUID daemon, long stamp) {
    unlogged.put(daemon, stamp);
    heard.add(daemon);
  }

  /** Lets the log judge the registration that follows by all that this leader has heard. */
  public void beforeRegistration(UUID daemon) {
    if (unlogged.getOrDefault(daemon, 0L) != 0) {
      log(/* advance= */ false, () -> {});
    }
  }

  /** What to tell a daemon; empty once the master is closed. */
  public LogStamp of(UUID daemon) {
    // Before the state is read, so that its lineage covers this entry.
    long index = context.appliedIndex();
    LogStamp stamp = context.read(state -> of(daemon, new StampTable(state), index));
    return stamp == null ? LogStamp.getDefaultInstance() : stamp;
  }

  private LogStamp of(UUID daemon, StampTable table, long index) {
    return LogStamp.newBuilder()
        .setNumber(table.number())
        .setIndex(index)
        .setLineage(Lineage.at(table.state(), index))
        .setConfirmed(table.remembered(daemon).getStamp())
        .setTimeMs(TimeUnit.NANOSECONDS.toMillis(context.wallTimeNs()))
        .build();
  }

  private void log(boolean advance, Runnable then) {
    // Without a witness, an entry would only help an old log to overtake the true one.
    if (unlogged.isEmpty()) {
      then.run();
      return;
    }
    NoteStamps.Builder note = NoteStamps.newBuilder().setAdvance(advance);
    Set<UUID> witnesses = Set.copyOf(heard);
    if (advance) {
      note.setOtherDaemons(!heardBefore.isEmpty() && !heardBefore.equals(witnesses));
      heard.clear();
    }
    unlogged.forEach((daemon, stamp) ->
        note.addStoredBuilder().setDaemon(Convert.message(daemon)).setStamp(stamp));
    Map<UUID, Long> sent = Map.copyOf(unlogged);
    context.log(
        context.operationAfter(lockd.newestToken()).setNoteStamps(note),
        reply -> {
          if (Replies.isOk(reply)) {
            sent.forEach(unlogged::remove);
            heardBefore = advance ? witnesses : heardBefore;
          }
          then.run();
        });
  }
}
