package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.vfs.VfsOptions;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Permissions;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.VolumeOptions;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Leaves all requests of one kind unanswered for ever, for each kind that a mount may send. With
 * the option {@code timeout}, every system call must return within 35 s, and the mount must end in
 * time. Time is virtual.
 *
 * <p>The kinds come from {@link Permissions}. A new kind fails here until a stage makes the mount
 * send it.
 */
class HungCallsTest {
  private static final long SECOND_NS = TimeUnit.SECONDS.toNanos(1);
  private static final long WRITE_BACK_NS = 10 * SECOND_NS;
  private static final int STRIDE = Integer.getInteger("hung.stride", 4);

  /** Only the real process or a mirror sends these, and no system call waits for them. */
  private static final Set<BodyCase> NOT_SIMULATED =
      EnumSet.of(
          BodyCase.BODY_NOT_SET,
          BodyCase.RENEW_CERTIFICATE,
          BodyCase.GET_VOLUME,
          BodyCase.SURVEY_SPACE,
          BodyCase.ADVANCE_MIRROR,
          BodyCase.ASK_SOURCE,
          BodyCase.LIST_CHANGES,
          BodyCase.DIFF_OBJECTS,
          BodyCase.DIGEST_OBJECT,
          BodyCase.DESCRIBE_CLIENT);

  private final Cluster cluster =
      new Cluster(
          1,
          3,
          2,
          Variants.production()
              .withCallTimeouts()
              .withSegments(SystemCallPrograms.SEGMENT_BYTES)
              .withRelayFrom(SystemCallPrograms.SEGMENT_BYTES / 2)
              .withPeers(this::wrap));
  private final MountNode mount = cluster.mounts().get(0);
  private SystemCallPrograms programs;
  private SystemCallPrograms rival;
  private boolean wrapped;

  /** Null while all requests are answered. */
  private BodyCase hanging;

  /** Whether hanging requests are executed, and only their answers stay away. */
  private boolean executed;

  private int hung;
  private boolean createsAreLate;

  static Stream<BodyCase> kinds() {
    return Arrays.stream(BodyCase.values())
        .filter(kind -> Permissions.senders(kind).contains(Role.CLIENT))
        .filter(kind -> !NOT_SIMULATED.contains(kind));
  }

