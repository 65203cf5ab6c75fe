package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.Applications.open;
import static io.lockstep.simulation.cluster.Applications.read;
import static io.lockstep.simulation.cluster.Applications.write;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevertSnapshot;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how a mount comes back after the master has ended its session (P13, P16). */
class CutOffMountTest {
  private static final long SECOND_NS = 1_000_000_000L;

  private Cluster cluster;
  private Applications applications;
  private MountNode mount;
  private long handle;
  private long firstSession;
  private boolean namesFormerSession = true;
  private Predicate<Request> lost = request -> false;

  /** The mount has two files open. One is as in the snapshot, so a revert keeps its inode. */
  @BeforeEach
  void cutOff() {
    cluster =
        new Cluster(
            1,
            1,
            1,
            Variants.production()
                .withPeers((role, peers) -> role.equals("mount") ? lossy(peers) : peers));
    cluster.start();
    applications = new Applications(cluster);
    mount = cluster.mounts().get(0);
    firstSession = mount.session();
    long root = mount.vfs().options().root();
    run(() -> handle = open(mount).handle());
    run(() -> write(mount, handle, "old"));
    ask(
        Request.newBuilder()
            .setCreateSnapshot(CreateSnapshot.newBuilder().setVolume("volume").setName("s")));
    run(() -> mount.vfs().files().fsync(handle, true));
    run(() ->
        mount
            .vfs()
            .files()
            .createTemporary(Caller.getDefaultInstance(), root, 0600, OpenMode.READ_WRITE));
    assertThat(applications.codes()).containsOnly(ErrorCode.OK);
    lost = request -> true;
    pass(15);
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  @Test
  void mountGoesOnWithItsOpenFilesInANewSession() {
    assertThat(comeBackAndWrite("later")).isEqualTo(ErrorCode.OK);
    assertThat(mount.session()).isNotEqualTo(firstSession);
    assertThat(readOnNewMount()).isEqualTo("later");
  }

  @Test
  void mountThatMissedARevertWritesNothingMore() {
    revert();
    assertThat(comeBackAndWrite("later")).isNotEqualTo(ErrorCode.OK);
    assertThat(mount.session()).isEqualTo(firstSession);
    assertThat(readOnNewMount()).isEqualTo("old");
  }

  @Test
  void notNamingTheFormerSessionIsCaught() {
    namesFormerSession = false;
    revert();
    comeBackAndWrite("later");
    assertThat(readOnNewMount()).isEqualTo("later");
  }

  @Test
  void newSessionAgesWhileTheOpenFilesAreReported() {
    lost = request -> request.getSession() > firstSession;
    cluster.await("a new session", 10, () -> mount.session() != firstSession);
    // Each of the two reports fails after 5 s. The master ends the session after 10 s.
    pass(11);
    assertThat(mount.isLeaseValid()).isFalse();
    assertThat(comeBackAndWrite("later")).isEqualTo(ErrorCode.OK);
  }

  private ErrorCode comeBackAndWrite(String text) {
    lost = request -> false;
    pass(5);
    return run(() -> write(mount, handle, text));
  }

  private String readOnNewMount() {
    mount.host().crash();
    mount.start();
    cluster.await("the mount", 10, mount::isMounted);
    String[] found = new String[1];
    run(() -> found[0] = read(mount, open(mount).handle()));
    return found[0];
  }

  private void revert() {
    ask(
        Request.newBuilder()
            .setRevertSnapshot(
                RevertSnapshot.newBuilder().setVolume("volume").setName("s").setRequestId(1)));
  }

  private PeerDirectory lossy(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          if (lost.test(request)) {
            payload.release();
            onReply.onReply(Replies.failure(ErrorCode.DISCONNECTED, "cut"), Payload.EMPTY);
            return;
          }
          Request.Builder sent = request.toBuilder();
          if (sent.hasOpenSession() && !namesFormerSession) {
            sent.getOpenSessionBuilder().clearFormerSession();
          }
          peers.peer(address).call(sent.build(), payload, timeoutNs, onReply);
        };
  }

  private void ask(Request.Builder request) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    cluster.ask(
        cluster.masters().leaderAddress(), request.build(), 30 * SECOND_NS, answer::complete);
    cluster.await("an answer", 40, answer::isDone);
    assertThat(answer.join()).matches(Replies::isOk);
  }

  private ErrorCode run(Applications.Task task) {
    int before = applications.codes().size();
    applications.on(mount, task);
    applications.await(before + 1);
    return applications.codes().get(before);
  }

  private void pass(int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + seconds * SECOND_NS);
  }
}
