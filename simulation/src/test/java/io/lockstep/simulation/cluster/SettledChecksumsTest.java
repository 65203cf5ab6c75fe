package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubReplicas;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Restarts, failures and repairs void checksums. A settled copy must have them all again. */
class SettledChecksumsTest {
  private static final HealRules FORGETFUL =
      new HealRules() {
        @Override
        public boolean restoresSumsOfSource() {
          return false;
        }
      };

  /** The second offset is beyond the blocks that a member reads when its mark is cleared. */
  @ParameterizedTest(name = "{0} replicas, at offset {1}")
  @CsvSource({"1, 0", "2, 4300000"})
  void eachMemberNoticesAChangedByte(int replicas, long offset) throws IOException {

    assertThat(readAfterDamage(FORGETFUL, replicas, offset, it -> {})).isEqualTo(ErrorCode.OK);
    assertThat(readAfterDamage(HealRules.DEFAULT, replicas, offset, it -> {}))
        .isIn(ErrorCode.CORRUPT, ErrorCode.IO_ERROR);
  }

  @Test
  void scrubRestoresThoseOfALargeOnlyCopy() throws IOException {
    assertThat(
            readAfterDamage(HealRules.DEFAULT, 1, 4_300_000, SettledChecksumsTest::scrubAndRestart))
        .isIn(ErrorCode.CORRUPT, ErrorCode.IO_ERROR);
  }

  /** The heal compares nothing, because the object was empty when its source answered. */
  @ParameterizedTest
  @EnumSource
  void writeThatOvertakesAHealKeepsItsChecksums(SmallFiles small) throws IOException {
    Delays delays = new Delays();
    try (SizeCase it =
        new SizeCase(1, 3, small.variants().withPeers((role, peers) -> delays.delaying(peers)))) {
      StorageNode healing = it.cluster.storages().get(2);
      healing.kill(false);
      it.first.run(file -> file.append("old").fsync().truncate(0).fsync());
      Delays.Delay state = delays.delayAnswers((to, request) -> request.hasStatObject());
      healing.start();
      it.pass(2);
      it.first.run(file -> file.append("new").fsync());
      delays.end(state, it);
      it.pass(10);
      assertThat(it.cluster.inStep(it.cluster.masters().config())).contains(healing);

      assertThat(damageAndRead(it, 0)).isIn(ErrorCode.CORRUPT, ErrorCode.IO_ERROR);
    }
  }

  @ParameterizedTest
  @EnumSource
  void growthThatAFullDiskRefusesKeepsTheLastChecksum(SmallFiles small) throws IOException {
    try (SizeCase it = new SizeCase(1, 1, small.variants())) {
      SimDisk disk = it.cluster.storages().get(0).disk();
      it.first.run(file -> file.append("head").fsync());
      it.pass(3);
      disk.fillBytesAfter(0);
      it.first.start(file -> file.truncate(10_000));
      assertThat(it.first.await()).isEqualTo(ErrorCode.NO_SPACE);
      disk.makeRoom();
      it.pass(10);

      assertThat(damageAndRead(it, 0)).isIn(ErrorCode.CORRUPT, ErrorCode.IO_ERROR);
    }
  }

  /** The intent covers the whole file, but the repair compares only the written region. */
  @Test
  void failedSyncKeepsTheChecksumsOfOtherRegions() throws IOException {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      SimDisk disk = it.cluster.storages().get(2).disk();
      it.first.run(file -> file.append("head").truncate(20_000).fsync());
      it.pass(3);
      disk.failObjectSyncs(1);
      it.first.run(file -> file.append("tail").fsync());
      it.pass(90);
      assertThat(disk.hasFailed()).isTrue();
      assertThat(it.cluster.inStep(it.cluster.masters().config())).hasSize(3);

      assertThat(damageAndRead(it, 0)).isIn(ErrorCode.CORRUPT, ErrorCode.IO_ERROR);
    }
  }

  @Test
  void halfSettledCopyThatIsKeptGetsThemBack() throws IOException {
    assertThat(readAfterKeeping(FORGETFUL)).isEqualTo(ErrorCode.OK);
    assertThat(readAfterKeeping(HealRules.DEFAULT)).isIn(ErrorCode.CORRUPT, ErrorCode.IO_ERROR);
  }

  /** Only the source of the settling has a dirty mark, and it dies. */
  private static ErrorCode readAfterKeeping(HealRules rules) throws IOException {
    Delays delays = new Delays();
    try (SizeCase it =
        new SizeCase(
            1,
            2,
            Variants.production().with(rules).withPeers((role, peers) -> delays.delaying(peers)))) {
      StorageNode source = it.cluster.storages().get(0);
      it.first.run(file -> file.append("head").fsync());
      it.pass(5);
      delays.delay((to, request) -> request.hasWriteObject() && !to.equals(source.address()));
      Delays.Delay hashes = delays.delay((to, request) -> request.hasHashObject());
      it.first.start(file -> file.write(0, "H").fsync());
      it.pass(0.2);
      it.first.mount.host().crash();
      it.cluster.await("the settling", 30, () -> !hashes.late().isEmpty());
      source.kill(false);
      delays.drop(hashes);
      it.cluster.await(
          "the source to drop out", 30, () -> !it.cluster.masters().config().absent().isEmpty());
      StorageNode kept = it.cluster.storages().get(1);
      kept.kill(false);
      kept.start();
      it.pass(40);
      source.start();
      it.pass(10);
      return damageAndRead(it, 0);
    }
  }

  private static void scrubAndRestart(SizeCase it) {
    StorageNode node = it.cluster.storages().get(0);
    Request scrub =
        Request.newBuilder().setScrubReplicas(ScrubReplicas.newBuilder().setStart(true)).build();
    it.cluster.ask(node.address(), scrub, reply -> {});
    it.pass(5);
    node.kill(false);
    node.start();
    it.pass(5);
  }

  private static ErrorCode readAfterDamage(
      HealRules rules, int replicas, long offset, Consumer<SizeCase> afterSettling)
      throws IOException {
    try (SizeCase it =
        new SizeCase(1, replicas, Variants.production().with(MarkRules.DEFAULT).with(rules))) {
      it.first.run(file -> file.append("head").truncate(offset).append("tail").fsync());
      it.cutPower();
      it.restorePower();
      it.pass(10);
      afterSettling.accept(it);
      return damageAndRead(it, offset);
    }
  }

  private static ErrorCode damageAndRead(SizeCase it, long offset) throws IOException {
    ObjectKey key = new ObjectKey(it.cluster.masters().config().set(), it.first.inode());
    for (StorageNode node : it.cluster.storages()) {
      Path object = new ReplicaDirectory(node.disk().root(), node.id()).object(key);
      try (FileChannel channel = FileChannel.open(object, StandardOpenOption.WRITE)) {
        channel.write(ByteBuffer.allocate(1), offset);
      }
    }
    MountNode reader = it.second.mount;
    it.second.start(file ->
        reader
            .vfs()
            .files()
            .read(Applications.open(reader).handle(), offset, ByteBuffer.allocate(4)));
    return it.second.await();
  }
}
