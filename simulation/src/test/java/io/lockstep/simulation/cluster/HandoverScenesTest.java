package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.handover.ShortcutNotes;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What mounts with {@code handover} save, and what their successors need for it (P17). */
class HandoverScenesTest extends BehindCase {
  private static final List<ByteString> PATH = Collections.nCopies(6, name("x"));
  private static final long CHOSEN_NS = 1_000_000_000_000_000_000L;
  private static final String NOTES = ShortcutNotes.class.getName();
  private static final String CLIENT = "io.lockstep.fs.client.MountClient";
  private static final String QUEUE = "io.lockstep.fs.handover.QueueNotes";

  private long inode;

  @SuppressWarnings("ImmutableEnumChecker") // Patches and scenes are immutable.
  enum Mutant {
    DOES_NOT_WAIT(
        Patch.of(NOTES, "while (cacheTimeoutsLeftNs() > 0)", "if (false)"),
        HandoverScenesTest::cacheTimeoutsEndBeforeTheOldSession),
    FORGETS_LATE_THREADS(
        Patch.of("io.lockstep.fs.vfs.KernelCacheTimeouts", "+ KernelCachedNames.LATE_NS_MAX", ""),
        HandoverScenesTest::cacheTimeoutsEndBeforeTheOldSession),
    TRUSTS_OLD_NODES(
        Patch.of("io.lockstep.fs.kernel.KernelOwners", "vfs.options().process() <= 1", "true"),
        HandoverScenesTest::successorMakesTheKernelForgetItsAcls),
    HOLDS_UNASKED(
        Patch.of(NOTES, "queue != null && !refusing", "!refusing"),
        HandoverScenesTest::handoverAloneHoldsNothing),
    HOLDS_ON(
        Patch.of(NOTES, "queue != null && !refusing", "queue != null"),
        HandoverScenesTest::upgradeLosesNothing),
    MISSES_NAMES(
        Patch.of(CLIENT, "!queue.isDrained()", "false"), HandoverScenesTest::queuedNameIsHeld),
    MISSES_BYTES(
        Patch.of(
            "io.lockstep.fs.behind.ChangeQueue",
            "changes.isDone() && allStored().isDone()",
            "changes.isDone()"),
        HandoverScenesTest::closedFileIsHeld),
    MISSES_TIMES(
        Patch.of(CLIENT, "files.holdsTimes()", "false"), HandoverScenesTest::chosenTimeIsHeld),
    MISSES_LOCKS(
        Patch.of(CLIENT, "locks.hasDelegations()", "false"),
        HandoverScenesTest::delegatedLockIsHeld),
    FORGETS_SYNCS(
        Patch.of(QUEUE, "queue.onSynced(synced(slot).get());", ""),
        HandoverScenesTest::commitAcrossAHandoverWaitsForTheMaster),
    FORGETS_LOSSES(
        Patch.of(NOTES, "queue.noteNewLosses();", ""),
        HandoverScenesTest::successorReportsAnEarlierLoss);

    final Patch patch;
    final Consumer<HandoverScenesTest> scene;

