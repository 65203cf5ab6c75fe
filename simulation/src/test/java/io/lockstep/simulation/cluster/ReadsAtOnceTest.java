package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.ReadObject;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An event loop answers a small read by the rules of the disk agent, and never waits (P49). */
class ReadsAtOnceTest {
  private static final String OBJECT_READ = "io.lockstep.storage.server.objects.ObjectRead";
  private static final int BLOCK = Limits.BLOCK_BYTES;

  /** Its checksums are in another row than those of the first block. */
  private static final long FAR = 16 << 20;

  /** So many that some find the agent asleep, and their bytes cached. */
  private static final int READS = 20;

  @Test
  @Tag("long")
  void anOldEpochIsRefused() {
    readAtAnOldEpoch();
    Patch.of(OBJECT_READ, "checkRequest(agent);", "")
        .assertCaughtBy(ReadsAtOnceTest::readAtAnOldEpoch);
  }

  private static void readAtAnOldEpoch() {
    try (Stage stage = new Stage()) {
      stage.it.cluster.storages().get(2).kill(false);
      stage.it.first.run(file -> file.write(0, "y").fsync());
      assertThat(stage.read(0)).containsOnly(ErrorCode.STALE_EPOCH);
    }
  }

  @Test
  void aWrongBlockIsRefused() throws IOException {
    try (Stage stage = new Stage();
        FileChannel file =
            FileChannel.open(
                stage.member.disk().file(stage.it.object()), StandardOpenOption.WRITE)) {
      file.write(ByteBuffer.wrap(new byte[] {'y'}), 0);
      assertThat(stage.read(0).get(0)).isEqualTo(ErrorCode.CORRUPT);
    }
  }

  @Test
  @Tag("long")
  void checksumsAreLoadedByTheAgent() {
    readUnloadedChecksums();
    Patch.of(
            "io.lockstep.storage.store.StoredObject",
            "&& sums.isLoaded((bytes.end() - 1) / BLOCK)",
            "")
        .assertCaughtBy(ReadsAtOnceTest::readUnloadedChecksums);
  }

  /** Each read begins in a row of checksums that the one before it has loaded. */
  private static void readUnloadedChecksums() {
    try (Stage stage = new Stage()) {
      for (long end = FAR; end <= 3 * FAR; end += FAR / 4) {
        assertThat(stage.read(end - BLOCK)).containsOnly(ErrorCode.OK);
        assertThat(stage.read(end - BLOCK / 2)).containsOnly(ErrorCode.OK);
      }
    }
  }

  @Test
  @Tag("long")
  void readsOfABadSectorDoNotTryItSideBySide() {
    readABadSector();
    Patch.of(
            OBJECT_READ,
            "if (agent.fetches().tryFollow(",
            "if (false && agent.fetches().tryFollow(")
        .assertCaughtBy(ReadsAtOnceTest::readABadSector);
    Patch.of("io.lockstep.storage.store.ObjectBacking", "&& !badBlocks.areNear(bytes)", "")
        .assertCaughtBy(ReadsAtOnceTest::readABadSector);
  }

  private static void readABadSector() {
    try (Stage stage = new Stage()) {
      // No other member can mend it.
      stage.it.cluster.storages().stream().skip(1).forEach(other -> other.kill(false));
      stage.member.disk().breakSector(stage.member.disk().file(stage.it.object()), 0);
      stage.member.disk().syncNs(Times.DEFAULT.memberCallNs() / 100);
      assertThat(stage.read(0)).doesNotContain(ErrorCode.OK);
      assertThat(stage.read(0)).doesNotContain(ErrorCode.OK);
      assertThat(stage.member.disk().badSectorTries()).isBetween(2, 3);
    }
  }

  /** The first member has a sparse file open, and has just read its first block. */
  private static final class Stage implements AutoCloseable {
    final SizeCase it = new SizeCase(1, 3, Variants.production().withReadsAtOnce());
    final StorageNode member = it.cluster.storages().get(0);
    private final long epoch;

    Stage() {
      it.first.run(file -> file.append("x".repeat(8 * BLOCK)).truncate(3 * FAR + BLOCK).fsync());
      it.pass(3);
      epoch = it.cluster.masters().config().epoch();
      assertThat(read(0)).containsOnly(ErrorCode.OK);
    }

    /** Reads one block many times, a millisecond apart. */
    List<ErrorCode> read(long offset) {
      ObjectContext.Builder context =
          ObjectContext.newBuilder()
              .setSet(it.object().set())
              .setInode(it.object().inode())
              .setEpoch(epoch);
      Request request =
          Request.newBuilder()
              .setReadObject(
                  ReadObject.newBuilder().setContext(context).setOffset(offset).setLength(BLOCK))
              .build();
      List<ErrorCode> codes = new ArrayList<>();
      for (int i = 0; i < READS; i++) {
        it.cluster.ask(
            member.address(),
            request,
            Times.DEFAULT.operationNs(),
            reply -> codes.add(Replies.code(reply)));
        it.pass(0.001);
      }
      it.cluster.await("the reads", 60, () -> codes.size() == READS);
      return codes;
    }

    @Override
    public void close() {
      it.close();
    }
  }
}
