package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.Applications.open;
import static io.lockstep.simulation.cluster.Applications.read;
import static io.lockstep.simulation.cluster.Applications.write;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SizeRules;
import io.lockstep.core.Token;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.simulation.explore.SizeVariant;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests writes that wait through an outage. If no master runs for longer than a lease lives, the
 * next lockd knows neither the lease nor a dirty mark, so it seals nothing (P13).
 */
class LateWriteTest {
  private enum Path {
    OPEN,
    BROKEN,
    SLOW
  }

  private final List<Runnable> delayed = new ArrayList<>();
  private Path writes = Path.OPEN;

  /** The next answer of this kind to the master waits in {@link #delayed}. */
  private BodyCase answeredLate = BodyCase.BODY_NOT_SET;

  /** The daemon whose heartbeats are lost. */
  private ByteString unheard;

  /** Whether mounts learn no configuration from the master. */
  private boolean deaf;

  private Cluster cluster;
  private Applications applications;
  private MountNode reader;
  private String found;

  /** What the other mount does just before the late write goes on. */
  private Applications.Task meanwhile = () -> {};

  @AfterEach
  void stop() {
    cluster.close();
  }

  /** A hard mount would report its lease to the next lockd. */
  private static Variants losingLeases() {
    return Variants.production().withCallTimeouts();
  }

  @ParameterizedTest
  @EnumSource(names = {"BROKEN", "SLOW"})
  @Tag("long")
  void hardMountFinishesItsWrite(Path path) {
    start(Variants.production());
    assertThat(writeAcrossAnOutage(path)).isEqualTo(ErrorCode.OK);
    assertThat(readElsewhere()).isEqualTo("newest");
  }

  @Test
  @Tag("long")
  void hardMountSparesNewerBytes() {
    start(Variants.production());
    assertThat(overwriteBeforeALateWrite()).isEqualTo("theirs");
  }

  @Test
  void writeIsNotRepeatedAfterItsLease() {
    start(losingLeases());
    assertThat(writeAcrossAnOutage(Path.BROKEN)).isEqualTo(ErrorCode.IO_ERROR);
    pass(15);
    assertThat(readElsewhere()).isEqualTo("old");
  }

  @Test
  void writeThatArrivesAfterItsLeaseIsNotConfirmed() {
    start(losingLeases());
    assertThat(writeAcrossAnOutage(Path.SLOW)).isEqualTo(ErrorCode.IO_ERROR);
  }

  @Test
  void mutantThatFinishesItsWritesIsCaught() {
    start(
        new CoherenceRules() {
          @Override
          public boolean finishesWrite(boolean leaseValid) {
            return true;
          }
        });
    assertThat(writeAcrossAnOutage(Path.BROKEN)).isEqualTo(ErrorCode.OK);
    assertThat(readElsewhere()).as("what fsync has confirmed").isNotEqualTo("newest");
  }

  @Test
  void fenceKeepsALateWriteFromNewerBytes() {
    start(losingLeases().with(new TokensAlone()));

    assertThat(overwriteBeforeALateWrite()).isEqualTo("theirs");
  }

  /** The fence of terms would stop the late write first. */
  private static class TokensAlone extends MarkRules {
    @Override
    public SizeRules sizes() {
      return SizeVariant.NO_FENCE.rules();
    }
  }

  @Test
  void mutantThatTakesAnOlderTokenIsCaught() {
    MarkRules mutant =
        new TokensAlone() {
          @Override
          protected boolean isFenced(ObjectMarks marks, Token token) {
            return false;
          }
        };
    start(losingLeases().with(mutant));
    assertThat(overwriteBeforeALateWrite()).isEqualTo("newest");
  }

  @Test
  void writeThatWaitsThroughAPowerCutKeepsItsSize() {
    start(Variants.production());
    cutPowerUnderAWrite(cluster.storages());

    assertThat(finishTheWrite()).isEqualTo("newest");
  }

  /** The third member has run all the time, and is heard again just before the set would open. */
  @Test
  void writeKeepsItsSizeIfAMemberIsInStepAfterAll() {
    start(Variants.production());
    unheard = Convert.message(cluster.storages().get(2).id());
    answeredLate = BodyCase.LIST_MARKS;
    cutPowerUnderAWrite(cluster.storages().subList(0, 2));
    cluster.await("the master to list the dirty files", 10, () -> !delayed.isEmpty());
    // Until the others have healed, the mount would fail its write for lack of replicas.
    deaf = true;
    unheard = null;
    cluster
        .masters()
        .leader()
        .host()
        .after(TimeUnit.SECONDS.toNanos(2), "the late answer", delayed.get(0));

    assertThat(finishTheWrite()).isEqualTo("newest");
  }

  private void cutPowerUnderAWrite(List<StorageNode> members) {
    MountNode writer = cluster.mounts().get(0);
    applications.on(
        writer,
        () -> {
          long handle = open(writer).handle();
          write(writer, handle, "old");
          writer.vfs().files().fsync(handle, true);
          writes = Path.BROKEN;
          write(writer, handle, "newest");
          writer.vfs().files().fsync(handle, true);
        });
    cluster.await("the first sync", 10, () -> writes == Path.BROKEN);
    members.forEach(node -> node.kill(true));
    pass(1);
    applications.on(reader, () -> read(reader, open(reader).handle()));
    pass(3);
    members.forEach(StorageNode::start);
  }

