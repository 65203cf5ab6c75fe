package io.lockstep.simulation.explore;

import com.google.errorprone.annotations.FormatMethod;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SizeRules;
import io.lockstep.core.Token;
import io.lockstep.simulation.explore.SizeBounds.Fault;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * What the processes of a {@link SizeWorld} share: the members, what the calls have promised, how
 * many changes and faults are left, and the story of the last step. Changes only while its world is
 * made.
 */
final class SizeScene {
  static final String WRONG_CONTENT = "wrong content";

  final SizeRules rules;
  final List<SizeMember> members;
  final List<World.Violation> violations = new ArrayList<>(0);
  SizePromise promise;

  /** The newest token under which a hard mount has begun or repeated a change. */
  Token lastWriter = Token.NONE;

  private final SizeBounds bounds;
  private int changes;
  private int faults;
  private int lastSerial;
  private Supplier<String> event;
  private String effect = "";

  SizeScene(SizeRules rules, SizeBounds bounds, String content) {
    this.rules = rules;
    this.bounds = bounds;
    SizeMember member = SizeMember.of(content);
    members = List.of(member, member, member);
    promise = SizePromise.synced(content);
  }

  SizeScene(SizeScene from) {
    rules = from.rules;
    bounds = from.bounds;
    members = new ArrayList<>(from.members);
    promise = from.promise;
    lastWriter = from.lastWriter;
    changes = from.changes;
    faults = from.faults;
    lastSerial = from.lastSerial;
  }

  /** The bytes of the members, without repetitions. */
  List<String> copies() {
    return members.stream().map(SizeMember::bytes).distinct().toList();
  }

  boolean isDirty() {
    return members.stream().anyMatch(SizeMember::isDirty);
  }

  boolean isOnItsWay(Predicate<SizeChange> change) {
    return members.stream().anyMatch(member -> member.incoming().stream().anyMatch(change));
  }

  boolean isHard() {
    return bounds.patient();
  }

  boolean mayChange() {
    return changes < bounds.changes();
  }

  /** Returns a letter that no other change has. */
  String countChange() {
    return Character.toString('a' + changes++);
  }

  /** Faults begin once the first change is on its way. */
  boolean mayHave(Fault fault) {
    return changes > 0 && faults < bounds.faults() && bounds.kinds().contains(fault);
  }

  void countFault() {
    faults++;
  }

  /** A number for a token or cycle, above all earlier ones. */
  int nextSerial() {
    return ++lastSerial;
  }

  /** Names the event that leads to this world. */
  @FormatMethod
  void tell(String format, Object... arguments) {
    event = () -> String.format(Locale.ROOT, format, arguments);
  }

  /** Names its main effect. */
  void note(String words) {
    effect = words;
  }

  /** Only a power cut that may have undone an unsynced change excuses a refusal. */
  void onChangeRefused(ErrorCode code) {
    if (promise.isCertain()) {
      violate("false error", "A change fails with " + code + ", though nothing was lost.");
    }
  }

  /** The search goes on after a lesser violation, to show the harm that follows from it. */
  void violate(String kind, String message) {
    violations.add(new World.Violation(kind, message, kind.equals(WRONG_CONTENT)));
  }

  World.Step step(String state) {
    return new World.Step(event.get(), effect, state);
  }

  SizeKey addCountsTo(SizeKey key) {
    return key.add(changes).add(faults);
  }
}
