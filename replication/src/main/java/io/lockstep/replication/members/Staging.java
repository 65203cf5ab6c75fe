package io.lockstep.replication.members;

import io.lockstep.core.Check;
import io.lockstep.core.Member;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.WriteStaged;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * The payload of one write, which travels to the members ahead of its transaction (P44). Confined
 * to the replication agent.
 */
public final class Staging {
  enum State {
    /** A member of the chain has no place for it yet. */
    QUEUED,
    /** On its way through the chain. */
    SENT,
    /** All members of the chain have it. */
    STAGED,
    /** The relay has failed, or is no longer needed: each request carries the payload. */
    DIRECT;

    boolean mayBecome(State next) {
      return next == DIRECT || (this == QUEUED && next == SENT) || (this == SENT && next == STAGED);
    }
  }

  final long set;
  final long number;
  final List<Member> chain;
  final Payload payload;
  private final int checksum;
  private final Runnable onSettled;

  /** The members that have got a request already, and so have given out their bytes. */
  private final Set<Integer> asked = new HashSet<>();

  /** Those of them that have answered, and so surely have a free place again. */
  private final Set<Integer> answered = new HashSet<>();

  private State state = State.QUEUED;

  Staging(long set, long number, List<Member> chain, Payload payload, Runnable onSettled) {
    this.set = set;
    this.number = number;
    this.chain = chain;
    this.payload = payload;
    this.checksum = payload.checksum();
    this.onSettled = onSettled;
  }

  /** Whether the transaction must still wait. */
  public boolean isUnderWay() {
    return state == State.QUEUED || state == State.SENT;
  }

  State state() {
    return state;
  }

  void become(State next) {
    Check.that(state.mayBecome(next), "staging %d: %s -> %s", number, state, next);
    state = next;
  }

  /** Lets the transaction begin. */
  void announce() {
    onSettled.run();
  }

  /** See {@link Relays#tryUse}. */
  boolean tryUseAt(int member) {
    return state == State.STAGED
        && chain.stream().anyMatch(each -> each.id() == member)
        && asked.add(member);
  }

  void onAnswered(int member) {
    answered.add(member);
  }

  /** The daemons that keep these bytes, or are about to. */
  Stream<UUID> holders() {
    return chain.stream().filter(each -> !answered.contains(each.id())).map(Member::daemon);
  }

  /** Returns the request that names the staged bytes in place of this write's payload. */
  Request wrap(Request write) {
    WriteStaged.Builder staged =
        WriteStaged.newBuilder()
            .setWrite(write.getWriteObject())
            .setNumber(number)
            .setLength(payload.sizeBytes())
            .setChecksum(checksum);
    return write.toBuilder().setWriteStaged(staged).build();
  }
}
