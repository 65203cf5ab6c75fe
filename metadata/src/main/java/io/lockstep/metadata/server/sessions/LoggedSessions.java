package io.lockstep.metadata.server.sessions;

import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.wire.message.EndSession;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.VolumeRecord;
import java.util.List;

/**
 * Keeps the leader's tables of sessions and of open inodes in step with the log. Called on the
 * log's updater thread. Immutable.
 */
public record LoggedSessions(Sessions sessions, OpenTable openTable) {
  /** This master begins to lead. */
  public void load(Catalogue catalogue, long nowNs) {
    List<SessionRecord> open = catalogue.sessions();
    sessions.begin(nowNs);
    openTable.begin(open.stream().map(Party::of).toList());
    for (SessionRecord record : open) {
      VolumeRecord volume = catalogue.volume(record.getVolume());
      long set = volume == null || volume.getSetsCount() == 0 ? 0 : volume.getSets(0);
      sessions.add(record, set, nowNs);
      if (record.getKind() == SessionKind.MIRROR_READER) {
        // It opens no inode, so no deletion waits for its report (P51).
        openTable.add(Party.of(record));
      }
    }
    for (SessionRecord courtesyState : catalogue.courtesyStates()) {
      openTable.keepForReclaimer(Party.of(courtesyState));
    }
  }

  /** The log has executed an operation with success. */
  public void onApplied(LogOperation operation, Reply reply, long nowNs) {
    reply.getEndedSessionsList().forEach(this::remove);
    switch (operation.getBodyCase()) {
      case OPEN_SESSION -> onOpened(reply.getSession(), operation.getOpenSession(), nowNs);
      case END_SESSION -> onEnded(operation.getEndSession());
      case SET_RECLAIM_RIGHT ->
          onReclaimRight(
              operation.getSetReclaimRight().getSession(),
              reply.getRenewSession().getReclaimRight());
      case REVOKE_IDENTITY -> reply.getRevokeIdentity().getSessionsList().forEach(this::remove);
      default -> {}
    }
  }

  private void onOpened(SessionReply opened, OpenSession open, long nowNs) {
    boolean reclaimer = opened.getInherited() != 0;
    SessionRecord record =
        SessionRecord.newBuilder()
            .setSession(opened.getSession())
            .setVolume(opened.getVolume())
            .setClient(open.getClient())
            .setKind(opened.getKind())
            .setInherited(opened.getInherited())
            .setReclaimRight(reclaimer ? open.getReclaimRight() : 0)
            .build();
    sessions.add(record, opened.getSetsCount() == 0 ? 0 : opened.getSets(0).getSet(), nowNs);
    if (open.getPredecessors() == 0 && open.getFormerSession() == 0) {
      openTable.add(Party.of(record));
    } else {
      openTable.inherit(Party.of(record), reclaimer ? opened.getInherited() : opened.getReplaced());
    }
    remove(opened.getReplaced());
    remove(opened.getInherited());
  }

  private void onReclaimRight(long session, long reclaimRight) {
    if (sessions.contains(session)) {
      sessions.onReclaimRight(session, reclaimRight);
    } else {
      remove(session);
    }
  }

  private void onEnded(EndSession end) {
    long session = end.getSession();
    if (!end.getLeavesCourtesyState()) {
      remove(session);
    } else if (sessions.contains(session)) {
      openTable.keepForReclaimer(sessions.party(session));
      sessions.remove(session);
    }
  }

  private void remove(long session) {
    sessions.remove(session);
    openTable.remove(session);
  }
}