    Mutant(Patch patch, Consumer<HandoverScenesTest> scene) {
      this.patch = patch;
      this.scene = scene;
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void mutantIsCaught(Mutant mutant) {
    mutant.patch.assertCaughtBy(() -> {
      HandoverScenesTest test = new HandoverScenesTest();
      try {
        mutant.scene.accept(test);
      } finally {
        test.close();
      }
    });
  }

  private static Variants behind() {
    return Variants.production().withHandover();
  }

  private ModelKernel kernel() {
    return first.kernel(() -> {});
  }

  private void handOver() {
    assertThat(first.tryHandOver()).as("the mount goes on").isTrue();
    cluster.await("the successor", 10, first::isMounted);
    pass(2);
  }

  // ---- cached entries

  private void makePath() {
    run(
        second,
        () -> {
          inode = second.vfs().options().root();
          for (ByteString name : PATH.subList(1, PATH.size())) {
            inode = second.vfs().makeDirectory(ROOT, inode, name, 0755).getInode();
          }
          second.vfs().symlink(ROOT, inode, PATH.get(0), name("target"));
        });
  }

  private int requestsOfAWarmStat() {
    int before = 0;
    for (int i = 0; i < 5; i++) {
      before = kernel().requests();
      run(first, () -> kernel().walk(first.vfs().options().root(), PATH));
    }
    return kernel().requests() - before;
  }

  @Test
  void statFiveDirectoriesDeepIsOneRequest() {
    start(behind().withNamesSync());
    makePath();
    assertThat(requestsOfAWarmStat()).isEqualTo(1);
  }

  /** It does not know them. The kernel forgets an ACL when it has to ask for the attributes. */
  @Test
  void successorMakesTheKernelForgetItsAcls() {
    statFiveDirectoriesDeepIsOneRequest();
    handOver();
    assertThat(requestsOfAWarmStat()).isEqualTo(2);
  }

  @Test
  void cacheTimeoutsEndBeforeTheOldSession() {
    start(behind().withNamesSync());
    // The thread takes its answer late, and the cached entry begins only then.
    run(first, () -> kernel().statWithoutPages(directory, () -> first.fibers().sleep(SECOND_NS)));
    assertThat(first.tryHandOver()).isTrue();
    assertThat(first.keptAttributes(directory)).isNotNull();
    run(second, () -> second.vfs().setAttributes(ROOT, directory, new AttributeChange().mode(0)));
    assertThat(first.keptAttributes(directory)).isNull();
  }

  // ---- writing behind

  /** As tar does for root. */
  private void unpack(String file) throws Outcome {
    Files files = first.vfs().files();
    Files.Created made = files.create(ROOT, directory, name(file), 0644, OpenMode.READ_WRITE);
    inode = made.attributes().getInode();
    files.write(made.handle(), 0, name(file).asReadOnlyByteBuffer(), false);
    for (AttributeChange change :
        List.of(
            new AttributeChange().mtime(Convert.timestamp(CHOSEN_NS)),
            new AttributeChange().uid(0).gid(0),
            new AttributeChange().mode(0644))) {
      first.vfs().setAttributes(ROOT, inode, change);
    }
    files.flush(made.handle());
    files.release(made.handle());
  }

  private void assertUnpacked(String file) {
    run(
        second,
        () -> {
          assertThat(read(second, file)).isEqualTo(file);
          assertThat(second.vfs().lookup(directory, name(file)).getMtime())
              .isEqualTo(Convert.timestamp(CHOSEN_NS));
        });
  }

  private record Cost(long entries, long flushes) {}

  private Cost costOfUnpacking(Variants variants) {
    start(variants);
    long entries = cluster.masters().appliedIndex();
    long flushes = cluster.storages().get(0).disk().syncs();
    run(
        first,
        () -> {
          for (int i = 0; i < 200; i++) {
            unpack("file" + i);
          }
        });
    pass(3);
    return new Cost(
        cluster.masters().appliedIndex() - entries,
        cluster.storages().get(0).disk().syncs() - flushes);
  }

  @Test
  @Tag("long")
  void unpackingCostsWhatItDoesOnAPlainMount() {
    Cost plain = costOfUnpacking(Variants.production());
    close();
    sent.clear();
    Cost kept = costOfUnpacking(behind());
    assertThat(sent).doesNotContainKeys(BodyCase.CREATE_INODE, BodyCase.SET_ATTRIBUTES);
    assertThat(kept.entries).isLessThanOrEqualTo(10);
    // The size of a batch depends on the random delays of the network.
    assertThat(kept.flushes).isLessThanOrEqualTo(plain.flushes + 20);
  }

  @Test
  void handoverAloneHoldsNothing() {
    start(behind().withNamesSync());
    run(first, this::lockOften);
    run(first, () -> unpack("new"));
    handOver();
    assertUnpacked("new");
  }

  @Test
  void upgradeLosesNothing() {
    start(behind());
    run(first, () -> unpack("early"));
    assertThat(first.shortcuts().isHolding()).isTrue();
    first.shortcuts().refuse(true);
    pass(2);
    run(first, () -> unpack("late"));
    handOver();
    assertUnpacked("early");
    assertUnpacked("late");
  }

  @Test
  void upgradeMovesNoTime() {
    start(behind());
    long[] mtimeNs = {0};
    run(
        first,
        () -> {
          inode = write("new").getInode();
          mtimeNs[0] = Convert.nanos(first.vfs().attributes(inode).getMtime());
          while (!first.isReadyForUpgrade()) {
            first.fibers().sleep(SECOND_NS / 20);
          }
        });
    handOver();
    run(
        second,
        () ->
            assertThat(Convert.nanos(second.vfs().attributes(inode).getMtime()))
                .isEqualTo(mtimeNs[0]));
  }

  private void assertHeldUntil(BodyCase request, Applications.Task calls) {
    start(behind());
    holding.add(request);
    run(first, calls);
    pass(3);
    assertThat(first.tryHandOver()).as("the mount goes on").isFalse();
    letGo();
    pass(1);
    handOver();
  }

  @Test
  void queuedNameIsHeld() {
    assertHeldUntil(
        BodyCase.APPLY_CHANGES,
        () -> first.vfs().makeDirectory(ROOT, directory, name("new"), 0755));
    run(second, () -> second.vfs().lookup(directory, name("new")));
  }

  @Test
  void closedFileIsHeld() {
    assertHeldUntil(BodyCase.WRITE_OBJECT, () -> write("new"));
    run(second, () -> assertThat(read(second, "new")).isEqualTo("new"));
  }

  @Test
  void chosenTimeIsHeld() {
    assertHeldUntil(BodyCase.REFRESH_INODES, () -> unpack("new"));
    assertUnpacked("new");
  }

  @Test
  void delegatedLockIsHeld() {
    assertHeldUntil(BodyCase.RECLAIM_LOCKS, this::lockOften);
  }

  private void lockOften() throws Outcome {
    Files.Created file = Applications.open(first);
    first.vfs().files().fsync(file.handle(), true);
    for (int i = 0; i < 20; i++) {
      LockSpec spec = new LockSpec(file.attributes().getInode(), false, 1, i, i + 1, 1);
      CompletableFuture<ErrorCode> done = new CompletableFuture<>();
      first.vfs().locks().set(file.handle(), spec, LockAction.LOCK_WRITE, true, done::complete);
      first.fibers().await(done, 10 * SECOND_NS);
      assertThat(done).isCompletedWithValue(ErrorCode.OK);
    }
  }

  @Test
  void commitAcrossAHandoverWaitsForTheMaster() {
    start(behind());
    run(
        first,
        () -> {
          Files files = first.vfs().files();
          files.fsync(files.open(ROOT, write("journal").getInode(), OpenMode.READ_WRITE), true);
        });
    pass(3);
    handOver();
    run(
        first,
        () -> {
          list(first, directory);
          first.vfs().attributes(directory);
          first.vfs().lookup(directory, name("journal"));
          for (int i = 0; i < 20; i++) {
            first.vfs().symlink(ROOT, directory, name("other" + i), name("target"));
          }
          first.vfs().unlink(ROOT, directory, name("journal"));
        });
    assertThat(sent).containsKey(BodyCase.REMOVE_ENTRY);
  }

  @Test
  void successorReportsAnEarlierLoss() {
    start(behind());
    tamper =
        change -> {
          if (change.hasCreateInode()) {
            change.getCreateInodeBuilder().setName(name("link0"));
          }
        };
    run(first, () -> first.vfs().symlink(ROOT, directory, name("refused"), name("target")));
    pass(1);
    handOver();
    Applications.Task sync = () -> first.vfs().fsyncDirectory(directory);
    assertThat(outcome(first, sync)).isEqualTo(ErrorCode.IO_ERROR);
    first.shortcuts().refreshAll();
    handOver();
    run(first, sync);
  }
}