  /** Every fourth kind, or all with {@code -Dhung.stride=1}. */
  static Stream<BodyCase> someKinds() {
    return kinds().gather(Gatherers.windowFixed(STRIDE)).map(List::getFirst);
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  @ParameterizedTest
  @MethodSource("kinds")
  @Tag("soak")
  void everyCallEndsIfARequestNeverArrives(BodyCase kind) {
    hang(kind);
  }

  @ParameterizedTest
  @MethodSource("someKinds")
  @Tag("long")
  void everyCallEndsIfAnAnswerNeverArrives(BodyCase kind) {
    executed = true;
    hang(kind);
  }

  @ParameterizedTest
  @MethodSource("kinds")
  @Tag("soak")
  void unmountEndsIfTheHangBeginsWithIt(BodyCase kind) {
    start();
    holdFile("open");
    hanging = kind;
    unmount();
  }

  /** Programs that failed early would leave their later calls untested. */
  @Test
  void noCallFailsWithoutAHang() {
    start();
    work();
    assertThat(programs.failures()).isEmpty();
  }

  private void hang(BodyCase kind) {
    start();
    hanging = kind;
    List<Runnable> stages =
        List.of(
            this::work,
            this::makeManyFiles,
            this::stream,
            this::readTree,
            this::markRead,
            this::exceedQuota,
            this::readSnapshot,
            this::share,
            this::recallBeforeTheGrant,
            this::clearLeases,
            this::reclaim,
            this::loseMember,
            this::missAnEpoch,
            this::loseSession);
    for (int i = 0; i < stages.size() && hung == 0; i++) {
      stages.get(i).run();
    }
    work();
    holdFile("open");
    unmount();
    assertThat(hung).as("requests of the kind %s", kind).isPositive();
  }

  private void start() {
    cluster.start();
    programs = new SystemCallPrograms(mount);
    rival = new SystemCallPrograms(cluster.mounts().get(1));
    rival.start(() ->
        rival.keepOpen(
            SystemCallPrograms.LOCKED, (inode, handle) -> rival.lock(inode, handle, false)));
    awaitPrograms();
  }

  // ---- the stages

  private void work() {
    programs.startAll();
    awaitPrograms();
  }

  /** So many in a row that the mount asks for a delegation. */
  private void makeManyFiles() {
    pass(2);
    programs.start(programs::makeManyFiles);
    awaitPrograms();
  }

  /** The program writes on while its first bytes are relayed. */
  private void stream() {
    programs.start(() ->
        programs.keepOpen(
            "stream",
            (inode, handle) -> {
              programs.fill(handle, SystemCallPrograms.SEGMENT_BYTES / 2);
              mount.fibers().sleep(SECOND_NS / 10);
              programs.write(inode, handle);
            }));
    awaitPrograms();
  }

  /** The other mount has written it, so this one fetches ahead. */
  private void readTree() {
    rival.start(rival::makeTree);
    awaitPrograms();
    programs.start(programs::readTree);
    awaitPrograms();
  }

  /** The other mount asks for the size of a file that is written here, then takes the file over. */
  private void share() {
    holdFile("shared");
    rival.start(() -> {
      rival.stat("shared");
      rival.withFile("shared", rival::write);
    });
    awaitPrograms();
    programs.start(() -> programs.withFile("shared", programs::read));
    awaitPrograms();
    pass(2);
  }

  private void exceedQuota() {
    if (hanging == BodyCase.GET_QUOTA_ROOM) {
      VolumeOptions.Builder tiny = VolumeOptions.newBuilder().setQuotaBytes(1);
      command(
          Request.newBuilder()
              .setConfigureVolume(ConfigureVolume.newBuilder().setName("volume").setOptions(tiny)));
      pass(2);
      work();
    }
  }

  private void readSnapshot() {
    if (hanging == BodyCase.LOCATE_OBJECTS) {
      CreateSnapshot.Builder create = CreateSnapshot.newBuilder().setVolume("volume").setName("s");
      int slot =
          command(Request.newBuilder().setCreateSnapshot(create))
              .getSnapshot()
              .getSnapshot()
              .getSlot();
      unmount();
      mount.host().crash();
      pass(1);
      wrapped = false;
      mount.start(root -> VfsOptions.rootInSnapshot(slot, root));
      cluster.await("the mount of the snapshot", 60, mount::isMounted);
      programs = new SystemCallPrograms(mount);
      programs.start(programs::readTree);
      awaitPrograms();
    }
  }

  private Reply command(Request.Builder request) {
    Reply[] answer = {null};
    cluster.ask(
        cluster.masters().leaderAddress(),
        request.build(),
        60 * SECOND_NS,
        reply -> answer[0] = reply);
    cluster.await("the command", 60, () -> answer[0] != null);
    assertThat(Replies.code(answer[0])).isEqualTo(ErrorCode.OK);
    return answer[0];
  }

  private void markRead() {
    if (hanging == BodyCase.MARK_READ) {
      programs.start(programs::markRead);
      awaitPrograms();
      pass(64);
    }
  }

  private void recallBeforeTheGrant() {
    createsAreLate = true;
    programs.start(() -> programs.withFile("late", programs::write));
    pass(1);
    rival.start(() -> rival.withFile("late", rival::write));
    awaitPrograms();
    createsAreLate = false;
  }

  private void clearLeases() {
    holdFile("cleared");
    ClearLeases clear = ClearLeases.newBuilder().setSession(mount.session()).build();
    Request request = Request.newBuilder().setClearLeases(clear).build();
    cluster.ask(cluster.masters().leaderAddress(), request, reply -> {});
    pass(1);
  }

  private void reclaim() {
    holdFile("reclaimed");
    restartMaster();
  }

  private void restartMaster() {
    MasterNode master = cluster.masters().leader();
    master.host().crash();
    master.start();
    pass(3);
  }

  private void loseMember() {
    holdFile("marked");
    pass(0.2);
    cluster.storages().get(2).kill(false);
    pass(6);
  }

  /** The member returns while the mount has no connection on which it could be told. */
  private void missAnEpoch() {
    cluster.network().cut("mount1", "master");
    cluster.storages().get(2).start();
    restartMaster();
    cluster.network().mend("mount1", "master");
    pass(5);
  }

  private void loseSession() {
    holdFile("lost");
    cluster.network().cut("mount1", "master");
    pass(13);
    cluster.network().mend("mount1", "master");
    pass(5);
  }

  /** As after SIGTERM. */
  private void unmount() {
    programs.start(() -> {
      long startNs = cluster.time().nowNs();
      mount.vfs().awaitWriteBack(WRITE_BACK_NS);
      assertThat(cluster.time().nowNs() - startNs)
          .as("the write-back before the unmount, in ns")
          .isLessThanOrEqualTo(WRITE_BACK_NS + SECOND_NS);
      mount.unmount();
    });
    awaitPrograms();
  }

  /** Leaves a file open, locked, and with bytes and times that are not written back. */
  private void holdFile(String name) {
    programs.start(() ->
        programs.keepOpen(
            name,
            (inode, handle) -> {
              programs.lock(inode, handle, false);
              programs.write(inode, handle);
              programs.setTimes(inode, handle);
            }));
    awaitPrograms();
  }

  /** A program makes several calls, and each may take its time. */
  private void awaitPrograms() {
    cluster.await("the programs", 300, () -> programs.haveEnded() && rival.haveEnded());
  }

  private void pass(double seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + (long) (seconds * SECOND_NS));
  }

  // ---- the network of the first mount

  private PeerDirectory wrap(String role, PeerDirectory peers) {
    if (!role.equals("mount") || wrapped) {
      return peers;
    }
    wrapped = true;
    return address ->
        (request, payload, timeoutNs, onReply) ->
            call(peers.peer(address), request, payload, timeoutNs, onReply);
  }

  private void call(
      Peer peer, Request request, Payload payload, long timeoutNs, Peer.ReplyHandler onReply) {
    if (request.getBodyCase() == hanging) {
      hung++;
      if (executed) {
        peer.call(request, payload, timeoutNs, (reply, body) -> body.release());
      } else {
        payload.release();
      }
      // As the transport does.
      later(
          timeoutNs,
          () -> onReply.onReply(Replies.failure(ErrorCode.TIMED_OUT, "it hangs"), Payload.EMPTY));
    } else if (createsAreLate && request.hasCreateInode()) {
      peer.call(
          request,
          payload,
          timeoutNs,
          (reply, body) -> later(2 * SECOND_NS, () -> onReply.onReply(reply, body)));
    } else {
      peer.call(request, payload, timeoutNs, onReply);
    }
  }

  private void later(long delayNs, Runnable task) {
    mount.host().after(delayNs, "answer", task);
  }
}
