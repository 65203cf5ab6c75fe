package io.lockstep.simulation.explore;

import io.lockstep.core.Token;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.repair.Columns.Cause;
import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The mounts of a {@link RepairWorld}, one after another, and what they were promised. Confined to
 * its world.
 */
final class RepairWriter implements Cloneable {
  static final int MIN_REPLICAS = 2;
  static final int CHANGES_MAX = 4;

  private enum Phase {
    IDLE,
    CHANGES,
    SYNCS,
    CLEARS
  }

  private RepairMember.Surroundings world;
  private Phase phase = Phase.IDLE;
  private RepairMember.@Nullable Change change;
  private int changesLeft;
  private int tokens = 2;

  /** As in the eager lock, no change joins a cycle whose clear may have been sent. */
  private boolean cycleEnded;

  /** A bit for each member that has answered in this phase. */
  private int answered;

  /** The last synced content, and all later ones. */
  private List<String> contents = List.of();

  /** The index of the last content that all members have confirmed. */
  private int confirmed;

  void start(String content, int changes) {
    contents = List.of(content);
    changesLeft = changes;
  }

  RepairWriter copyFor(RepairMember.Surroundings next) throws CloneNotSupportedException {
    RepairWriter copy = (RepairWriter) clone();
    copy.world = next;
    return copy;
  }

  boolean isIdle() {
    return phase == Phase.IDLE;
  }

  private String content() {
    return contents.getLast();
  }

  /** What the next change may leave: an overwrite, and an append or a truncation. */
  List<String> nextContents() {
    String now = content();
    char letter = (char) ('z' - changesLeft);
    boolean ready = isIdle() || (phase != Phase.CHANGES && answered == 0);
    return changesLeft > 0 && ready && !world.isSettling() && mayWork()
        ? List.of(letter + now.substring(1), now.length() == 1 ? now + letter : now.substring(0, 1))
        : List.of();
  }

  private boolean mayWork() {
    return world.readers().stream().filter(each -> !each.lacks()).count() >= MIN_REPLICAS;
  }

  void begin(String next) {
    world.tell(() -> "the mount begins to make it '" + next + "'");
    long cycle =
        phase == Phase.SYNCS && !cycleEnded ? change.cycle() : CHANGES_MAX + 1L - changesLeft;
    change = new RepairMember.Change(new Token(1, tokens), cycle, content(), next);
    changesLeft--;
    add(next);
    become(Phase.CHANGES);
  }

  private void add(String content) {
    contents = Stream.concat(contents.stream(), Stream.of(content)).toList();
  }

  private void become(Phase next) {
    phase = next;
    cycleEnded = next == Phase.CLEARS || (next == Phase.SYNCS && cycleEnded);
    answered = 0;
    change = isIdle() ? null : change;
  }

  boolean hasAnswerOf(int member) {
    return (answered & (1 << member)) != 0;
  }

  private List<RepairMember> waiting() {
    return world.writers().stream()
        .filter(each -> !hasAnswerOf(each.id) && (phase == Phase.CLEARS || !each.lacks()))
        .toList();
  }

  /** The members that the request may reach next. A healing one gets a change last (P10). */
  List<Integer> receivers() {
    List<RepairMember> waiting = isIdle() || !mayWork() ? List.of() : waiting();
    boolean readersFirst =
        phase == Phase.CHANGES && waiting.stream().anyMatch(RepairMember::isReader);
    return waiting.stream()
        .filter(each -> !each.restarted && (each.isReader() || !readersFirst))
        .map(each -> each.id)
        .toList();
  }

  void reach(RepairMember member) {
    Phase now = phase;
    world.tell(() -> "the mount " + now.name().toLowerCase(Locale.ROOT) + " " + member.name());
    if (!member.tryReset(Cause.CHANGE) || !trySend(member)) {
      world.takeOut(member);
      return;
    }
    answered |= 1 << member.id;
    if (waiting().isEmpty()) {
      contents = now == Phase.SYNCS ? List.of(content()) : contents;
      confirmed = contents.size() - 1;
      become(now == Phase.CHANGES ? Phase.SYNCS : now == Phase.SYNCS ? Phase.CLEARS : Phase.IDLE);
    }
  }

  private boolean trySend(RepairMember member) {
    if (phase == Phase.CHANGES) {
      member.apply(change);
      return true;
    }
    return phase == Phase.SYNCS
        ? member.trySyncForOthers()
        : member.tryClear(new DirtyMark(change.token(), change.cycle(), 0), /* byMount= */ true);
  }

  void onEpoch() {
    become(phase == Phase.CLEARS ? Phase.SYNCS : phase);
  }

  /** Ends the lease unclean. With {@code reopened}, unsynced changes count as lost (P3). */
  void end(boolean reopened) {
    become(Phase.IDLE);
    confirmed = reopened ? 0 : confirmed;
    tokens += world.isSettling() ? 0 : 2;
    world.settle(new Token(1, tokens - 1));
  }

  void onSettled(String content) {
    if (!content.equals(content())) {
      add(content);
    }
    confirmed = contents.size() - 1;
  }

  /** Whether each block is from the last synced content or a later one. */
  boolean hasSynced(String bytes) {
    return isMixOf(contents, bytes);
  }

  boolean hasConfirmed(String bytes) {
    return isMixOf(contents.subList(confirmed, contents.size()), bytes);
  }

  private static boolean isMixOf(List<String> allowed, String bytes) {
    return allowed.contains(bytes)
        || IntStream.range(0, 2)
            .allMatch(block ->
                allowed.stream()
                    .anyMatch(each -> (each + "  ").charAt(block) == (bytes + "  ").charAt(block)));
  }

  void describe(RepairKey key) {
    key.add(
        phase, changesLeft, tokens, contents, confirmed, change == null ? null : change.cycle());
    key.add(cycleEnded && changesLeft > 0);
  }
}
