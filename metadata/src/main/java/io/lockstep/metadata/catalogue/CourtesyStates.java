package io.lockstep.metadata.catalogue;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.RenewSessionReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SetReclaimRight;
import java.util.function.Predicate;

/**
 * Keeps what an expired session leaves to the next one of its mount: its answers, its delegations
 * and its reserved inode numbers (P32). Those rows stay under the id of the expired session, and
 * hold up nobody. Immutable.
 */
final class CourtesyStates {
  private CourtesyStates() {}

  static Reply setReclaimRight(KvTransaction state, SetReclaimRight order) {
    SessionRecord session = new Catalogue(state).session(order.getSession());
    long reclaimRight = 0;
    if (session != null) {
      if (!order.getEnds() && !MirrorSessions.isOfService(session)) {
        reclaimRight =
            session.getReclaimRight() == 0 ? Catalogue.nextId(state) : session.getReclaimRight();
      }
      Catalogue.put(state, session.toBuilder().setReclaimRight(reclaimRight).build());
    } else if (order.getEnds()) {
      delete(state, order.getSession());
    }
    return Reply.newBuilder()
        .setRenewSession(RenewSessionReply.newBuilder().setReclaimRight(reclaimRight))
        .build();
  }

  static void leave(KvTransaction state, SessionRecord expired, long nowNs) {
    SessionRecord.Builder courtesyState = expired.toBuilder().setExpiredNs(nowNs);
    state.delete(Keys.of(Tables.SESSION, expired.getSession()));
    state.put(
        Keys.of(Tables.COURTESY_STATE, expired.getSession()), courtesyState.build().toByteArray());
  }

  /**
   * Whether the request comes from the mount of this session or courtesy state, and asks to
   * inherit.
   */
  static boolean hasReclaimRight(SessionRecord known, OpenSession open) {
    return open.getReclaimRight() != 0
        && known.getReclaimRight() == open.getReclaimRight()
        && known.getClient().equals(open.getClient());
  }

  /**
   * Gives a new session its courtesy state, if it has one, and deletes those that it makes void.
   */
  static SessionRecord onOpened(KvTransaction state, OpenSession open, SessionRecord opened) {
    SessionRecord next = opened;
    for (SessionRecord courtesyState : new Catalogue(state).courtesyStates()) {
      if (courtesyState.getVolume() != opened.getVolume()) {
        continue;
      }
      if (hasReclaimRight(courtesyState, open)) {
        next = inherit(state, courtesyState, opened);
      } else if (courtesyState.getExclusive() && opened.getExclusive()) {
        delete(state, courtesyState.getSession());
      }
    }
    return next;
  }

  private static SessionRecord inherit(
      KvTransaction state, SessionRecord courtesyState, SessionRecord reclaimer) {
    Answers.copy(state, courtesyState.getSession(), reclaimer.getSession());
    Delegations.move(state, courtesyState.getSession(), reclaimer.getSession());
    delete(state, courtesyState.getSession());
    return reclaimer.toBuilder()
        .setReclaimRight(courtesyState.getReclaimRight())
        .setInherited(courtesyState.getSession())
        .setLate(true)
        .addAllDropped(courtesyState.getDroppedList())
        .build();
  }

  static void deleteIf(KvTransaction state, Predicate<SessionRecord> isVoid) {
    new Catalogue(state)
        .courtesyStates().stream()
            .filter(isVoid)
            .forEach(courtesyState -> delete(state, courtesyState.getSession()));
  }

  private static void delete(KvTransaction state, long session) {
    state.delete(Keys.of(Tables.COURTESY_STATE, session));
    Answers.forget(state, session);
    Delegations.forget(state, session);
  }
}