  private String finishTheWrite() {
    pass(4);
    deaf = false;
    writes = Path.OPEN;
    applications.await(2);
    return readElsewhere();
  }

  /** A member restarts while the dirty files are listed, so a second round opens the set. */
  @Test
  void abandonedRoundChangesNoSize() {
    start(Variants.production());
    MountNode writer = cluster.mounts().get(0);
    applications.on(writer, () -> writeDurably(writer, "old"));
    applications.await(1);
    cluster.storages().forEach(node -> node.kill(true));
    answeredLate = BodyCase.LIST_MARKS;
    pass(4);
    cluster.storages().forEach(StorageNode::start);
    cluster.await("the master to list the dirty files", 10, () -> !delayed.isEmpty());
    cluster.storages().get(2).kill(false);
    cluster.storages().get(2).start();
    applications.on(writer, () -> writeDurably(writer, "newest"));
    applications.await(2);
    pass(2);
    cluster.masters().leader().host().after(0, "the late answer", delayed.get(0));
    pass(1);
    assertThat(readElsewhere()).isEqualTo("newest");
  }

  private static void writeDurably(MountNode mount, String text) throws Outcome {
    long handle = open(mount).handle();
    write(mount, handle, text);
    mount.vfs().files().fsync(handle, true);
  }

  private String overwriteBeforeALateWrite() {
    meanwhile = () -> write(reader, open(reader).handle(), "theirs");
    writeAcrossAnOutage(Path.SLOW);
    pass(15);
    return readElsewhere();
  }

  private void start(CoherenceRules rules) {
    EagerLockHooks hooks =
        new EagerLockHooks() {
          @Override
          public CoherenceRules coherence() {
            return rules;
          }
        };
    start(losingLeases().withLeases(mount -> hooks));
  }

  private void start(Variants variants) {
    variants.withPushes(push -> !deaf || !push.hasSetConfig());
    cluster =
        new Cluster(
            1,
            3,
            2,
            variants.withPeers(
                (role, peers) -> role.equals("mount") ? hindered(peers) : betweenServers(peers)));
    cluster.start();
    applications = new Applications(cluster);
    reader = cluster.mounts().get(1);
  }

  /** Returns how the write and its fsync have ended. */
  private ErrorCode writeAcrossAnOutage(Path path) {
    MountNode writer = cluster.mounts().get(0);
    applications.on(writer, () -> write(writer, open(writer).handle(), "old"));
    applications.await(1);
    // The post-op clears the mark, and the lease stays.
    pass(2);
    writes = path;
    Applications late = new Applications(cluster);
    late.asOneCall(
        writer,
        () -> {
          long handle = open(writer).handle();
          write(writer, handle, "newest");
          writer.vfs().files().fsync(handle, true);
        });
    pass(1);
    MasterNode master = cluster.masters().nodes().get(0);
    master.host().crash();
    pass(12);
    master.start();
    pass(5);
    assertThat(readElsewhere()).isEqualTo("old");
    writes = Path.OPEN;
    applications.on(reader, meanwhile);
    applications.await(3);
    writer.host().after(0, "the late write", () -> delayed.forEach(Runnable::run));
    late.await(1);
    return late.codes().get(0);
  }

  private String readElsewhere() {
    int before = applications.codes().size();
    applications.on(reader, () -> found = read(reader, open(reader).handle()));
    applications.await(before + 1);
    assertThat(applications.codes()).containsOnly(ErrorCode.OK);
    return found;
  }

  private void pass(int seconds) {
    long untilNs = cluster.time().nowNs() + TimeUnit.SECONDS.toNanos(seconds);
    cluster.await("time to pass", seconds + 1, () -> cluster.time().nowNs() >= untilNs);
  }

  private PeerDirectory betweenServers(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          if (request.getDaemonHeartbeat().getDaemon().equals(unheard)) {
            onReply.onReply(Replies.failure(ErrorCode.TIMED_OUT, ""), payload);
          } else if (request.getBodyCase() == answeredLate) {
            answeredLate = BodyCase.BODY_NOT_SET;
            peers
                .peer(address)
                .call(
                    request,
                    payload,
                    timeoutNs,
                    (reply, bytes) -> delayed.add(() -> onReply.onReply(reply, bytes)));
          } else {
            peers.peer(address).call(request, payload, timeoutNs, onReply);
          }
        };
  }

  private PeerDirectory hindered(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          Runnable call = () -> peers.peer(address).call(request, payload, timeoutNs, onReply);
          boolean hindered =
              request.hasWriteObject()
                  || (unheard != null && request.hasSyncObjects())
                  || (deaf && request.hasGetSetConfigs());
          switch (hindered ? writes : Path.OPEN) {
            case OPEN -> call.run();
            case SLOW -> delayed.add(call);
            case BROKEN -> {
              payload.release();
              onReply.onReply(Replies.failure(ErrorCode.DISCONNECTED, ""), Payload.EMPTY);
            }
          }
        };
  }
}
