package io.lockstep.metadata.server.sessions;

import io.lockstep.core.Pool;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Quota;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SetReclaimRight;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Ends the wait for a reclaiming session (P32), because the mount may be dead. Its deleted files
 * take space, so they go first. A client that leaves more courtesy states than its share loses the
 * oldest ones. Confined to the master agent.
 */
public final class CourtesyStateExpiry {
  private static final long FILES_NS = TimeUnit.MINUTES.toNanos(10);
  private static final long LIFE_NS = TimeUnit.DAYS.toNanos(1);

  private final MasterContext context;
  private final Namespace namespace;
  private final OpenTable openTable;
  private final BooleanSupplier disksNearlyFull;

  /** The courtesy states whose files the last tick has found to be needed no more. */
  private Set<Long> due = Set.of();

  /** By courtesy state: when it began, on the monotonic clock. So setting the time ends none. */
  private Map<Long, Long> sinceNs = Map.of();

  /** The courtesy states whose end is on its way to the log. */
  private final Set<Long> logging = new HashSet<>();

  public CourtesyStateExpiry(
      MasterContext context,
      Namespace namespace,
      OpenTable openTable,
      BooleanSupplier disksNearlyFull) {
    this.context = context;
    this.namespace = namespace;
    this.openTable = openTable;
    this.disksNearlyFull = disksNearlyFull;
  }

  /** The entry that deletes a courtesy state, or keeps a session from leaving one. */
  public static LogOperation.Builder endOfReclaimRight(long session) {
    return LogOperation.newBuilder()
        .setSetReclaimRight(SetReclaimRight.newBuilder().setSession(session).setEnds(true));
  }

  public void tick() {
    // A tick later, because the table hears of a reclaiming session only after the log has deleted
    // the courtesy state.
    due.forEach(openTable::remove);
    due = new HashSet<>(openTable.courtesyStates());
    List<SessionRecord> courtesyStates = context.catalogue(Catalogue::courtesyStates);
    Map<Long, Long> known = sinceNs;
    sinceNs = new HashMap<>();
    if (courtesyStates == null) {
      return;
    }
    if (logging.isEmpty()) {
      surplus(courtesyStates, Pool.SESSIONS.capacity()).forEach(this::end);
    }
    for (SessionRecord courtesyState : courtesyStates) {
      long loggedAgeNs = Math.max(0, context.wallTimeNs() - courtesyState.getExpiredNs());
      long beganNs = known.getOrDefault(courtesyState.getSession(), context.nowNs() - loggedAgeNs);
      sinceNs.put(courtesyState.getSession(), beganNs);
      long ageNs = context.nowNs() - beganNs;
      if (ageNs < FILES_NS && !needsRoom(courtesyState.getVolume())) {
        due.remove(courtesyState.getSession());
      } else if (ageNs >= LIFE_NS && logging.isEmpty()) {
        end(courtesyState.getSession());
      }
    }
  }

  /** The courtesy states beyond the shares of their parties. */
  static List<Long> surplus(List<SessionRecord> courtesyStates, long capacity) {
    PartyShares places = new PartyShares(capacity);
    List<SessionRecord> newestFirst = new ArrayList<>(courtesyStates);
    newestFirst.sort(Comparator.comparingLong(SessionRecord::getExpiredNs).reversed());
    List<Long> surplus = new ArrayList<>();
    for (SessionRecord courtesyState : newestFirst) {
      if (!places.tryTake(
          SessionAdmission.party(courtesyState), SessionAdmission.places(courtesyState))) {
        surplus.add(courtesyState.getSession());
      }
    }
    return surplus;
  }

  private void end(long courtesyState) {
    logging.add(courtesyState);
    context.log(endOfReclaimRight(courtesyState), _ -> logging.remove(courtesyState));
  }

  private boolean needsRoom(long volume) {
    return disksNearlyFull.getAsBoolean()
        || Boolean.TRUE.equals(
            context.read(state -> Quota.of(state, namespace, volume).isNearlyUsed()));
  }
}
