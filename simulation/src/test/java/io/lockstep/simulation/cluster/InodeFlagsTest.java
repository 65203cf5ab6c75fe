package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.BehindCase.ROOT;
import static io.lockstep.simulation.cluster.BehindCase.name;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.InodeFlags;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the flags immutable and append-only against leases and delegations (P28). */
class InodeFlagsTest {
  private static AttributeChange flags(int bits) {
    return new AttributeChange().flags(new InodeFlags(bits));
  }

  private static void assertRefused(SizeCase.Program program, SizeCase.Steps steps) {
    program.start(steps);
    assertThat(program.await()).isEqualTo(ErrorCode.PROTECTED);
  }

  @ParameterizedTest
  @ValueSource(longs = {0, 3 << 20})
  void openFilesKeepEarlierWritesAndTakeOnlyAllowedOnes(long start) {
    try (SizeCase scene = new SizeCase(1, 1, Variants.production().withSegments(1 << 20))) {
      scene.pass(2);
      scene.second.stat();
      scene.first.run(program -> program.write(start, "a").append("b"));
      Timestamp written = scene.first.stat().getMtime();
      scene.second.run(program -> program.set(flags(InodeFlags.APPEND_ONLY)));
      assertThat(scene.first.stat().getMtime()).isEqualTo(written);
      for (SizeCase.Program each : List.of(scene.second, scene.first)) {
        assertRefused(each, program -> program.write(0, "X"));
        assertRefused(each, program -> program.write(start + 1, "X"));
        assertRefused(each, program -> program.truncate(start));
        assertRefused(
            each,
            program -> program.files().allocate(program.handle(), start, 1, true, true, false));
        assertRefused(each, program -> program.append("+").set(new AttributeChange().mtimeNow()));
      }
      scene.first.run(program -> program.write(start + 4, "c").set(flags(InodeFlags.IMMUTABLE)));
      assertRefused(scene.first, program -> program.append("X"));
      scene.loseMaster(1);
      assertRefused(scene.second, program -> program.append("X"));
      scene.second.run(program -> program.set(flags(0)));
      scene.first.run(program -> program.write(start, "A").fsync());
      assertThat(scene.second.content(start)).isEqualTo("Ab++c");
      assertThat(scene.second.stat().hasLayout()).isEqualTo(start > 0);
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {0, 3 << 20})
  void storesAreTakenUntilTheKernelHasWrittenBackThoseFromBeforeTheFlag(long start) {
    try (SizeCase scene = new SizeCase(1, 1, Variants.production().withSegments(1 << 20))) {
      scene.pass(2);
      scene.first.run(program -> program.write(start, "abc").fsync());
      List<Runnable> drops = new ArrayList<>();
      scene.first.mount.cacheDropper((inode, waiting, dropped) -> drops.add(dropped));
      scene.second.run(program -> program.set(flags(InodeFlags.IMMUTABLE)));

      scene.first.run(store(start));
      assertRefused(scene.first, program -> program.write(start, "X"));
      scene.first.run(store(start + 1));
      scene.first.mount.cacheDropper((inode, waiting, dropped) -> dropped.run());
      drops.forEach(Runnable::run);
      assertRefused(scene.first, store(start + 2));
      assertThat(scene.second.content(start)).isEqualTo("SSc");
    }
  }

  private static SizeCase.Steps store(long offset) {
    return program ->
        program
            .files()
            .write(
                program.handle(),
                offset,
                ByteBuffer.wrap(new byte[] {'S'}),
                Durability.RECEIVED,
                true);
  }

  @Test
  @Tag("long")
  void refusalOfEarlierStoresIsCaught() {
    Patch.of("io.lockstep.replication.segments.HeldFlags", "stores.onProtected();", "")
        .assertCaughtBy(() ->
            new InodeFlagsTest()
                .storesAreTakenUntilTheKernelHasWrittenBackThoseFromBeforeTheFlag(0));
  }

  @Test
  void flagThatArrivesUnderALaterLeaseIsNotSet() {
    // A hard mount would keep its lease until the flag is set.
    try (SizeCase scene = new SizeCase(1, 1, Variants.production().withCallTimeouts())) {
      scene.first.run(program -> program.append("a").fsync());
      scene.holdPastTimeout(request -> request.getSetAttributes().hasFlags());
      scene.second.start(program -> program.set(flags(InodeFlags.IMMUTABLE)));
      assertThat(scene.second.await()).isEqualTo(ErrorCode.TIMED_OUT);
      scene.pass(2);
      scene.first.run(program -> program.append("b"));
      scene.deliver();
      assertThat(scene.first.stat().getFlags()).isZero();
    }
  }

  @Test
  void mountWithADelegationRefusesWhatTheMasterWould() {
    BehindCase scene = new BehindCase() {};
    scene.start(BehindRules.PRODUCTION);
    try {
      Vfs vfs = scene.first.vfs();
      long directory = scene.directory;
      scene.run(
          scene.first,
          () ->
              vfs.setAttributes(ROOT, scene.write("file").getInode(), flags(InodeFlags.IMMUTABLE)));
      assertRefusedBehind(scene, () -> vfs.unlink(ROOT, directory, name("file")));
      scene.run(scene.first, () -> vfs.setAttributes(ROOT, directory, flags(InodeFlags.IMMUTABLE)));
      assertRefusedBehind(scene, () -> vfs.unlink(ROOT, directory, name("link0")));
      assertRefusedBehind(scene, () -> scene.write("new"));
    } finally {
      scene.close();
    }
  }

  /** Fills the cache first, as the kernel's lookup does. */
  private static void assertRefusedBehind(BehindCase scene, Applications.Task change) {
    scene.run(scene.first, () -> scene.first.vfs().lookup(scene.directory, name("file")));
    assertThat(scene.outcome(scene.first, change)).isEqualTo(ErrorCode.PROTECTED);
  }

  @Test
  @Tag("long")
  void leaseWithoutFlagsIsCaught() {
    Patch.of("io.lockstep.replication.segments.FileParts", "flags.take(attributes);", "")
        .assertCaughtBy(
            () -> new InodeFlagsTest().openFilesKeepEarlierWritesAndTakeOnlyAllowedOnes(0));
  }

  @ParameterizedTest
  @ValueSource(strings = {"allowRemoval(InodeFlags.of(removed))", "allowGrowth()"})
  @Tag("long")
  void delegationThatIgnoresFlagsIsCaught(String rule) {
    Patch.of("io.lockstep.fs.vfs.WriteBehind", "InodeFlags.of(parent)." + rule, "true")
        .assertCaughtBy(() -> new InodeFlagsTest().mountWithADelegationRefusesWhatTheMasterWould());
  }
}
