package io.lockstep.metadata.server.sessions;

import io.lockstep.core.Pool;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Quota;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SetTenure;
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
 * Ends the wait for an heir (P32), because the mount may be dead. Its deleted files take space, so
 * they go first. A client that leaves more estates than its share loses the oldest ones. Confined
 * to the master agent.
 */
public final class EstateExpiry {
  private static final long FILES_NS = TimeUnit.MINUTES.toNanos(10);
  private static final long LIFE_NS = TimeUnit.DAYS.toNanos(1);

  private final MasterContext context;
  private final Namespace namespace;
  private final OpenTable openTable;
  private final BooleanSupplier disksNearlyFull;

  /** The estates whose files the last tick has found to be needed no more. */
  private Set<Long> due = Set.of();

  /** By estate: when it began, on the monotonic clock. So setting the time ends none. */
  private Map<Long, Long> sinceNs = Map.of();

  /** The estates whose end is on its way to the log. */
  private final Set<Long> logging = new HashSet<>();

  public EstateExpiry(
      MasterContext context,
      Namespace namespace,
      OpenTable openTable,
      BooleanSupplier disksNearlyFull) {
    this.context = context;
    this.namespace = namespace;
    this.openTable = openTable;
    this.disksNearlyFull = disksNearlyFull;
  }

  /** The entry that deletes an estate, or keeps a session from leaving one. */
  public static LogOperation.Builder endOfTenure(long session) {
    return LogOperation.newBuilder()
        .setSetTenure(SetTenure.newBuilder().setSession(session).setEnds(true));
  }

  public void tick() {
    // A tick later, because the table hears of an heir only after the log has deleted the estate.
    due.forEach(openTable::remove);
    due = new HashSet<>(openTable.estates());
    List<SessionRecord> estates = context.catalogue(Catalogue::estates);
    Map<Long, Long> known = sinceNs;
    sinceNs = new HashMap<>();
    if (estates == null) {
      return;
    }
    if (logging.isEmpty()) {
      surplus(estates, Pool.SESSIONS.capacity()).forEach(this::end);
    }
    for (SessionRecord estate : estates) {
      long loggedAgeNs = Math.max(0, context.wallTimeNs() - estate.getExpiredNs());
      long beganNs = known.getOrDefault(estate.getSession(), context.nowNs() - loggedAgeNs);
      sinceNs.put(estate.getSession(), beganNs);
      long ageNs = context.nowNs() - beganNs;
      if (ageNs < FILES_NS && !needsRoom(estate.getVolume())) {
        due.remove(estate.getSession());
      } else if (ageNs >= LIFE_NS && logging.isEmpty()) {
        end(estate.getSession());
      }
    }
  }

  /** The estates beyond the shares of their parties. */
  static List<Long> surplus(List<SessionRecord> estates, long capacity) {
    PartyShares places = new PartyShares(capacity);
    List<SessionRecord> newestFirst = new ArrayList<>(estates);
    newestFirst.sort(Comparator.comparingLong(SessionRecord::getExpiredNs).reversed());
    List<Long> surplus = new ArrayList<>();
    for (SessionRecord estate : newestFirst) {
      if (!places.tryTake(SessionAdmission.party(estate), SessionAdmission.places(estate))) {
        surplus.add(estate.getSession());
      }
    }
    return surplus;
  }

  private void end(long estate) {
    logging.add(estate);
    context.log(endOfTenure(estate), _ -> logging.remove(estate));
  }

  private boolean needsRoom(long volume) {
    return disksNearlyFull.getAsBoolean()
        || Boolean.TRUE.equals(
            context.read(state -> Quota.of(state, namespace, volume).isNearlyUsed()));
  }
}
