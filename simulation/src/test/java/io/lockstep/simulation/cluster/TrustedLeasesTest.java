package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.Applications.open;
import static io.lockstep.simulation.cluster.Applications.write;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.Files;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.Request;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that lockd gives nothing to others on which a living mount still relies (P5). */
class TrustedLeasesTest {
  private static final long SECOND_NS = 1_000_000_000L;

  private final Variants variants = Variants.production();
  private Cluster cluster;
  private Applications applications;
  private MountNode holder;
  private MountNode rival;
  private Files.Created held;
  private long session;
  private boolean deaf;
  private boolean dismissed;

  /** The requests whose failures the holder takes for successes. */
  private Predicate<Request> mutant = request -> false;

  /** The requests of the holder that never arrive. */
  private Predicate<Request> lost = request -> false;

  @AfterEach
  void close() {
    cluster.close();
  }

  private void start() {
    variants.withPushes(push -> !deaf);
    variants.withPeers((role, peers) -> role.equals("mount") ? lossy(peers) : peers);
    cluster = new Cluster(1, 1, 2, variants);
    cluster.start();
    applications = new Applications(cluster);
    holder = cluster.mounts().get(0);
    rival = cluster.mounts().get(1);
    session = holder.session();
    pass(2);
    run(holder, () -> held = open(holder));
  }

  /** The holder never hears of the end of its session: a cut may begin at any moment. */
  private PeerDirectory lossy(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          Runnable fail =
              () ->
                  onReply.onReply(
                      mutant.test(request)
                          ? Replies.OK
                          : Replies.failure(ErrorCode.DISCONNECTED, "cut"),
                      Payload.EMPTY);
          if (request.getSession() == session && lost.test(request)) {
            fail.run();
            return;
          }
          peers
              .peer(address)
              .call(
                  request,
                  payload,
                  timeoutNs,
                  (reply, body) -> {
                    boolean refused =
                        request.hasRenewSession() && Replies.code(reply) == ErrorCode.BUSY;
                    dismissed |= refused;
                    if (refused || Replies.code(reply) == ErrorCode.SESSION_ENDED) {
                      fail.run();
                    } else {
                      onReply.onReply(reply, body);
                    }
                  });
        };
  }

  private void pass(int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + seconds * SECOND_NS);
  }

  private void run(MountNode mount, Applications.Task task) {
    int before = applications.codes().size();
    applications.on(mount, task);
    applications.await(before + 1);
    assertThat(applications.codes()).containsOnly(ErrorCode.OK);
  }

  private void restartMaster() {
    MasterNode master = cluster.masters().nodes().get(0);
    master.host().crash();
    master.start();
  }

  private static void lock(MountNode mount, Files.Created file) throws Outcome {
    LockSpec all =
        new LockSpec(file.attributes().getInode(), false, 1, 0, Long.MAX_VALUE, mount.run());
    CompletableFuture<ErrorCode> done = new CompletableFuture<>();
    mount.vfs().locks().set(file.handle(), all, LockAction.LOCK_WRITE, true, done::complete);
    assertThat(mount.fibers().await(done, 40 * SECOND_NS)).isTrue();
    assertThat(done.join()).isEqualTo(ErrorCode.OK);
  }

  private void ignoreRecall() {
    long root = holder.vfs().options().root();
    ByteString name = ByteString.copyFromUtf8("file");
    run(holder, () -> holder.vfs().lookup(root, name));
    deaf = true;
    applications.on(rival, () -> rival.vfs().unlink(Caller.getDefaultInstance(), root, name));
  }

  private boolean hasItsLock() throws Outcome {
    return holder.vfs().files().get(held.handle()).descriptor().begin().hasItsLocks();
  }

  /** Returns whether the holder relies on its leases when the rival's change is answered. */
  private boolean reliesAfterIgnoredRecall() {
    start();
    ignoreRecall();
    applications.await(3);
    assertThat(applications.codes()).containsOnly(ErrorCode.OK);
    return holder.isLeaseValid();
  }

  @Test
  void sessionThatIgnoresARecallEndsOnlyWhenItsLeasesHaveRunOut() {
    assertThat(reliesAfterIgnoredRecall()).isFalse();
  }

  @Test
  void confirmingItsRenewalsIsCaught() {
    mutant = Request::hasRenewSession;
    assertThat(reliesAfterIgnoredRecall()).isTrue();
  }

  @Test
  void newLeaderKeepsTheLocksOfADismissedSession() throws Outcome {
    start();
    run(holder, () -> lock(holder, held));
    ignoreRecall();
    cluster.await("a refused renewal", 20, () -> dismissed);
    restartMaster();
    pass(15);

    assertThat(applications.codes()).hasSize(4).containsOnly(ErrorCode.OK);
    assertThat(holder.isLeaseValid()).isTrue();
    assertThat(hasItsLock()).isTrue();
  }

  /** Returns what the holder reads after the rival has written "new". */
  private String readUnderUnreportedLease() {
    start();
    run(holder, () -> write(holder, held.handle(), "old"));
    // A lease that is in use is not released.
    String[] found = new String[1];
    applications.on(
        holder,
        () -> {
          while (true) {
            try {
              found[0] = Applications.read(holder, held.handle());
            } catch (Outcome e) {
              found[0] = e.code().name();
            }
            holder.fibers().sleep(SECOND_NS / 10);
          }
        });
    pass(5);
    lost = Request::hasReclaimLeases;
    restartMaster();
    run(rival, () -> write(rival, open(rival).handle(), "newer"));
    found[0] = "nothing";
    pass(1);
    return found[0];
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void renewalsDoNotExtendALeaseOfWhichANewLockdHasNotHeard(boolean timeouts) {
    if (timeouts) {
      variants.withCallTimeouts();
    }
    assertThat(readUnderUnreportedLease()).isIn("nothing", "newer");
  }

  private void passOnUnreportedLock() {
    start();
    run(holder, () -> lock(holder, held));
    lost = Request::hasReclaimLocks;
    restartMaster();
    run(rival, () -> lock(rival, open(rival)));
  }

  /** Returns whether a holder with a timeout relies on its lock when the rival has got it. */
  private boolean reliesOnUnreportedLock() throws Outcome {
    variants.withCallTimeouts();
    passOnUnreportedLock();
    return hasItsLock();
  }

  /** It drops the lock only when its next session has claimed it in vain (P32). */
  @Test
  void hardMountPausesUnderAFileLockOfWhichANewLockdHasNotHeard() {
    passOnUnreportedLock();
    assertThat(holder.isLeaseValid()).isFalse();
    Applications late = new Applications(cluster);
    late.on(holder, () -> write(holder, held.handle(), "late"));
    late.await(1);
    assertThat(late.codes()).doesNotContain(ErrorCode.OK);
    run(rival, () -> assertThat(Applications.read(rival, open(rival).handle())).isEmpty());
  }

  @Test
  void renewalsDoNotExtendAFileLockOfWhichANewLockdHasNotHeard() throws Outcome {
    assertThat(reliesOnUnreportedLock()).isFalse();
  }

  @Test
  void countingAnUnansweredReportOfLeasesIsCaught() {
    // lockd waits for the report of a hard mount, or for the end of its session (P32).
    variants.withCallTimeouts();
    mutant = Request::hasReclaimLeases;
    assertThat(readUnderUnreportedLease()).isEqualTo("old");
  }

  @Test
  void countingAnUnansweredReportOfLocksIsCaught() throws Outcome {
    mutant = Request::hasReclaimLocks;
    assertThat(reliesOnUnreportedLock()).isTrue();
  }
}
