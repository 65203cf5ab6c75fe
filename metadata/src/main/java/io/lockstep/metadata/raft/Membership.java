package io.lockstep.metadata.raft;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * The masters of a cluster, and which of them have a vote. An even number of votes makes a cluster
 * less available than one vote less, so one of an even number of masters only keeps a copy.
 * Immutable.
 *
 * @param masters sorted by name
 */
record Membership(List<Master> masters) {
  /**
   * One master. Immutable.
   *
   * @param name unique in the cluster; never changes
   * @param address host:port; empty for a master that was always alone
   * @param votes false = it only keeps a copy
   */
  record Master(String name, String address, boolean votes) {}

  /** Nobody can take the place of this master. */
  static final String ONLY_VOTER =
      "no other master has a vote; first start more, until there are three (lockstep quickstart"
          + " --masters 3, or lockstep master --join)";

  Membership {
    masters = masters.stream().sorted(Comparator.comparing(Master::name)).toList();
  }

  boolean contains(String name) {
    return masters.stream().anyMatch(master -> master.name().equals(name));
  }

  /** Whether this master is known at another address. */
  boolean isElsewhere(String name, String address) {
    return masters.stream()
        .filter(master -> master.name().equals(name) && !master.address().isEmpty())
        .anyMatch(master -> !master.address().equals(address));
  }

  /** With a new master, or with the new address of a known one. */
  Membership with(String name, String address, String leader) {
    List<Master> next = new ArrayList<>(without(name));
    boolean voted = masters.stream().anyMatch(each -> each.name().equals(name) && each.votes());
    next.add(new Master(name, address, voted));
    return new Membership(next).balanced(leader);
  }

  /**
   * Without a master that is gone for good. Of two masters, the leader may leave, too: the other
   * one has no vote before, so it cannot take over first.
   *
   * @throws Outcome NOT_FOUND if there is no such master, BAD_REQUEST if it leads others with votes
   */
  Membership minus(String name, String leader) throws Outcome {
    if (!contains(name)) {
      throw new Outcome(ErrorCode.NOT_FOUND, "there is no master " + name);
    }
    if (masters.size() == 1) {
      throw new Outcome(ErrorCode.BAD_REQUEST, ONLY_VOTER);
    }
    if (name.equals(leader) && masters.size() != 2) {
      throw new Outcome(
          ErrorCode.BAD_REQUEST, "master " + name + " leads: let another one take over first");
    }
    return new Membership(without(name)).balanced(leader);
  }

  /**
   * Without a master that has lost its disk, until it joins again. The others keep their votes:
   * while it copies everything, each change is still on as many disks as before.
   *
   * @throws Outcome BAD_REQUEST if it leads
   */
  Membership awaiting(String name, String leader) throws Outcome {
    if (name.equals(leader)) {
      throw new Outcome(ErrorCode.BAD_REQUEST, "master " + name + " leads, so it has its disk");
    }
    return new Membership(without(name));
  }

  private List<Master> without(String name) {
    return masters.stream().filter(master -> !master.name().equals(name)).toList();
  }

  /** Gives everybody a vote, but for one if their number is even. The leader keeps its vote. */
  private Membership balanced(String leader) {
    boolean even = masters.size() % 2 == 0;
    String copy =
        masters.stream()
            .filter(master -> even && !master.name().equals(leader))
            // Who has no vote now stays without one: a change of votes needs a majority.
            .min(
                Comparator.comparing(Master::votes)
                    .thenComparing(Master::name, Comparator.reverseOrder()))
            .map(Master::name)
            .orElse("");
    return new Membership(
        masters.stream()
            .map(each -> new Master(each.name(), each.address(), !each.name().equals(copy)))
            .toList());
  }
}
