package io.lockstep.tools.machine;

import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.MasterStates;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.message.MasterRow;
import java.util.ArrayList;
import java.util.List;

/**
 * The masters that a cluster would have without one of them. Immutable.
 *
 * @param removedRuns whether that one answers
 * @param running the names of the others that answer
 * @param dead the names of those that do not
 */
public record MastersLeft(
    String removed, boolean removedRuns, List<String> running, List<String> dead) {
  /** Asks each master. Another one may answer at the address of a dead one. */
  public static MastersLeft without(
      String removed, List<MasterRow> masters, AdminConnection connection) {
    List<MasterStates.MasterState> states = MasterStates.ask(connection, masters);
    List<String> running = new ArrayList<>();
    List<String> dead = new ArrayList<>();
    for (int i = 0; i < masters.size(); i++) {
      String name = masters.get(i).getMaster();
      String answers = states.get(i).self().getSelf();
      boolean runs =
          states.get(i).state() == ProcessState.RUNNING
              && (answers.isEmpty() || answers.equals(name));
      (runs ? running : dead).add(name);
    }
    boolean removedRuns = running.remove(removed);
    dead.remove(removed);
    return new MastersLeft(removed, removedRuns, List.copyOf(running), List.copyOf(dead));
  }

  /** Whether the removal takes away the last second copy of the metadata. */
  public boolean becomesSingle() {
    return removedRuns && running.size() == 1;
  }

  /** What is left, and which masters are dead. */
  public String words() {
    String left =
        running.size() == 1
            ? "only " + running.getFirst() + " runs, and has the only current copy of the metadata"
            : running.size() + " masters run (" + String.join(", ", running) + ")";
    String silent =
        dead.isEmpty()
            ? ""
            : "; " + String.join(" and ", dead) + (dead.size() == 1 ? " is" : " are") + " dead";
    String mistaken = removedRuns && !dead.isEmpty() ? ", while " + removed + " runs" : "";
    return "without master " + removed + ", " + left + silent + mistaken;
  }
}
