package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Timestamp;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What a writer's own mount shows while size and times change hands (P29). */
class OwnAttributesTest {
  private static final String OWNER = "io.lockstep.replication.writes.SizeOwner";

  private static Attributes lookUp(SizeCase.Program file) throws Outcome {
    Vfs vfs = file.mount.vfs();
    return vfs.lookup(vfs.options().root(), Applications.NAME);
  }

  @Test
  void answerFromBeforeTheLastLeaseIsNotShownUnderTheNext() {
    Delays delays = new Delays();
    Variants variants = Variants.production().withPeers((role, peers) -> delays.delaying(peers));
    try (SizeCase it = new SizeCase(1, 3, variants)) {
      it.first.run(
          file -> file.append("one").set(new AttributeChange().atime(Convert.timestamp(42))));
      AtomicBoolean asked = new AtomicBoolean();
      Delays.Delay answer =
          delays.delayAnswers(
              (to, request) -> request.hasGetAttributes() && !asked.getAndSet(true));
      AtomicReference<Attributes> shown = new AtomicReference<>();
      it.first.start(file -> shown.set(file.mount.vfs().attributes(file.inode())));
      it.pass(0.01);
      it.second.content();
      it.first.run(file -> file.append("two"));
      delays.end(answer, it);

      assertThat(shown.get().getAtime()).isEqualTo(Convert.timestamp(42));
    }
  }

  /** As SQLite does with each journal, if it runs as root. */
  @Test
  @Tag("long")
  void chownOfANewFileToItsOwnerMovesItsCtimeWithoutTheMaster() {
    chownANewFile();
    Patch.of("io.lockstep.fs.vfs.AttributeCalls", "holder.tryMarkChanged(known)", "false")
        .assertCaughtBy(OwnAttributesTest::chownANewFile);
  }

  private static void chownANewFile() {
    try (UnsyncedCase it = new UnsyncedCase(3)) {
      it.fsync();
      it.cluster.network().swallow(Request.BodyCase.SET_ATTRIBUTES);
      it.run(() -> {
        Vfs vfs = it.mount.vfs();
        Caller root = Caller.getDefaultInstance();
        ByteString name = ByteString.copyFromUtf8("journal");
        it.files().create(root, vfs.options().root(), name, 0644, OpenMode.READ_WRITE);
        Attributes made = vfs.lookup(vfs.options().root(), name);
        it.mount.fibers().sleep(20_000_000);
        vfs.setAttributes(root, made.getInode(), new AttributeChange().uid(0).gid(0));
        Attributes changed = vfs.attributes(made.getInode());
        assertThat(changed.getCtime()).isNotEqualTo(made.getCtime());
        it.mount.fibers().sleep(10_000_000_000L);
        Request.Builder ask = Request.newBuilder();
        ask.getGetAttributesBuilder().setInode(made.getInode());
        assertThat(
                it.mount.ask(ask.build(), 1_000_000_000).getAttributes().getAttributes().getCtime())
            .isEqualTo(changed.getCtime());

        vfs.fsyncDirectory(vfs.options().root());
      });
    }
  }

