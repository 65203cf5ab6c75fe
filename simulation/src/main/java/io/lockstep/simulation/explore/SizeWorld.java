package io.lockstep.simulation.explore;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SizeRules;
import io.lockstep.simulation.explore.SizeBounds.Fault;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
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

  private final SizeScene scene;
  private final SizeMaster master;
  private final List<SizeMount> mounts;

  /** What each event does to a copy of this world; null until it is needed. */
  private List<Consumer<SizeWorld>> steps;

  SizeWorld(SizeRules rules, SizeBounds bounds) {
    scene = new SizeScene(rules, bounds, FIRST_CONTENT);
    master = new SizeMaster(scene, this::dropFencedChanges, FIRST_CONTENT.length());
    mounts =
        List.of(new SizeMount(scene, master, "mount A"), new SizeMount(scene, master, "mount B"));
  }

  private SizeWorld(SizeWorld from) {
    scene = new SizeScene(from.scene);
    master = new SizeMaster(scene, this::dropFencedChanges, from.master);
    mounts =
        List.of(
            new SizeMount(scene, master, from.mounts.get(0)),
            new SizeMount(scene, master, from.mounts.get(1)));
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
      IntStream.range(0, scene.members.size()).forEach(this::offerArrivals);
      if (!isInGrace()) {
        master.offer(step -> steps.add(next -> step.accept(next.master)));
      }
      if (steps.isEmpty()) {
        steps.add(SizeWorld::rest);
      }
      if (scene.mayHave(Fault.LOST_MASTER)) {
        steps.add(SizeWorld::loseMaster);
      }
      if (scene.mayHave(Fault.POWER_CUT)) {
        offerPowerCuts();
      }
    }
    return steps;
  }

  /** The grace period outlasts each lease that is not reported (P5). */
  private boolean isInGrace() {
    return mounts.get(0).hasUnreportedLease() || mounts.get(1).hasUnreportedLease();
  }

  private void offerStepsOfMount(int index) {
    mounts.get(index).offer(step -> steps.add(next -> step.accept(next.mounts.get(index))));
  }

  private void offerArrivals(int index) {
    SizeMember member = scene.members.get(index);
    // Of equal members, the first stands for all.
    if (!member.incoming().isEmpty() && scene.members.indexOf(member) == index) {
      member.incoming().forEach(change -> steps.add(next -> next.arrive(index, change)));
    }
  }

  private void offerPowerCuts() {
    for (String first : scene.members.get(0).versions()) {
      for (String second : scene.members.get(1).versions()) {
        for (String third : scene.members.get(2).versions()) {
          steps.add(next -> next.cutPower(List.of(first, second, third)));
        }
      }
    }
  }

  private void arrive(int index, SizeChange change) {
    scene.tell("%s reaches member %s", change, index + 1);
    SizeMember member = scene.members.get(index).without(change::equals);
    ErrorCode code = member.answer(change, scene.rules);
    scene.members.set(index, code.isOk() ? member.changed(change, scene.rules) : member);
    if (!code.isOk()) {
      for (SizeMount mount : mounts) {
        if (mount.awaits(change)) {
          mount.onRefused(index, code);
        }
      }
      scene.note("refused with " + code);
    }
  }

  /**
   * Drops the changes that nobody awaits and that a fence will refuse whenever they arrive. They
   * would only multiply the states.
   */
  private void dropFencedChanges() {
    scene.members.replaceAll(member -> member.without(change -> isFutile(member, change)));
  }

  private boolean isFutile(SizeMember member, SizeChange change) {
    ErrorCode code = member.answer(change, scene.rules);
    return (code == ErrorCode.STALE_TOKEN || code == ErrorCode.BUSY)
        && mounts.stream().noneMatch(mount -> mount.awaits(change));
  }

  private void loseMaster() {
    scene.countFault();
    scene.tell("the master is lost, and a new lockd begins");
    master.onNewLeader();
  }

  private void cutPower(List<String> left) {
    scene.countFault();
    scene.tell("all members lose power, and start again");
    for (int i = 0; i < scene.members.size(); i++) {
      scene.members.set(i, scene.members.get(i).restartedWith(left.get(i)));
    }
    master.onAllRestarted();
    scene.promise = scene.promise.onPowerCut();
  }

  // ---- checks

  private void read() {
    int size = master.size();
    List<String> copies = scene.copies();
    for (String copy : copies) {
      String found = SizeChange.resized(copy, size);
      if (!scene.promise.now().contains(found)) {
        scene.violate(
            SizeScene.WRONG_CONTENT,
            "A reader finds '" + found + "', expected " + scene.promise + ".");
      } else if (copy.length() != size) {
        scene.violate("wrong size", "The size is " + size + ", but a member has '" + copy + "'.");
      }
    }
    if (copies.size() > 1) {
      scene.violate("copies differ", "The file can be read, though its copies differ.");
    }
    if (scene.violations.isEmpty()) {
      scene.promise =
          scene.isDirty()
              ? scene.promise.onRead(copies.getFirst())
              : SizePromise.synced(copies.getFirst());
    }
  }

  private void rest() {
    scene.tell("nothing more happens");
    if (!master.mayGrant() || scene.isDirty()) {
      scene.violate("stuck", "The file stays withheld or dirty.");
    }
  }

  @Override
  public List<Violation> violations() {
    return scene.violations;
  }

  // ---- for the explorer

  @Override
  public Step step() {
    return scene.step("size " + master.size() + ", copies " + scene.members);
  }

  @Override
  public String key() {
    boolean powerMayFail = scene.mayHave(Fault.POWER_CUT);
    SizeKey key = new SizeKey();
    scene
        .addCountsTo(key)
        .add(scene.promise.now())
        .add(powerMayFail ? scene.promise.afterPowerCut() : List.of());
    master.addTo(key);
    mounts.forEach(mount -> mount.addTo(key));
    scene.members.forEach(member -> member.addTo(key, master.term(), powerMayFail));
    return key.build();
  }
}
