package io.lockstep.metadata.sets;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.sets.PlacementRules.Place;
import io.lockstep.metadata.sets.PlacementRules.Retired;
import io.lockstep.metadata.sets.PlacementRules.Step;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class PlacementRulesTest {
  private static final int REPLICAS = 3;
  private static final long BYTES = 1000;

  private final Map<UUID, Place> places = new TreeMap<>();
  private List<Member> members = new ArrayList<>();
  private PlacementRules rules = PlacementRules.PRODUCTION;
  private int lastMember = REPLICAS;

  /** The lowest number of complete copies on disks that were there, after any step. */
  private long fewestCopies = Long.MAX_VALUE;

  PlacementRulesTest() {
    for (int id = 1; id <= 5; id++) {
      place(id, true, 10_000L * id, null);
      if (id <= REPLICAS) {
        members.add(new Member(id, daemon(id), MemberMode.RW, 1));
      }
    }
  }

  private static UUID daemon(int id) {
    return new UUID(0, id);
  }

  private void place(int id, boolean heard, long freeBytes, Retired retired) {
    place(id, heard, freeBytes, "", retired);
  }

  private void place(int id, boolean heard, long freeBytes, String machine, Retired retired) {
    Place place =
        new Place(daemon(id), "storage-" + id, 1, heard, freeBytes, machine, "", retired, "");
    places.put(daemon(id), place);
  }

  private void retire(int id, boolean heard, Integer successor, boolean gone) {
    place(id, heard, 0, new Retired(successor == null ? null : daemon(successor), gone));
  }

  private void mode(int id, MemberMode mode) {
    members =
        new ArrayList<>(members.stream().map(m -> m.id() == id ? m.with(mode, 1) : m).toList());
  }

  private Step next() {
    return rules.next(new SetConfig(7, 1, 2, true, members), REPLICAS, places, BYTES);
  }

  /** Carries out the steps. Heal takes as long as nothing else can be done. */
  private String run() {
    List<String> steps = new ArrayList<>();
    while (steps.size() < 20) {
      Step step = next();
      if (step instanceof Step.Join join) {
        lastMember++;
        members.add(new Member(lastMember, join.place().daemon(), MemberMode.WO, 1));
        steps.add("+" + join.place().name());
      } else if (step instanceof Step.Leave leave) {
        members.removeAll(leave.members());
        leave
            .members()
            .forEach(member -> steps.add("-storage-" + member.daemon().getLeastSignificantBits()));
      } else if (members.stream().anyMatch(m -> m.mode() == MemberMode.WO)) {
        members.stream()
            .filter(m -> m.mode() == MemberMode.WO)
            .map(Member::id)
            .toList()
            .forEach(id -> mode(id, MemberMode.RW));
        steps.add("healed");
      } else {
        return String.join(" ", steps);
      }
      long copies = members.stream().filter(m -> m.mode() == MemberMode.RW).count();
      fewestCopies = Math.min(fewestCopies, copies);
    }
    return "endless: " + steps;
  }

  @Test
  void rebuiltReplicaGoesToAnotherZoneThoughThatHasLessRoom() {
    for (int id : List.of(1, 5)) {
      places.put(
          daemon(id),
          new Place(daemon(id), "storage-" + id, 1, true, 99_000, "", "east", null, ""));
    }
    retire(2, true, null, false);
    assertThat(run()).isEqualTo("+storage-4 healed -storage-2");

    retire(3, true, null, false);
    assertThat(run()).as("no other zone is left").isEqualTo("+storage-5 healed -storage-3");
  }

  @Test
  void setWithAllMembersStaysAsItIs() {
    assertThat(run()).isEmpty();
  }

  @Test
  void successorIsHealedBeforeTheRetiredOneLeaves() {
    retire(2, true, 4, false);
    assertThat(run()).isEqualTo("+storage-4 healed -storage-2");
    assertThat(fewestCopies).isEqualTo(REPLICAS);
    assertThat(members).extracting(Member::id).containsExactly(1, 3, 4);
  }

  /** P9 with the decision reversed: a copy that is being written counts as a copy. */
  @Test
  void leavingBeforeTheHealHasEndedIsCaught() {
    rules =
        new PlacementRules() {
          @Override
          protected boolean mayLeave(List<Member> staying, int replicas) {
            return staying.size() >= replicas;
          }
        };
    retire(2, true, 4, false);
    run();
    assertThat(fewestCopies).isLessThan(REPLICAS);
  }

  @Test
  void drainChoosesTheDaemonWithMostRoomAndWithoutReplica() {
    retire(2, true, null, false);
    assertThat(run()).isEqualTo("+storage-5 healed -storage-2");
  }

  @Test
  void twoMembersAreNeverOnOneMachine() {
    place(1, true, 10_000, "alpha", null);
    place(5, true, 50_000, "alpha", null);
    retire(2, true, null, false);
    assertThat(run()).isEqualTo("+storage-4 healed -storage-2");
  }

  @Test
  void successorOnTheMachineOfAMemberIsPassedOver() {
    place(1, true, 10_000, "alpha", null);
    place(5, true, 50_000, "alpha", null);
    retire(2, true, 5, false);
    assertThat(run()).isEqualTo("+storage-4 healed -storage-2");
  }

  @Test
  void fullOrSilentDaemonsTakeNothing() {
    retire(2, true, null, false);
    place(4, true, BYTES, null);
    place(5, false, 50_000, null);
    assertThat(next())
        .isEqualTo(
            new Step.Keep(
                "no storage daemon on another machine has room for it, so add a disk: lockstep storage add DIR"));
  }

  @Test
  void silentSuccessorIsWaitedFor() {
    retire(2, false, 4, false);
    place(4, false, 50_000, null);
    assertThat(next()).isEqualTo(new Step.Keep("storage-4 does not answer"));
  }

  @Test
  void secondLossDuringTheRebuildKeepsTheRetiredMemberUntilAllAreInStep() {
    retire(2, true, 4, false);
    members.add(new Member(4, daemon(4), MemberMode.RW, 1));
    mode(1, MemberMode.ERR);
    assertThat(next()).isEqualTo(new Step.Keep(""));
    mode(1, MemberMode.RW);
    assertThat(next()).isInstanceOf(Step.Leave.class);
  }

  @Test
  void twoRetireAtOnceAndBothAreReplacedFirst() {
    retire(1, true, null, false);
    retire(2, true, null, false);
    assertThat(run()).isEqualTo("+storage-5 +storage-4 healed -storage-1 -storage-2");
    assertThat(fewestCopies).isEqualTo(REPLICAS);
  }

  @Test
  void successorThatFailsForGoodIsReplacedToo() {
    retire(2, false, 4, false);
    mode(2, MemberMode.ERR);
    members.add(new Member(4, daemon(4), MemberMode.ERR, 1));
    lastMember = 4;
    retire(4, false, 5, false);
    assertThat(run()).isEqualTo("+storage-5 healed -storage-2 -storage-4");
  }

  @Test
  void goneMemberLeavesAtOnceAndIsReplacedWhereRoomIs() {
    retire(2, false, null, true);
    mode(2, MemberMode.ERR);
    assertThat(run()).isEqualTo("-storage-2 +storage-5 healed");
  }

  @Test
  void goneMemberStaysWhileTheOthersAreTooFewToWrite() {
    retire(2, false, null, true);
    mode(1, MemberMode.ERR);
    assertThat(run()).startsWith("+storage-5 healed -storage-2");
  }

  @Test
  void setGrowsAndShrinksWhileAMemberStillHeals() {
    members.removeIf(member -> member.id() == 3);
    mode(2, MemberMode.WO);
    retire(1, true, null, false);
    assertThat(run()).isEqualTo("+storage-5 +storage-4 healed -storage-1");
  }

  @Test
  void closedSetIsNotChanged() {
    retire(2, true, 4, false);
    SetConfig closed = new SetConfig(7, 1, 2, false, members);
    assertThat(rules.next(closed, REPLICAS, places, BYTES)).isInstanceOf(Step.Keep.class);
  }
}
