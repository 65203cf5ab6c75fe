package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Keeps the answers to the requests of each session in the state of the log (P11). A repeated
 * request gets its first answer. A request below the low-water mark is refused, and so is any
 * request of an ended session (P5). Immutable.
 */
final class Answers {
  /** How many requests of a session may be unconfirmed; further ones get BUSY. */
  static final int WINDOW = 16_384;

  private static final int DELETE_BLINDLY_MAX = 64;

  private Answers() {}

  /** The answer to a request that must not be executed, or null if the request is new. */
  static Reply known(KvTransaction state, long session, long sequence) {
    if (state.get(Keys.of(Tables.SESSION, session)) == null) {
      return Replies.failure(
          ErrorCode.SESSION_ENDED, String.format("session %d has ended", session));
    }
    long lowWater = Keys.numberOr0(state.get(Keys.of(Tables.LOW_WATER, session)));
    if (Long.compareUnsigned(sequence, lowWater) < 0) {
      return Replies.failure(
          ErrorCode.ANSWERED_BEFORE,
          String.format("request %d of session %d was answered before", sequence, session));
    }
    return Catalogue.read(Reply.parser(), state.get(Keys.of(Tables.ANSWER, session, sequence)));
  }

  /** Remembers the answer to a request, and forgets those below the new low-water mark. */
  static void remember(
      KvTransaction state, long session, long sequence, long lowWater, Reply reply) {
    state.put(Keys.of(Tables.ANSWER, session, sequence), reply.toByteArray());
    byte[] waterKey = Keys.of(Tables.LOW_WATER, session);
    long former = Keys.numberOr0(state.get(waterKey));
    // Not above this request: its own answer must be kept.
    long next = Long.compareUnsigned(lowWater, sequence) > 0 ? sequence : lowWater;
    if (Long.compareUnsigned(next, former) <= 0) {
      return;
    }
    state.put(waterKey, Keys.numbers(next));
    if (Long.compareUnsigned(next - former, DELETE_BLINDLY_MAX) <= 0) {
      for (long each = former; each != next; each++) {
        state.delete(Keys.of(Tables.ANSWER, session, each));
      }
    } else {
      deleteRange(
          state, Keys.of(Tables.ANSWER, session, former), Keys.of(Tables.ANSWER, session, next));
    }
  }

  /** Whether the request is within the {@link #WINDOW} of unconfirmed requests of its session. */
  static boolean isWithinWindow(KvTransaction state, long session, long sequence, long lowWater) {
    long former = Keys.numberOr0(state.get(Keys.of(Tables.LOW_WATER, session)));
    long water = Long.compareUnsigned(lowWater, former) > 0 ? lowWater : former;
    return Long.compareUnsigned(sequence - water, WINDOW) <= 0;
  }

  /** Gives the answers of a session to its successor. Returns the highest sequence among them. */
  static long copy(KvTransaction state, long session, long successor) {
    Map<Long, byte[]> answers = new TreeMap<>();
    state.scan(
        Keys.of(Tables.ANSWER, session),
        Keys.of(Tables.ANSWER, session + 1),
        (key, value) -> {
          answers.put(Keys.number(key, Keys.SECOND_ID), value);
          return true;
        });
    answers.forEach(
        (sequence, answer) -> state.put(Keys.of(Tables.ANSWER, successor, sequence), answer));
    long lowWater = Keys.numberOr0(state.get(Keys.of(Tables.LOW_WATER, session)));
    state.put(Keys.of(Tables.LOW_WATER, successor), Keys.numbers(lowWater));
    return answers.keySet().stream().reduce(lowWater, Math::max);
  }

  static void forget(KvTransaction state, long session) {
    state.delete(Keys.of(Tables.LOW_WATER, session));
    deleteRange(state, Keys.of(Tables.ANSWER, session), Keys.of(Tables.ANSWER, session + 1));
  }

  static void deleteRange(KvTransaction state, byte[] from, byte[] to) {
    List<byte[]> keys = new ArrayList<>();
    state.scan(
        from,
        to,
        (key, _) -> {
          keys.add(key);
          return true;
        });
    keys.forEach(state::delete);
  }
}
