package io.lockstep.metadata.server.context;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Tally;
import java.util.Comparator;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Adds the tallies that this leader has heard to its own operations, until the log has them (P55).
 * So the log knows a tally no later than anything that the leader concludes from that answer, and
 * no later than the daemon's next run. Guarded by its concurrent collections.
 */
final class HeardTallies {
  private static final Comparator<Tally> ORDER =
      Comparator.comparingLong(Tally::getIncarnation).thenComparingLong(Tally::getBatches);

  private record Run(ByteString daemon, long incarnation) {}

  private final Map<ByteString, Tally> unlogged =
      new ConcurrentSkipListMap<>(ByteString.unsignedLexicographicalComparator());

  /** The registrations that are on their way through the log. */
  private final Queue<Run> registering = new ConcurrentLinkedQueue<>();

  /** Whether the log is about to judge a newer run of that daemon, without this tally. */
  boolean isOvertaken(Tally tally) {
    return registering.stream()
        .anyMatch(run ->
            run.daemon().equals(tally.getDaemon()) && run.incarnation() > tally.getIncarnation());
  }

  void onHeard(Tally tally) {
    unlogged.merge(
        tally.getDaemon(), tally, (known, next) -> ORDER.compare(known, next) < 0 ? next : known);
  }

  void onProposing(LogOperation.Builder operation) {
    operation.clearTallies().addAllTallies(unlogged.values());
    if (operation.hasRegisterDaemon()) {
      registering.add(runOf(operation));
    }
  }

  void onAnswered(LogOperation.Builder operation, boolean logged) {
    if (operation.hasRegisterDaemon()) {
      registering.remove(runOf(operation));
    }
    if (logged) {
      operation.getTalliesList().forEach(tally -> unlogged.remove(tally.getDaemon(), tally));
    }
  }

  private static Run runOf(LogOperation.Builder operation) {
    return new Run(
        operation.getRegisterDaemon().getDaemon(), operation.getRegisterDaemon().getIncarnation());
  }
}
