package io.lockstep.replication.writes;

import io.lockstep.replication.buffer.BufferBudget;
import io.lockstep.replication.members.Members;
import io.lockstep.replication.members.Transactions;
import io.lockstep.replication.session.MountSession;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;

/**
 * What the writes of all files of a mount share. Immutable.
 *
 * @param flushSlots of each replica set
 * @param attributesListener is told of each file whose size and times the mount no longer knows
 *     better than the master
 */
public record SharedWrites(
    MountSession session,
    Transactions transactions,
    Refresher refresher,
    PostOpBatcher postOps,
    BufferBudget budget,
    LongFunction<FlushSlots> flushSlots,
    LongConsumer attributesListener) {
  public static SharedWrites of(
      MountSession session, Transactions transactions, Members members, LongConsumer listener) {
    Refresher refresher = new Refresher(session);
    Map<Long, FlushSlots> slots = new ConcurrentHashMap<>();
    return new SharedWrites(
        session,
        transactions,
        refresher,
        new PostOpBatcher(session, members.configs(), transactions, refresher),
        new BufferBudget(session.options().bufferBytesMax(), session.waits()),
        set ->
            slots.computeIfAbsent(set, _ -> new FlushSlots(session.options().flushesInFlightMax())),
        listener);
  }

  /** By any thread. */
  public ClosedInodes closed() {
    return refresher.closed();
  }

  /** By any thread. */
  public ReportedGrowth reportedGrowth() {
    return refresher.growth();
  }

  /** By any thread. */
  public OwnershipEnds ownershipEnds() {
    return refresher.ownershipEnds();
  }
}
