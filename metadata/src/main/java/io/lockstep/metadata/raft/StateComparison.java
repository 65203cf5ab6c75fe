package io.lockstep.metadata.raft;

import io.lockstep.wire.message.DigestRow;
import io.lockstep.wire.message.ListMastersReply;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Decides what the answers of the other masters mean for the state of this one (P38). Immutable.
 *
 * @param own the last steps of this master's {@link StateDigest}
 * @param others one answer of each other master that has answered
 * @param masters how many the cluster has, including this one
 */
record StateComparison(List<DigestRow> own, List<ListMastersReply> others, int masters) {
  /** The masters that had another digest after the same entry. */
  List<String> differing() {
    return others.stream()
        .filter(other -> objections(other).findAny().isPresent())
        .map(ListMastersReply::getSelf)
        .toList();
  }

  /** A step on which a majority of all masters agrees, and this one does not. */
  Optional<DigestRow> outvotedAt() {
    List<DigestRow> all = sound().flatMap(this::objections).toList();
    return all.stream().filter(step -> Collections.frequency(all, step) > masters / 2).findFirst();
  }

  private Stream<ListMastersReply> sound() {
    return others.stream().filter(other -> other.getStateDamage().isEmpty());
  }

  private Stream<DigestRow> objections(ListMastersReply other) {
    return other.getDigestsList().stream()
        .filter(step ->
            own.stream()
                .anyMatch(mine ->
                    mine.getIndex() == step.getIndex() && mine.getDigest() != step.getDigest()));
  }
}
