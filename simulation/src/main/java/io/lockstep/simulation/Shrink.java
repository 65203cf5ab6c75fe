package io.lockstep.simulation;

import io.lockstep.simulation.faults.Fault;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiFunction;

/**
 * Looks for a smaller run that still fails: first with fewer operations, then with fewer kinds of
 * faults, until its time is up. A smaller run takes another course after the first difference, so
 * it may fail in another way than the first one. Confined to its owner.
 */
final class Shrink {
  private static final int OPERATIONS_MIN = 20;

  /** Makes the same simulation with this many operations and exactly these faults. */
  private final BiFunction<Integer, Set<Fault>, Simulation> maker;

  private final long endNs;
  private Simulation.Result smallest;
  private int operations;
  private int tries;

  Shrink(
      BiFunction<Integer, Set<Fault>, Simulation> maker,
      Simulation.Result failed,
      int operations,
      long endNs) {
    this.maker = maker;
    this.smallest = failed;
    this.operations = operations;
    this.endNs = endNs;
  }

  int operations() {
    return operations;
  }

  int tries() {
    return tries;
  }

  /** Returns the smallest run that fails, which is the first one if no smaller run fails. */
  Simulation.Result run() {
    boolean smaller = true;
    while (smaller) {
      smaller = fewerOperations();
      smaller |= fewerFaults();
    }
    return smallest;
  }

  private boolean fewerOperations() {
    boolean smaller = false;
    for (int part = operations / 2; part >= OPERATIONS_MIN / 2; part /= 2) {
      while (operations - part >= OPERATIONS_MIN && fails(operations - part, smallest.faults())) {
        operations -= part;
        smaller = true;
      }
    }
    return smaller;
  }

  private boolean fewerFaults() {
    boolean smaller = false;
    for (Fault fault : List.copyOf(smallest.faults())) {
      Set<Fault> rest = EnumSet.noneOf(Fault.class);
      rest.addAll(smallest.faults());
      rest.remove(fault);
      smaller |= fails(operations, rest);
    }
    return smaller;
  }

  private boolean fails(int count, Set<Fault> faults) {
    if (System.nanoTime() - endNs >= 0) {
      return false;
    }
    tries++;
    Simulation.Result result = maker.apply(count, faults).run(_ -> {});
    if (!result.isOk()) {
      smallest = result;
    }
    return !result.isOk();
  }
}
