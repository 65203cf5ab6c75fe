package io.lockstep.metadata.catalogue;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.RenewSessionReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SetTenure;
import java.util.function.Predicate;

/**
 * Keeps what an expired session leaves to the next one of its mount: its answers, its delegations
 * and its reserved inode numbers (P32). Those rows stay under the id of the expired session, and
 * hold up nobody. Immutable.
 */
final class Estates {
  private Estates() {}

  static Reply setTenure(KvTransaction state, SetTenure order) {
    SessionRecord session = new Catalogue(state).session(order.getSession());
    long tenure = 0;
    if (session != null) {
      if (!order.getEnds() && !MirrorSessions.isOfService(session)) {
        tenure = session.getTenure() == 0 ? Catalogue.nextId(state) : session.getTenure();
      }
      Catalogue.put(state, session.toBuilder().setTenure(tenure).build());
    } else if (order.getEnds()) {
      delete(state, order.getSession());
    }
    return Reply.newBuilder()
        .setRenewSession(RenewSessionReply.newBuilder().setTenure(tenure))
        .build();
  }

  static void leave(KvTransaction state, SessionRecord expired, long nowNs) {
    SessionRecord.Builder estate = expired.toBuilder().setExpiredNs(nowNs);
    state.delete(Keys.of(Tables.SESSION, expired.getSession()));
    state.put(Keys.of(Tables.ESTATE, expired.getSession()), estate.build().toByteArray());
  }

  /** Whether the request comes from the mount of this session or estate, and asks to inherit. */
  static boolean hasTenure(SessionRecord known, OpenSession open) {
    return open.getTenure() != 0
        && known.getTenure() == open.getTenure()
        && known.getClient().equals(open.getClient());
  }

  /** Gives a new session its estate, if it has one, and deletes those that it makes void. */
  static SessionRecord onOpened(KvTransaction state, OpenSession open, SessionRecord opened) {
    SessionRecord next = opened;
    for (SessionRecord estate : new Catalogue(state).estates()) {
      if (estate.getVolume() != opened.getVolume()) {
        continue;
      }
      if (hasTenure(estate, open)) {
        next = inherit(state, estate, opened);
      } else if (estate.getExclusive() && opened.getExclusive()) {
        delete(state, estate.getSession());
      }
    }
    return next;
  }

  private static SessionRecord inherit(
      KvTransaction state, SessionRecord estate, SessionRecord heir) {
    Answers.copy(state, estate.getSession(), heir.getSession());
    Delegations.move(state, estate.getSession(), heir.getSession());
    delete(state, estate.getSession());
    return heir.toBuilder()
        .setTenure(estate.getTenure())
        .setInherited(estate.getSession())
        .setLate(true)
        .addAllDropped(estate.getDroppedList())
        .build();
  }

  static void deleteIf(KvTransaction state, Predicate<SessionRecord> isVoid) {
    new Catalogue(state)
        .estates().stream().filter(isVoid).forEach(estate -> delete(state, estate.getSession()));
  }

  private static void delete(KvTransaction state, long session) {
    state.delete(Keys.of(Tables.ESTATE, session));
    Answers.forget(state, session);
    Delegations.forget(state, session);
  }
}
