package io.lockstep.simulation.cluster;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Each rule of the relay (P44) has a scene, which holds in production and fails with its mutant.
 */
@Tag("long")
class RelayTest {
  private static final String RELAYS = "replication.members.Relays";
  private static final String CREDIT = "replication.members.RelayCredit";
  private static final String RELAY = "storage.server.relay.Relay";

  @SuppressWarnings("ImmutableEnumChecker") // Its lambdas have no state.
  enum Scene implements ScriptedScene {
    STREAM(RelayScenes::eachLinkCarriesAStreamOnce),
    COMMIT(RelayScenes::commitIsNotRelayed),
    SMALL_WRITE(RelayScenes::smallWriteDoesNotPassAStagedOne),
    MISSING_BYTES(RelayScenes::writeDoesNotPassOneWhoseBytesAreMissing),
    ONE_HANG_UP(RelayScenes::memberNeedsToHangUpOnlyOnce),
    DAMAGED_BYTES(RelayScenes::damagedBytesAreSentAgain),
    LOST_LEASE(RelayScenes::stagedBytesGiveNoRightToWrite),
    STALL(RelayScenes::stalledRelayCostsTwoSecondsAndBlamesNobody),
    STALLED_HANG_UP(RelayScenes::hangUpBehindAStalledRelayBlamesNobody),
    CRAWL(RelayScenes::crawlingRelayIsLeft),
    SLOW_LINK(RelayScenes::slowLinkKeepsItsRelay),
    NEW_EPOCH(RelayScenes::newEpochEndsTheWait),
    DEAD_MEMBER(RelayScenes::relayGoesOnWithoutADeadMember),
    DEAD_MOUNT(RelayScenes::abandonedBytesExpire),
    SEVERAL_SETS(RelayScenes::streamsOfSeveralSetsWaitForRoom);

    private final Runnable steps;

    Scene(Runnable steps) {
      this.steps = steps;
    }

    @Override
    public void run() {
      steps.run();
    }
  }

  static Stream<ScriptedScene.Mutant> mutants() {
    return Stream.of(ways(), order(), failures(), memory()).flatMap(List::stream);
  }

  private static List<ScriptedScene.Mutant> ways() {
    return List.of(
        Scene.STREAM.catches(
            "the first member passes nothing on", RELAYS, "stream().skip(1)", "stream().skip(9)"),
        Scene.COMMIT.catches(
            "a commit is relayed",
            "replication.writes.WriteBack",
            "barriers.isEmpty() || !buffer.isAlone(batch)",
            "true"));
  }

  private static List<ScriptedScene.Mutant> order() {
    return List.of(
        Scene.SMALL_WRITE.catches(
            "a small write begins at once",
            "replication.writes.BeginOrder",
            "RareBranch.CHANGE_WAITS_BEHIND_STAGING.reach();",
            "if (waiting.size() > 0) { begin.run(); return; }"),
        Scene.MISSING_BYTES.catches(
            "a member only refuses",
            RELAY,
            "bytes.release(); responder.hangUp();",
            "responder.fail(ErrorCode.BUSY, \"\");"),
        Scene.DAMAGED_BYTES.catches(
            "a member trusts relayed bytes",
            RELAY,
            "bytes.checksum() != write.getChecksum()",
            "false"),
        Scene.STALLED_HANG_UP.catches(
            "a member waits long for the next one", RELAY, "toNanos(3)", "toNanos(15)"),
        Scene.ONE_HANG_UP.catches(
            "bytes from before a hang-up are used",
            RELAYS,
            "staging.number > doubtedNumber &&",
            ""),
        Scene.LOST_LEASE.catches(
            "staged bytes need no lease",
            "replication.writes.WriteCycles",
            "return !lease.mayFinishWrite(start.lease());",
            "return staging == null && !lease.mayFinishWrite(start.lease());"));
  }

  private static List<ScriptedScene.Mutant> failures() {
    return List.of(
        Scene.DAMAGED_BYTES.catches(
            "a member is blamed for missing bytes",
            "replication.members.Members",
            "withPayload.run();",
            "onReply.accept(reply);"),
        Scene.STALL.catches(
            "a stalled relay is awaited", CREDIT, "SECONDS.toNanos(2)", "SECONDS.toNanos(20)"),
        Scene.STALL.catches(
            "a failed relay is tried again at once", RELAYS, "if (isPaused(set))", "if (false)"),
        Scene.CRAWL.catches(
            "any progress is enough", CREDIT, "Math.max(0, copyNs) * members * MARGIN", "FULL_NS"),
        Scene.SLOW_LINK.catches(
            "a slow link of the mount counts against the relay",
            CREDIT,
            "Math.max(0, copyNs)",
            "10_000_000L"),
        Scene.NEW_EPOCH.catches(
            "a new epoch does not end the wait",
            RELAYS,
            "pausedUntilNs.remove(set); giveUp(set);",
            "pausedUntilNs.remove(set);"),
        Scene.DEAD_MEMBER.catches(
            "a new epoch does not end the pause", RELAYS, "pausedUntilNs.remove(set);", ""));
  }

  private static List<ScriptedScene.Mutant> memory() {
    return List.of(
        Scene.DEAD_MOUNT.catches(
            "bytes stay for ever", RELAY, "staged.dropExpired(context.nowNs());", ""),
        Scene.SEVERAL_SETS.catches("a mount overfills its daemons", RELAYS, "< places", "< 99"),
        Scene.SEVERAL_SETS.catches(
            "a place counts as free before its member has answered",
            "replication.members.Staging",
            "!answered.contains(each.id())",
            "!asked.contains(each.id())"));
  }

  @ParameterizedTest
  @EnumSource
  void sceneHolds(Scene scene) {
    scene.run();
  }

  @ParameterizedTest
  @MethodSource("mutants")
  void mutantIsCaught(ScriptedScene.Mutant mutant) {
    mutant.assertCaught();
  }
}
