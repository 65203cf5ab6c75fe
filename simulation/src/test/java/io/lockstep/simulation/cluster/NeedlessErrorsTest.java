package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ReturnStage.ROOT;
import static io.lockstep.simulation.cluster.ReturnStage.begin;
import static io.lockstep.simulation.cluster.ReturnStage.name;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An outage fails no call whose work is in conflict with no other mount's (P32, P33). */
class NeedlessErrorsTest {
  private static final int SEGMENT = 4096;

  @Test
  @Tag("long")
  void writeSurvivesAReportToANewLockdThatHasEndedTheSession() {
    reportAfterTheEnd();
    Patch bug =
        Patch.of("io.lockstep.lockd.server.LeaseService", "!table.isOpen(session)", "session == 0");
    assertThat(bug.assertCaughtBy(NeedlessErrorsTest::reportAfterTheEnd))
        .contains("the write succeeds");
  }

  private static void reportAfterTheEnd() {
    try (ReturnStage it = new ReturnStage() {}) {
      long session = it.away.session();
      long guard = it.lock(it.away, "guard");
      long handle = it.open(it.away, "file");
      it.end(write(it, handle, 0, "old"));
      it.cluster.network().cut("mount1", "storage1");
      CompletableFuture<?> call = write(it, handle, 0, "new");
      // Had the lease ended under the old lockd, nobody could tell who has used this lock since.
      it.set(it.away, guard, LockAction.UNLOCK);
      it.ignored =
          request ->
              request.getSession() == session
                  && (request.hasReclaimLeases() || request.hasReclaimLocks());
      it.restartMaster(0);
      it.pass(3);
      it.ignored = request -> request.getSession() == session;
      it.cluster.await("the end of the session", 15, () -> !it.isOpen(session));
      it.ignored = request -> request.getSession() == session && !request.hasReclaimLeases();
      it.pass(2);
      it.ignored = request -> false;
      it.mend();

      assertThat(it.succeeds(call)).as("the write succeeds").isTrue();
      long theirs = it.open(it.other, "file");
      assertThat(it.end(begin(it.other, () -> Applications.read(it.other, theirs))))
          .isEqualTo("new");
    }
  }

  @Test
  @Tag("long")
  void syncedWriteThatWaitsOnlyForItsReportOutlastsTheLease() {
    expireDuringASecondReport();
    Patch bug =
        Patch.of("io.lockstep.replication.writes.FileWrites", "|| syncs.awaitsMaster()", "");
    assertThat(bug.assertCaughtBy(NeedlessErrorsTest::expireDuringASecondReport))
        .contains("the write succeeds");
  }

  private static void expireDuringASecondReport() {
    try (ReturnStage it = new ReturnStage(1, Variants.production().withSegments(SEGMENT)) {}) {
      long handle = it.open(it.away, "file");
      it.end(write(it, handle, SEGMENT, "old"));
      long theirs = it.open(it.other, "file");
      it.run(it.other, () -> Applications.write(it.other, theirs, "takes the lease"));
      it.pass(2);
      // Under a new lease, synced writes to a segment wait until the master has their times.
      it.ignored = Request::hasRefreshInodes;
      CompletableFuture<?> first = write(it, handle, SEGMENT, "one");
      it.pass(1);
      CompletableFuture<?> second = write(it, handle, SEGMENT, "two");
      it.pass(1);
      assertThat(first).isNotDone();
      int[] reports = {0};
      it.ignored = request -> request.hasRefreshInodes() && ++reports[0] > 1;
      it.end(first);
      assertThat(second).isNotDone();
      it.expire();
      it.ignored = request -> false;
      it.mend();

      assertThat(it.succeeds(second)).as("the write succeeds").isTrue();
    }
  }

  @Test
  @Tag("long")
  void unsentBytesOfADeletedFileAreNoLoss() {
    deleteBeforeTheBytesArrive();
    Patch bug = Patch.of("io.lockstep.replication.writes.Losses", "deleted = true;", "");
    assertThat(bug.assertCaughtBy(NeedlessErrorsTest::deleteBeforeTheBytesArrive))
        .contains("are lost");
  }

  private static void deleteBeforeTheBytesArrive() {
    try (ReturnStage it = new ReturnStage() {}) {
      it.getDelegation();
      it.exists(it.away, "file");
      it.cluster.network().cut("mount1", "storage1");
      long handle = it.open(it.away, "file");
      long inode = it.end(begin(it.away, () -> it.away.vfs().files().inode(handle)));
      it.run(it.away, () -> Applications.write(it.away, handle, "unsent"));
      // A file that is released while it is young stays open for as long as its lease.
      it.pass(8);
      it.run(it.away, () -> it.away.vfs().files().release(handle));
      it.run(it.away, () -> it.away.vfs().unlink(ROOT, it.root, name("file")));
      it.pass(20);
      Attributes left =
          it.cluster.masters().read(state -> new Namespace().attributes(state, inode));
      assertThat(left).isNull();
      it.mend();

      it.run(it.away, () -> it.away.vfs().fsyncDirectory(it.root));
    }
  }

  @Test
  @Tag("long")
  void callInASecondOutageIsNotBlamedForALockLostInTheFirst() {
    expireAgainBeforeTheNextRenewal();
    Patch bug = Patch.of("io.lockstep.fs.client.MasterSession", "verdictNs = nowNs();", "");
    assertThat(bug.assertCaughtBy(NeedlessErrorsTest::expireAgainBeforeTheNextRenewal))
        .contains("has lost its file locks");
  }

  private static void expireAgainBeforeTheNextRenewal() {
    try (ReturnStage it = new ReturnStage() {}) {
      it.lock(it.away, "guard");
      it.expire();
      CompletableFuture<?> guarded = it.mkdir(it.away, "guarded");
      it.lock(it.other, "guard");
      it.cluster.network().mendAll();
      assertThat(it.succeeds(guarded)).as("a call under the lost lock").isFalse();
      it.expire();
      CompletableFuture<?> later = it.mkdir(it.away, "later");
      it.pass(1);
      it.mend();

      it.end(later);
      assertThat(it.exists(it.other, "later")).isTrue();
    }
  }

  /** Begins a synced write on the first mount. */
  private static CompletableFuture<?> write(ReturnStage it, long handle, long offset, String text) {
    ByteBuffer bytes = ByteBuffer.wrap(text.getBytes(UTF_8));
    return begin(it.away, () -> it.away.vfs().files().write(handle, offset, bytes, true));
  }
}
