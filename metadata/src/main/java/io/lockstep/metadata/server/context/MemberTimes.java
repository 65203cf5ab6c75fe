package io.lockstep.metadata.server.context;

import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;

/**
 * Converts the mtimes in a storage daemon's answer from the clock of its machine to the leader's
 * (P27). Immutable.
 */
final class MemberTimes {
  private MemberTimes() {}

  /**
   * @param sentNs the leader's time of day when it sent the request
   * @param nowNs the same when the answer arrived
   */
  static Reply convert(Reply reply, long sentNs, long nowNs) {
    if (!reply.hasObjectState() && !reply.hasListMarks()) {
      return reply;
    }
    long toldNs = reply.getWallTimeNs();
    boolean wrong = toldNs != 0 && (toldNs < sentNs || toldNs > nowNs);
    long aheadNs = wrong ? toldNs - nowNs : 0;
    Reply.Builder converted = reply.toBuilder();
    if (reply.hasObjectState()) {
      shift(converted.getObjectStateBuilder(), aheadNs, nowNs);
    } else {
      for (ObjectState.Builder object : converted.getListMarksBuilder().getObjectsBuilderList()) {
        shift(object, aheadNs, nowNs);
      }
    }
    return converted.build();
  }

  /** Not every answer tells a time, and a clock may have been set back since the write. */
  private static void shift(ObjectState.Builder object, long aheadNs, long nowNs) {
    long mtimeNs = Convert.nanos(object.getMtime());
    if (mtimeNs != 0) {
      object.setMtime(Convert.timestamp(Math.min(mtimeNs - aheadNs, nowNs)));
    }
  }
}