  @Test
  void truncationKeepsAnAccessTimeThatTheMountHolds() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      it.first.run(file -> {
        file.append("one").set(new AttributeChange().atime(Convert.timestamp(42)));
        file.set(new AttributeChange().size(1));
        assertThat(lookUp(file).getAtime()).isEqualTo(Convert.timestamp(42));
      });
    }
  }

  @Test
  @Tag("long")
  void keepingAnswersThatAreUnderWayIsCaught() {
    Patch.of("io.lockstep.fs.vfs.InodeAttributes", "changedHands.test(answer.getInode())", "false")
        .assertCaughtBy(
            () -> new OwnAttributesTest().answerFromBeforeTheLastLeaseIsNotShownUnderTheNext());
  }

  @Test
  @Tag("long")
  void syncedBytesStayInTheSizeWhileALeaseEndsUnclean() {
    // A hard mount never gives up the report.
    try (SizeCase it = new SizeCase(1, 3, Variants.production().withCallTimeouts())) {
      it.first.run(file -> file.append("synced").fsync());
      it.holdPastTimeout(Request::hasRefreshInodes);
      it.hold(request -> request.hasRefreshInodes() || request.hasReleaseLeases());
      it.pass(32);
      AtomicReference<Attributes> shown = new AtomicReference<>();
      it.first.start(file -> shown.set(lookUp(file)));
      it.pass(0.1);
      it.holdNoMore();
      it.deliver();

      assertThat(it.first.await()).isEqualTo(ErrorCode.OK);
      assertThat(shown.get().getSize()).isEqualTo(6);
    }
  }

  @Test
  @Tag("long")
  void believingTheMasterBeforeLockdKnowsOfTheEndIsCaught() {
    Patch.of(OWNER, "handBack(Owner.NOBODY);", "handBack(Owner.MASTER);")
        .assertCaughtBy(
            () -> new OwnAttributesTest().syncedBytesStayInTheSizeWhileALeaseEndsUnclean());
  }

  @Test
  void newerTokenOutranksALostLeaseThatIsStillInUse() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      it.first.run(file -> file.append("one").fsync());
      it.hold(Request::hasTruncateObject);
      it.first.start(file -> file.truncate(1));
      it.pass(0.1);
      it.order(Request.newBuilder().setClearLeases(ClearLeases.newBuilder().setOlderThanMs(1)));
      it.pass(0.3);
      it.second.run(file -> file.append("two").fsync());

      assertThat(it.first.stat().getSize()).isEqualTo(6);
    }
  }

  @Test
  @Tag("long")
  void trustingALostLeaseIsCaught() {
    Patch.of(OWNER, "&& !token.isOlderThan(Convert.token(answer.getSizeToken()))", "")
        .assertCaughtBy(
            () -> new OwnAttributesTest().newerTokenOutranksALostLeaseThatIsStillInUse());
  }

  @Test
  void bufferedWriteIntoAHoleCountsOnBothMounts() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      it.second.stat();
      it.first.run(file -> file.append("one").truncate(1 << 20).write(40_000, "two"));

      assertThat(it.second.stat().getAllocated()).isEqualTo(8192);
      it.first.run(file -> file.write(80_000, "three").files().countBlocks(file.inode()));
      assertThat(it.first.stat().getAllocated()).isEqualTo(12_288);
    }
  }

  @Test
  void timeOutOfRangeIsTheSameOnBothMounts() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      Timestamp year2300 = Timestamp.newBuilder().setSeconds(10_413_792_000L).build();
      it.first.run(file -> file.append("one").set(new AttributeChange().mtime(year2300)));

      assertThat(it.first.stat().getMtime()).isEqualTo(it.second.stat().getMtime());
    }
  }

  @Test
  void kernelDropsLentAttributesAtAnyChange() {
    List<SizeCase.Steps> changes =
        List.of(
            file -> file.append("more"),
            file -> file.truncate(1),
            file -> file.files().allocate(file.handle(), 0, 8192, false, false, false),
            file -> file.set(new AttributeChange().mtimeNow()));
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      List<Long> dropped = new ArrayList<>();
      it.first.mount.vfs().cacheTimeouts().onOutdated(dropped::add);
      it.first.stat();
      for (SizeCase.Steps change : changes) {
        it.pass(7);
        it.first.run(OwnAttributesTest::lookUp);
        assertThat(it.first.mount.vfs().cacheTimeouts().lend(it.first.stat())).isPositive();
        dropped.clear();
        it.first.run(change);

        assertThat(dropped).contains(it.first.inode());
      }
    }
  }

  @Test
  @Tag("long")
  void changeThatIsNotAnnouncedIsCaught() {
    Patch.of("io.lockstep.replication.buffer.AnnouncingLock", "listener.run();", "")
        .assertCaughtBy(() -> new OwnAttributesTest().kernelDropsLentAttributesAtAnyChange());
  }
}
