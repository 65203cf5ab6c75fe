package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A leader below the oldest served level changes nothing until it is told to migrate (P19). */
class MigrationTest {
  private static final Request STATUS =
      Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build();

  private VirtualMaster master;
  private long session;

  private void begin(int level, boolean mounted) throws IOException {
    VirtualMaster former = new VirtualMaster(3);
    former.createVolume("v", 3);
    session = mounted ? former.openSession("v").getSession() : 0;
    master = former.restartedAfterRelease(level);
  }

  private static Request raise(boolean forced) {
    Request.Builder raise = Request.newBuilder();
    raise.getRaiseLevelBuilder().setLevel(FeatureLevel.HIGHEST).setForced(forced);
    return raise.build();
  }

  private Reply ask(Request request, Role role, int known) {
    PeerIdentity peer =
        new PeerIdentity(role, Holder.OF_SECRET, "test", 0, 0, null, 0, _ -> true, known);
    return master.result(MasterRig.send(master.server, request, peer));
  }

  private void isRefused(Request request, Role role, int known, ErrorCode code) {
    Reply reply = ask(request, role, known);
    assertThat(Replies.code(reply)).as("the answer to %s", role).isEqualTo(code);
    assertThat(reply.getMessage()).endsWith(FeatureLevel.TWO_WAYS);
  }

  @Test
  void commandsFailAndOlderProcessesWaitWhileNothingIsLogged() throws IOException {
    begin(FeatureLevel.FIFTH, true);
    assertThat(master.server.isLeading()).as("it serves").isFalse();
    List<LogEntry> before = List.copyOf(master.log.entries);
    int old = FeatureLevel.OLDEST_SERVED;
    int now = FeatureLevel.HIGHEST;

    isRefused(STATUS, Role.ADMIN, now, ErrorCode.WRONG_VERSION);
    isRefused(master.create(session, 1, "f", false), Role.CLIENT, old, ErrorCode.NOT_LEADER);
    isRefused(master.daemons.getFirst().registration(), Role.STORAGE, now, ErrorCode.NOT_LEADER);
    isRefused(raise(true), Role.ADMIN, old, ErrorCode.NOT_LEADER);
    master.agent.pass(TimeUnit.MINUTES.toNanos(1));

    assertThat(master.log.entries).isEqualTo(before);
    assertThat(master.lockd.firstTerm).isNotDone();
  }

  @ParameterizedTest
  @ValueSource(ints = {FeatureLevel.FIRST, FeatureLevel.THIRD, FeatureLevel.FIFTH})
  void oneRaisePassesOverOldDaemonsAndTheLeaderThenServes(int level) throws IOException {
    begin(level, false);
    assertThat(master.call(STATUS).getClusterStatus().getLevel()).isEqualTo(level);
    int before = master.log.entries.size();

    master.ok(raise(false));

    assertThat(master.ok(STATUS).getClusterStatus().getLevel()).isEqualTo(FeatureLevel.HIGHEST);
    master.ok(raise(false));
    assertThat(
            master.log.entries.stream().skip(before).flatMap(e -> e.getOperationsList().stream()))
        .filteredOn(operation -> operation.hasRaiseLevel())
        .hasSize(1);
    master.awaitService();
    master.createVolume("new", 3);
    master.openSession("v");
  }

  @Test
  void mountThatWasNeverUnmountedNeedsForceAndThenExpires() throws IOException {
    begin(FeatureLevel.FIFTH, true);
    Reply refused = master.call(raise(false));
    assertThat(master.log.level()).as("the level beside a mount").isEqualTo(FeatureLevel.FIFTH);
    assertThat(Replies.code(refused)).isEqualTo(ErrorCode.RESOURCE_BUSY);
    assertThat(refused.getMessage()).contains("the mount on h:");

    master.ok(raise(true));

    master.awaitService();
    assertThat(master.term.sessions()).as("lockd waits for it").containsExactly(session);
    master.until("the session ends", () -> !master.lockd.ended.isEmpty());
    assertThat(master.lockd.ended).containsExactly(new FakeLockd.Ended(session, false));
    assertThat(master.context().catalogue(Catalogue::sessions)).isEmpty();
  }

  @Test
  void restoreMigratesByItself() throws IOException {
    begin(FeatureLevel.THIRD, true);
    master = master.restored();
    assertThat(master.log.level()).as("the restored level").isEqualTo(FeatureLevel.OLDEST_SERVED);
    assertThat(master.ok(STATUS).getClusterStatus().getSessionsList()).isEmpty();
  }

  enum Mutant {
    SERVES_AT_ANY_LEVEL(
        "server.MetadataServer",
        "catalogue.level() >= FeatureLevel.OLDEST_SERVED",
        "!isNew(catalogue) || catalogue.level() >= FeatureLevel.OLDEST_SERVED",
        "it serves"),
    FAILS_OLDER_MOUNTS(
        "server.Migration", "peer.level() < FeatureLevel.HIGHEST", "false", "the answer to client"),
    ENDS_DAEMONS(
        "server.Migration", "peer.role() == Role.STORAGE", "false", "the answer to storage"),
    NEEDS_NO_FORCE("server.Migration", "asked.getForced()", "true", "beside a mount"),
    WAITS_FOR_OLD_RECORDS("catalogue.Levels", "raise.getForced()", "false", "runs version old"),
    RESTORES_THE_OLD_LEVEL(
        "catalogue.Restoring",
        "Levels.forced(FeatureLevel.OLDEST_SERVED)",
        "Levels.forced(FeatureLevel.FIRST)",
        "the restored level");

    @SuppressWarnings("ImmutableEnumChecker")
    private final Patch patch;

    private final String symptom;

    Mutant(String name, String right, String wrong, String symptom) {
      this.patch = Patch.of("io.lockstep.metadata." + name, right, wrong);
      this.symptom = symptom;
    }
  }

  private static void playAll() throws IOException {
    new MigrationTest().commandsFailAndOlderProcessesWaitWhileNothingIsLogged();
    new MigrationTest().mountThatWasNeverUnmountedNeedsForceAndThenExpires();
    new MigrationTest().restoreMigratesByItself();
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void mutantIsCaught(Mutant mutant) {
    assertThat(mutant.patch.assertCaughtBy(MigrationTest::playAll)).contains(mutant.symptom);
  }
}
