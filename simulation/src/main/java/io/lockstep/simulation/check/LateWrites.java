package io.lockstep.simulation.check;

import java.util.HashMap;
import java.util.Map;

/**
 * The changes that a hard mount may not have sent when its lease ended (P33). Other clients may
 * miss them until that mount's next flush. They keep their place in the order of changes, so none
 * may arrive over a later one. Confined to the owner of its {@link History}.
 */
final class LateWrites {
  private record Absence(long fromNs, long untilNs) {}

  private final Map<FileChange, Absence> late = new HashMap<>();

  void onLapsed(FileChange change, long nowNs) {
    if (change.mayBeUnsent()) {
      late.putIfAbsent(change, new Absence(nowNs, RegisterHistory.NEVER));
    }
  }

  void onSent(String who, String file, long beganNs, long nowNs) {
    late.replaceAll((change, absence) ->
        change.who.equals(who) && change.file.equals(file) && change.endNs() <= beganNs
            ? new Absence(absence.fromNs, Math.min(absence.untilNs, nowNs))
            : absence);
  }

  boolean contains(FileChange change) {
    return late.containsKey(change);
  }

  boolean mayMiss(FileChange change, String reader, long startNs, long endNs) {
    Absence absence = late.get(change);
    return absence != null
        && change.wasBuffered()
        && !change.who.equals(reader)
        && endNs >= absence.fromNs
        && startNs <= absence.untilNs;
  }
}
