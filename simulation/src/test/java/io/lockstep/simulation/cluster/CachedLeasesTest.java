package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what a reader keeps, and when it lets go (P20). Each rule runs with its mutant, too. */
class CachedLeasesTest extends ReadersCase {
  private long writtenAndRead(String name) {
    long file = write(writer, root, name, "old");
    assertThat(on(reader, () -> cat(file))).isEqualTo("old");
    return file;
  }

  @Test
  void readingAgainNeedsNoMessage() {
    start();
    long file = writtenAndRead("f");
    pass(1);
    on(reader, () -> reader.vfs().lookup(root, BehindCase.name("f")));
    sent.clear();
    pass(20);
    assertThat(on(reader, () -> cat(file))).isEqualTo("old");
    assertThat(sent).isEmpty();
    assertThat(reader.vfs().files().keptInodes()).isOne();
    on(reader, () -> open(file, OpenMode.READ));
    assertThat(reader.vfs().files().keptInodes()).isZero();
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void writeOfAnotherMountEndsThePages(boolean mutant) {
    start(
        !mutant
            ? CoherenceRules.PRODUCTION
            : new CoherenceRules() {
              @Override
              public boolean distrustsPagesAfterDrop() {
                return false;
              }
            });
    long file = writtenAndRead("f");
    write(writer, root, "f", "new");
    leaseAgain(file);
    assertThat(on(reader, () -> cat(file))).isEqualTo(mutant ? "old" : "new");
  }

  /** Takes a lease without a look at the pages, as fetching ahead does. */
  private void leaseAgain(long file) {
    on(
        reader,
        () -> Applications.read(reader, reader.vfs().files().open(ROOT, file, OpenMode.READ)));
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void ownWriteThatBypassesThePagesEndsThem(boolean mutant) {
    start(
        !mutant
            ? CoherenceRules.PRODUCTION
            : new CoherenceRules() {
              @Override
              public boolean distrustsPagesOfWriters() {
                return false;
              }
            });
    long file = writtenAndRead("f");
    write(reader, root, "f", "new");
    assertThat(on(reader, () -> cat(file))).isEqualTo(mutant ? "old" : "new");
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void openDoesNotRelyOnOneThatIsUnderWay(boolean mutant) {
    start(
        !mutant
            ? CoherenceRules.PRODUCTION
            : new CoherenceRules() {
              @Override
              public boolean emptiesAtFirstRead() {
                return false;
              }
            });
    long file = writtenAndRead("f");
    write(writer, root, "f", "new");
    leaseAgain(file);
    // The kernel has yet to act on this answer.
    on(
        reader,
        () ->
            reader
                .vfs()
                .files()
                .tryKeepPages(reader.vfs().files().open(ROOT, file, OpenMode.READ)));
    assertThat(on(reader, () -> cat(file))).isEqualTo(mutant ? "old" : "new");
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void recallDropsThePagesOfAnOpenFile(boolean mutant) {
    start(
        !mutant
            ? CoherenceRules.PRODUCTION
            : new CoherenceRules() {
              @Override
              public boolean leavesPages(boolean open) {
                return true;
              }
            });
    long file = writtenAndRead("f");
    long handle = on(reader, () -> open(file, OpenMode.READ));
    pass(7);
    write(writer, root, "f", "new");
    assertThat(on(reader, () -> read(handle))).isEqualTo(mutant ? "old" : "new");
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void pagesThatMayBeMappedForWritingGoAfterTheIdleTime(boolean mutant) {
    start(
        !mutant
            ? CoherenceRules.PRODUCTION
            : new CoherenceRules() {
              @Override
              public boolean keepsLease(boolean writable, boolean setUnbroken) {
                return setUnbroken;
              }
            });
    long file = writtenAndRead("f");
    pass(7);
    on(reader, () -> read(open(file, OpenMode.READ_WRITE)));
    pass(6);
    assertThat(pages.containsKey(file)).isEqualTo(mutant);
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void leaseEndsWhenItsSetMayHaveLostBytes(boolean mutant) {
    start(
        !mutant
            ? CoherenceRules.PRODUCTION
            : new CoherenceRules() {
              @Override
              public boolean keepsLease(boolean writable, boolean setUnbroken) {
                return !writable;
              }

              @Override
              public boolean releasesAtReopening() {
                return false;
              }
            });
    long file = writtenAndRead("f");
    pass(7);
    // A power cut could bring the dirty mark back, and settling would then recall the lease.
    cluster.storages().forEach(node -> node.kill(false));
    cluster.storages().forEach(StorageNode::start);
    pass(8);
    assertThat(reader.vfs().openInodes().contains(file)).isEqualTo(mutant);
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void deletedFileIsCollectedUnlessAProgramHasItOpen(boolean mutant) {
    start();
    arrives = push -> !mutant || !push.hasReleaseClosed();
    long closed = writtenAndRead("closed");
    long open = writtenAndRead("open");
    long handle = on(reader, () -> open(open, OpenMode.READ));
    for (String name : List.of("closed", "open")) {
      applications.on(writer, () -> writer.vfs().unlink(ROOT, root, BehindCase.name(name)));
    }
    pass(7);
    assertThat(on(reader, () -> Applications.read(reader, handle))).isEqualTo("old");
    applications.on(writer, () -> writer.vfs().attributes(closed));
    pass(1);
    assertThat(applications.codes()).last().isEqualTo(mutant ? ErrorCode.OK : ErrorCode.NOT_FOUND);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2})
  void onlyTheLatestLeasesWithinTheBudgetStay(int budget) {
    tamperReply =
        reply ->
            reply.hasRenewSession()
                ? reply.toBuilder()
                    .setRenewSession(reply.getRenewSession().toBuilder().setLeaseBudget(budget))
                    .build()
                : reply;
    start();
    List<Long> files = Stream.of("a", "b", "c", "d").map(this::writtenAndRead).toList();
    pass(8);
    assertThat(reader.vfs().openInodes())
        .containsExactlyInAnyOrderElementsOf(files.subList(4 - budget, 4));
    assertThat(reader.counters()).containsEntry("leases_released", 4L - budget);
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void readerLearnsTheSettledSize(boolean mutant) {
    start(
        !mutant
            ? CoherenceRules.PRODUCTION
            : new CoherenceRules() {
              @Override
              public boolean releasesAtReopening() {
                return false;
              }
            });
    long file = write(writer, root, "f", "old");
    pass(3);
    cluster.network().swallow(BodyCase.SYNC_OBJECTS);
    write(writer, root, "f", "old and lost");
    long handle = on(reader, () -> open(file, OpenMode.READ));
    assertThat(on(reader, () -> read(handle))).isEqualTo("old and lost");
    on(reader, () -> BehindCase.list(reader, root));
    on(reader, () -> reader.vfs().lookup(root, BehindCase.name("f")));
    // lockd recalls the lease, too, but only once the file is settled.
    arrives = push -> !push.hasRecallLease();
    cluster.storages().forEach(StorageNode::killLosingUnsynced);
    cluster.storages().forEach(StorageNode::start);
    cluster.network().deliver(BodyCase.SYNC_OBJECTS);
    pass(3);
    assertThat(on(reader, () -> reader.vfs().attributes(file)).getSize()).isEqualTo(3);
    assertThat(on(reader, () -> read(handle))).isEqualTo(mutant ? "old and lost" : "old");
  }

  @Test
  void newLeaderRecallsAKeptLease() {
    start();
    long file = writtenAndRead("f");
    pass(7);
    MasterNode master = cluster.masters().leader();
    master.host().crash();
    master.start();
    pass(4);
    assertThat(reader.vfs().openInodes()).contains(file);
    write(writer, root, "f", "new");
    assertThat(on(reader, () -> cat(file))).isEqualTo("new");
  }
}
