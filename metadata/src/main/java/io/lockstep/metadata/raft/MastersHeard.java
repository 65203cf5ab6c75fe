package io.lockstep.metadata.raft;

import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * What the other masters have answered to one whose log is in doubt, and what that allows (P39).
 * Immutable.
 *
 * @param running those that take part in elections, by name
 * @param waiting those that wait to be mended themselves
 */
record MastersHeard(Map<String, ListMastersReply> running, Map<String, ListMastersReply> waiting) {
  static final MastersHeard NONE = new MastersHeard(Map.of(), Map.of());

  private static final Comparator<ListMastersReply> BY_LOG =
      Comparator.<ListMastersReply>comparingLong(each -> each.getTornEnd().getTerm())
          .thenComparingLong(each -> each.getTornEnd().getIndex())
          .thenComparing(ListMastersReply::getSelf);

  /**
   * Whether a majority of the masters has executed all that their leader had at an earlier round.
   * Then no entry depends on the asking master. A leader alone is not enough: it may have the only
   * other copy of an entry, and die next.
   */
  boolean haveAllOf(MastersHeard earlier) {
    return earlier.running.values().stream()
        .filter(each -> follows(each, each.getSelf()))
        .anyMatch(this::haveAllOf);
  }

  private boolean haveAllOf(ListMastersReply leader) {
    long end = Math.max(leader.getLogEnd(), leader.getApplied());
    List<String> voters =
        leader.getMastersList().stream()
            .filter(MasterRow::getVotes)
            .map(MasterRow::getMaster)
            .toList();
    long complete =
        voters.stream()
            .filter(running::containsKey)
            .map(running::get)
            .filter(each -> follows(each, leader.getSelf()) && each.getApplied() >= end)
            .count();
    return 2 * complete > voters.size();
  }

  private static boolean follows(ListMastersReply master, String leader) {
    return master.getMastersList().stream()
        .anyMatch(row -> row.getLeads() && row.getMaster().equals(leader));
  }

  /**
   * Whether a master with a torn end has to vote, because a power cut has torn too many logs for an
   * election. Just enough of them go on, the longest logs first. If the end of one was in fact
   * damaged, the other copy of its lost entries then takes part in the election.
   */
  boolean need(ListMastersReply torn, Set<String> voters) {
    List<String> others = voters.stream().filter(name -> !name.equals(torn.getSelf())).toList();
    boolean allAnswer =
        others.stream().allMatch(name -> running.containsKey(name) || waiting.containsKey(name));
    long ahead =
        others.stream().filter(name -> running.containsKey(name) || isAhead(name, torn)).count();
    return voters.contains(torn.getSelf()) && allAnswer && 2 * ahead <= voters.size();
  }

  /** A master that mends only its state may vote at any moment. */
  private boolean isAhead(String name, ListMastersReply torn) {
    ListMastersReply other = waiting.getOrDefault(name, ListMastersReply.getDefaultInstance());
    return waiting.containsKey(name) && (!other.hasTornEnd() || BY_LOG.compare(other, torn) > 0);
  }
}
