package io.lockstep.simulation.explore;

import com.google.errorprone.annotations.FormatMethod;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SizeRules;
import io.lockstep.simulation.explore.SizeBounds.Fault;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * One file with two mounts, three members and a master (I15). The processes are models, which ask
 * {@link SizeRules} where production does. Whenever lockd could grant a lease, a reader checks the
 * file against the {@link SizePromise}.
 *
 * <p>Each change reaches each member in a step of its own. A sync, seal, listing or clear reaches
 * all members in one step. No member fails alone, so nothing is healed.
 *
 * <p>Immutable once it was made.
 */
final class SizeWorld implements World<SizeWorld> {
  static final String FIRST_CONTENT = "xy";
  static final String WRONG_CONTENT = "wrong content";

  final SizeRules rules;
  final SizeMaster master;
  final List<SizeMember> members;
  SizePromise promise;

  private final SizeBounds bounds;
  private final List<SizeMount> mounts;
  private final List<Violation> violations = new ArrayList<>(0);
  private int changes;
  private int faults;
  private int lastSerial;
  private Supplier<String> event;
  private String effect = "";

  /** What each event does to a copy of this world; null until it is needed. */
  private List<Consumer<SizeWorld>> steps;

  SizeWorld(SizeRules rules, SizeBounds bounds) {
    this.rules = rules;
    this.bounds = bounds;
    SizeMember member = SizeMember.of(FIRST_CONTENT);
    master = new SizeMaster(this, FIRST_CONTENT.length());
    members = List.of(member, member, member);
    mounts = List.of(new SizeMount(this, "mount A"), new SizeMount(this, "mount B"));
    promise = SizePromise.synced(FIRST_CONTENT);
  }

  private SizeWorld(SizeWorld from) {
    rules = from.rules;
    bounds = from.bounds;
    master = new SizeMaster(this, from.master);
    members = new ArrayList<>(from.members);
    mounts =
        List.of(new SizeMount(this, from.mounts.get(0)), new SizeMount(this, from.mounts.get(1)));
    promise = from.promise;
    changes = from.changes;
    faults = from.faults;
    lastSerial = from.lastSerial;
  }

  // ---- events

  @Override
  public int[] events() {
    return IntStream.range(0, steps().size()).toArray();
  }

  @Override
  public SizeWorld after(int index) {
    SizeWorld next = new SizeWorld(this);
    steps().get(index).accept(next);
    if (next.master.mayGrant() && next.master.isSetOpen()) {
      next.read();
    }
    return next;
  }

  private List<Consumer<SizeWorld>> steps() {
    if (steps == null) {
      steps = new ArrayList<>();
      IntStream.range(0, mounts.size()).forEach(this::offerStepsOfMount);
      IntStream.range(0, members.size()).forEach(this::offerArrivals);
      master.offer(step -> steps.add(next -> step.accept(next.master)));
      if (steps.isEmpty()) {
        steps.add(SizeWorld::rest);
      }
      if (mayHave(Fault.LOST_MASTER)) {
        steps.add(SizeWorld::loseMaster);
      }
      if (mayHave(Fault.POWER_CUT)) {
        offerPowerCuts();
      }
    }
    return steps;
  }

  private void offerStepsOfMount(int index) {
    mounts.get(index).offer(step -> steps.add(next -> step.accept(next.mounts.get(index))));
  }

  private void offerArrivals(int index) {
    SizeMember member = members.get(index);
    // Of equal members, the first stands for all.
    if (!member.incoming().isEmpty() && members.indexOf(member) == index) {
      member.incoming().forEach(change -> steps.add(next -> next.arrive(index, change)));
    }
  }

  private void offerPowerCuts() {
    for (String first : members.get(0).versions()) {
      for (String second : members.get(1).versions()) {
        for (String third : members.get(2).versions()) {
          steps.add(next -> next.cutPower(List.of(first, second, third)));
        }
      }
    }
  }

  private void arrive(int index, SizeChange change) {
    tell("%s reaches member %s", change, index + 1);
    SizeMember member = members.get(index).without(change::equals);
    ErrorCode code = member.answer(change, rules);
    members.set(index, code.isOk() ? member.changed(change, rules) : member);
    if (!code.isOk()) {
      for (SizeMount mount : mounts) {
        if (mount.awaits(change)) {
          mount.onRefused(index, code);
        }
      }
      note("refused with " + code);
    }
  }

  /**
   * Drops the changes that nobody awaits and that a fence will refuse whenever they arrive. They
   * would only multiply the states.
   */
  void dropFencedChanges() {
    members.replaceAll(member -> member.without(change -> isFutile(member, change)));
  }

  private boolean isFutile(SizeMember member, SizeChange change) {
    ErrorCode code = member.answer(change, rules);
    return (code == ErrorCode.STALE_TOKEN || code == ErrorCode.BUSY)
        && mounts.stream().noneMatch(mount -> mount.awaits(change));
  }

  private void loseMaster() {
    countFault();
    tell("the master is lost, and a new lockd begins");
    master.onNewLeader();
  }

  private void cutPower(List<String> left) {
    countFault();
    tell("all members lose power, and start again");
    for (int i = 0; i < members.size(); i++) {
      members.set(i, members.get(i).restartedWith(left.get(i)));
    }
    master.onAllRestarted();
    promise = promise.onPowerCut();
  }

  // ---- checks

  private void read() {
    int size = master.size();
    List<String> copies = copies();
    for (String copy : copies) {
      String found = SizeChange.resized(copy, size);
      if (!promise.now().contains(found)) {
        violate(WRONG_CONTENT, "A reader finds '" + found + "', expected " + promise + ".");
      } else if (copy.length() != size) {
        violate("wrong size", "The size is " + size + ", but a member has '" + copy + "'.");
      }
    }
    if (copies.size() > 1) {
      violate("copies differ", "The file can be read, though its copies differ.");
    }
    if (violations.isEmpty()) {
      promise = isDirty() ? promise.onRead(copies.get(0)) : SizePromise.synced(copies.get(0));
    }
  }

  private void rest() {
    tell("nothing more happens");
    if (!master.mayGrant() || isDirty()) {
      violate("stuck", "The file stays withheld or dirty.");
    }
  }

  /** Only a power cut that may have undone an unsynced change excuses a refusal. */
  void onChangeRefused(ErrorCode code) {
    if (promise.isCertain()) {
      violate("false error", "A change fails with " + code + ", though nothing was lost.");
    }
  }

  /** The search goes on after a lesser violation, to show the harm that follows from it. */
  private void violate(String kind, String message) {
    violations.add(new Violation(kind, message, kind.equals(WRONG_CONTENT)));
  }

  @Override
  public List<Violation> violations() {
    return violations;
  }

  // ---- for the processes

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

  /** The grace period outlasts each lease that is not reported (P5). */
  boolean isInGrace() {
    return mounts.get(0).hasUnreportedLease() || mounts.get(1).hasUnreportedLease();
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

  // ---- for the explorer

  @Override
  public Step step() {
    return new Step(event.get(), effect, "size " + master.size() + ", copies " + members);
  }

  @Override
  public String key() {
    boolean powerMayFail = mayHave(Fault.POWER_CUT);
    SizeKey key = new SizeKey();
    key.add(changes)
        .add(faults)
        .add(promise.now())
        .add(powerMayFail ? promise.afterPowerCut() : List.of());
    master.addTo(key);
    mounts.forEach(mount -> mount.addTo(key));
    members.forEach(member -> member.addTo(key, master.term(), powerMayFail));
    return key.build();
  }
}
