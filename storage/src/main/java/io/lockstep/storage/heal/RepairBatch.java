package io.lockstep.storage.heal;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The repairs of small objects that began together. They wait for each other before each step that
 * flushes the disk, so that one flush serves them all. Confined to the control agent.
 */
public final class RepairBatch {
  /** Copying so many bytes takes less time than a flush. */
  public static final long OBJECT_BYTES_MAX = 64 << 10;

  private final Set<Long> tasks = new HashSet<>();
  private final List<HealEffect> held = new ArrayList<>();

  RepairBatch() {}

  int size() {
    return tasks.size();
  }

  void join(long task) {
    tasks.add(task);
  }

  /** Takes the next step of any repair. Returns the steps that may run now. */
  List<HealEffect> onNext(long task, HealEffect step) {
    if (step instanceof HealEffect.Begin begin && begin.source().sizeBytes() > OBJECT_BYTES_MAX) {
      // It has grown since the listing.
      tasks.remove(task);
    }
    boolean flushes = step instanceof HealEffect.Begin || step instanceof HealEffect.SyncLocal;
    List<HealEffect> due = new ArrayList<>();
    (flushes && tasks.contains(task) ? held : due).add(step);
    return maybeRelease(due);
  }

  /** The same when a repair has ended. */
  List<HealEffect> onEnded(long task) {
    tasks.remove(task);
    return maybeRelease(new ArrayList<>());
  }

  private List<HealEffect> maybeRelease(List<HealEffect> due) {
    if (held.size() == tasks.size()) {
      due.addAll(held);
      held.clear();
    }
    return due;
  }
}
