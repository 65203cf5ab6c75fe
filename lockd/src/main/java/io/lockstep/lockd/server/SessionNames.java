package io.lockstep.lockd.server;

import io.lockstep.wire.message.SessionRow;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Names the host, process and mount point of each session, for people. The master supplies them,
 * and they never change. Confined to the lockd agent.
 */
final class SessionNames {
  private final SessionPushes pushers;
  private final Map<Long, SessionRow> known = new HashMap<>();

  SessionNames(SessionPushes pushers) {
    this.pushers = pushers;
  }

  boolean knowsAll(Collection<Long> sessions) {
    return known.keySet().containsAll(sessions);
  }

  void learn(List<SessionRow> rows) {
    rows.forEach(row -> known.put(row.getSession(), row));
  }

  void forget(long session) {
    known.remove(session);
  }

  /** The master's description of the session; empty if it is not known. */
  SessionRow row(long session) {
    return known.getOrDefault(session, SessionRow.getDefaultInstance());
  }

  /** Like {@code host:4711 /mnt/photos}, or the address of an unknown session's connection. */
  String of(long session) {
    SessionRow row = known.get(session);
    return row == null
        ? pushers.addressOf(session)
        : row.getHost() + ":" + row.getPid() + " " + row.getMountPoint();
  }
}
