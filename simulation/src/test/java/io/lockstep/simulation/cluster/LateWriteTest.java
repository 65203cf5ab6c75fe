package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.Applications.open;
import static io.lockstep.simulation.cluster.Applications.read;
import static io.lockstep.simulation.cluster.Applications.write;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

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

  @Test
  void writeIsNotRepeatedAfterItsLease() {
    start(Variants.production());
    assertThat(writeAcrossAnOutage(Path.BROKEN)).isEqualTo(ErrorCode.IO_ERROR);
    pass(15);
    assertThat(readElsewhere()).isEqualTo("old");
  }

  @Test
  void writeThatArrivesAfterItsLeaseIsNotConfirmed() {
    start(Variants.production());
    assertThat(writeAcrossAnOutage(Path.SLOW)).isEqualTo(ErrorCode.IO_ERROR);
  }

  @Test
  void mutantThatFinishesItsWritesIsCaught() {
    EagerLockHooks mutant =
        new EagerLockHooks() {
          @Override
          public CoherenceRules coherence() {
            return new CoherenceRules() {
              @Override
              public boolean finishesWrite(boolean leaseValid) {
                return true;
              }
            };
          }
        };
    start(Variants.production().withLeases(mount -> mutant));
    assertThat(writeAcrossAnOutage(Path.BROKEN)).isEqualTo(ErrorCode.OK);
    assertThat(readElsewhere()).as("what fsync has confirmed").isNotEqualTo("newest");
  }

  @Test
  void fenceKeepsALateWriteFromNewerBytes() {
    start(Variants.production());
    assertThat(overwriteBeforeALateWrite()).isEqualTo("theirs");
  }

  @Test
  void mutantThatTakesAnOlderTokenIsCaught() {
    MarkRules mutant =
        new MarkRules() {
          @Override
          protected boolean isFenced(ObjectMarks marks, Token token) {
            return false;
          }
        };
    start(Variants.production().with(mutant));
    assertThat(overwriteBeforeALateWrite()).isEqualTo("newest");
  }

  /**
   * The recall makes the writer report its size. Settling then lowers it to that of the members.
   */
  @Test
  void writeThatWaitsThroughAPowerCutKeepsItsSize() {
    start(Variants.production());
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
    cluster.storages().forEach(node -> node.kill(true));
    pass(1);
    applications.on(reader, () -> read(reader, open(reader).handle()));
    pass(1);
    cluster.storages().forEach(StorageNode::start);
    pass(3);
    writes = Path.OPEN;
    applications.await(2);
    assertThat(readElsewhere()).isEqualTo("newest");
  }

  private String overwriteBeforeALateWrite() {
    meanwhile = () -> write(reader, open(reader).handle(), "theirs");
    writeAcrossAnOutage(Path.SLOW);
    pass(15);
    return readElsewhere();
  }

  private void start(Variants variants) {
    cluster = new Cluster(1, 3, 2, variants.withPeers((role, peers) -> hindered(peers)));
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
    late.on(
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

  private PeerDirectory hindered(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          Runnable call = () -> peers.peer(address).call(request, payload, timeoutNs, onReply);
          switch (request.hasWriteObject() ? writes : Path.OPEN) {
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
