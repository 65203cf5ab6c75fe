package io.lockstep.storage.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Token;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.server.TestCluster.Answer;
import io.lockstep.wire.message.HashObject;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubReplicas;
import io.lockstep.wire.message.ScrubRow;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Damages the file of an object on one member in every way that a disk knows. No reader gets wrong
 * bytes, and the copy is repaired from another member, which is never changed.
 */
@Timeout(600)
class DamageTest {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int BLOCKS = 300;
  private static final int WRONG = 270;
  private static final long FIRST = 100;
  private static final Token TOKEN = new Token(1, 1);

  /** What a disk does to one block, or to the end of a file. */
  private enum Damage {
    FLIPPED {
      @Override
      void apply(FileChannel file, byte[] old) throws IOException {
        ByteBuffer one = ByteBuffer.allocate(1);
        file.read(one, (long) WRONG * BLOCK + 77);
        one.put(0, (byte) (one.get(0) ^ 4)).flip();
        file.write(one, (long) WRONG * BLOCK + 77);
      }
    },
    ZEROED {
      @Override
      void apply(FileChannel file, byte[] old) throws IOException {
        file.write(ByteBuffer.allocate(BLOCK), (long) WRONG * BLOCK);
      }
    },
    MISPLACED {
      @Override
      void apply(FileChannel file, byte[] old) throws IOException {
        ByteBuffer other = ByteBuffer.allocate(BLOCK);
        file.read(other, 0);
        file.write(other.flip(), (long) WRONG * BLOCK);
      }
    },
    OLD {
      @Override
      void apply(FileChannel file, byte[] old) throws IOException {
        file.write(ByteBuffer.wrap(old, WRONG * BLOCK, BLOCK), (long) WRONG * BLOCK);
      }
    },
    CUT {
      @Override
      void apply(FileChannel file, byte[] old) throws IOException {
        file.truncate((long) WRONG * BLOCK + 5);
      }
    };

    abstract void apply(FileChannel file, byte[] old) throws IOException;
  }

  @TempDir Path root;

  private final Random random = new Random(1);

  private byte[] write(TestCluster cluster, long inode, long cycle) throws Exception {
    byte[] bytes = new byte[BLOCKS * BLOCK - 100];
    random.nextBytes(bytes);
    cluster.writeAll(inode, TOKEN, cycle, 0, bytes);
    cluster.clearAll(inode, TOKEN, cycle);
    return bytes;
  }

  static Path file(TestCluster cluster, int member, long inode) {
    String name = ReplicaDirectory.hex(inode);
    return cluster
        .directory(member)
        .resolve("replicas")
        .resolve(ReplicaDirectory.hex(TestCluster.SET))
        .resolve("objects")
        .resolve(name.substring(14))
        .resolve(name + ".0");
  }

  private static ScrubRow scrub(TestCluster cluster, int member, boolean start) throws Exception {
    ScrubReplicas request =
        ScrubReplicas.newBuilder().setSet(TestCluster.SET).setStart(start).build();
    return TestCluster.ok(cluster.call(member, Request.newBuilder().setScrubReplicas(request)))
        .reply()
        .getScrubReplicas()
        .getRows(0);
  }

  static ScrubRow scrubbed(TestCluster cluster, int member) throws Exception {
    long before = scrub(cluster, member, false).getFinished();
    ScrubRow row = scrub(cluster, member, true);
    while (row.getFinished() == before) {
      row = scrub(cluster, member, false);
    }
    return row;
  }

  /** Reads a member until it has repaired its copy. Each answer is right or CORRUPT. */
  private static void readUntilRepaired(TestCluster cluster, long inode, byte[] bytes, Damage how)
      throws Exception {
    AtomicInteger refused = new AtomicInteger();
    Await.until(
        how + " is repaired",
        () -> {
          Answer answer = cluster.read(1, inode, (long) WRONG * BLOCK, BLOCK);
          if (answer.code() == ErrorCode.OK) {
            assertThat(answer.bytes())
                .as("%s, after %d refusals", how, refused.get())
                .isEqualTo(Arrays.copyOfRange(bytes, WRONG * BLOCK, (WRONG + 1) * BLOCK));
            assertThat(refused).as("%s was noticed", how).hasPositiveValue();
            return true;
          }
          assertThat(answer.code()).isEqualTo(ErrorCode.CORRUPT);
          refused.incrementAndGet();
          return false;
        });
  }

  private static void damage(Path file, Damage how, byte[] old) throws IOException {
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      how.apply(channel, old);
    }
  }

  @Test
  void readNeverGetsWrongBytesAndHasThemRepaired() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      long inode = FIRST;
      for (Damage how : Damage.values()) {
        inode++;
        byte[] old = write(cluster, inode, 1);
        byte[] bytes = write(cluster, inode, 2);
        damage(file(cluster, 1, inode), how, old);
        readUntilRepaired(cluster, inode, bytes, how);
        assertThat(Files.readAllBytes(file(cluster, 1, inode))).as("%s", how).isEqualTo(bytes);
        assertThat(Files.readAllBytes(file(cluster, 2, inode))).as("%s", how).isEqualTo(bytes);
      }
      assertThat(scrub(cluster, 1, false).getRepairedBlocks()).isEqualTo(Damage.values().length);
      assertThat(scrub(cluster, 2, false).getWrongBlocks()).as("the good copy").isZero();
    }
  }

  @Test
  void scrubFindsWhatNobodyReads() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      Map<Long, byte[]> all = new TreeMap<>();
      long inode = FIRST;
      for (Damage how : Damage.values()) {
        inode++;
        byte[] old = write(cluster, inode, 1);
        all.put(inode, write(cluster, inode, 2));
        damage(file(cluster, 1, inode), how, old);
      }
      all.put(FIRST, write(cluster, FIRST, 1));
      Files.delete(file(cluster, 1, FIRST));

      ScrubRow row = scrubbed(cluster, 1);

      assertThat(row.getWrongBlocks()).isEqualTo(all.size());
      assertThat(row.getRepairedBlocks()).isEqualTo(all.size());
      assertThat(row.getLostBlocks()).isZero();
      for (Map.Entry<Long, byte[]> each : all.entrySet()) {
        assertThat(Files.readAllBytes(file(cluster, 1, each.getKey())))
            .as("object %d", each.getKey())
            .isEqualTo(each.getValue());
      }
      assertThat(scrubbed(cluster, 1).getWrongBlocks()).as("once").isEqualTo(all.size());
    }
  }

  @Test
  void scrubFirstFetchesTheEpochAtWhichItsSourceIsBack() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      byte[] bytes = loseFileWhileTheSourceIsOut(cluster);
      cluster.become(2, MemberMode.RW);
      assertThat(scrubbed(cluster, 1).getLostBlocks()).isZero();
      assertThat(file(cluster, 1, FIRST)).hasBinaryContent(bytes);
    }
  }

  private byte[] loseFileWhileTheSourceIsOut(TestCluster cluster) throws Exception {
    byte[] bytes = write(cluster, FIRST, 1);
    cluster.become(2, MemberMode.ERR);
    cluster.adopt(false, 1);
    Files.delete(file(cluster, 1, FIRST));
    assertThat(scrubbed(cluster, 1).getLostBlocks()).isOne();
    return bytes;
  }

  @Test
  void holesAreSkippedUnlessTheyHaveReplacedData() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      long data = 100L << 20;
      long size = 3L << 30;
      cluster.writeAll(FIRST, TOKEN, 1, data, new byte[] {7});
      cluster.truncateAll(FIRST, TOKEN, 1, size);
      cluster.clearAll(FIRST, TOKEN, 1);
      try (RandomAccessFile file = new RandomAccessFile(file(cluster, 1, FIRST).toFile(), "rw")) {
        file.setLength(0);
        file.setLength(size);
      }

      ScrubRow row = scrubbed(cluster, 1);

      assertThat(row.getRepairedBlocks()).isOne();
      assertThat(row.getBytesDone()).isEqualTo(size);
      HashObject.Builder hash =
          HashObject.newBuilder()
              .setSet(TestCluster.SET)
              .setInode(FIRST)
              .setBlocks(1)
              .setTellsHole(true);
      assertThat(
              cluster
                  .call(1, Request.newBuilder().setHashObject(hash))
                  .reply()
                  .getHashObject()
                  .getHoleEnd())
          .isEqualTo(data);
    }
  }

  @Test
  void sameBlockWrongEverywhereIsReportedAndNotSpread() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      byte[] bytes = write(cluster, 100, 1);
      damage(file(cluster, 1, 100), Damage.FLIPPED, bytes);
      damage(file(cluster, 2, 100), Damage.ZEROED, bytes);
      ScrubRow row = scrubbed(cluster, 1);
      assertThat(row.getLostBlocks()).isEqualTo(1);
      assertThat(row.getProblem()).contains("no other member");
      for (int member = 1; member <= 2; member++) {
        assertThat(cluster.read(member, 100, (long) WRONG * BLOCK, 10).code())
            .isEqualTo(ErrorCode.CORRUPT);
      }
    }
  }

  /** The daemons of this test have no schedule of scrubs. */
  @Test
  void lostBlockIsNotForgottenByARestart() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      byte[] bytes = write(cluster, FIRST, 1);
      damage(file(cluster, 1, FIRST), Damage.FLIPPED, bytes);
      assertThat(scrubbed(cluster, 1).getLostBlocks()).isEqualTo(1);
      cluster.stopDaemon(1);
      cluster.startDaemon(1);
      assertThat(scrub(cluster, 1, false).getRebuilt()).as("to be read back").isTrue();
      cluster.become(1, MemberMode.RW);
      cluster.adopt(false, 1);
      Await.until("the replica is read back", () -> !scrub(cluster, 1, false).getRebuilt());
      assertThat(scrub(cluster, 1, true).getLostBlocks()).as("during the next scrub").isEqualTo(1);
    }
  }

  @Test
  @Tag("long")
  void membersDoNotAskEachOtherForEverForABlockThatBothHaveWrong() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      byte[] bytes = write(cluster, FIRST, 1);
      damage(file(cluster, 1, FIRST), Damage.FLIPPED, bytes);
      damage(file(cluster, 2, FIRST), Damage.ZEROED, bytes);
      assertThat(cluster.read(1, FIRST, (long) WRONG * BLOCK, 10).code())
          .isEqualTo(ErrorCode.CORRUPT);
      Await.until(
          "both have lost the block",
          () ->
              scrub(cluster, 1, false).getLostBlocks() > 0
                  && scrub(cluster, 2, false).getLostBlocks() > 0);
      // Each of the two may still be asked by the last try of the other.
      long reads = corruptReads(cluster);
      Await.during(
          Duration.ofSeconds(3),
          () -> assertThat(corruptReads(cluster)).isLessThanOrEqualTo(reads + 5));
    }
  }

  private static long corruptReads(TestCluster cluster) {
    return cluster.daemon(1).counters().get("corrupt_blocks")
        + cluster.daemon(2).counters().get("corrupt_blocks");
  }

  @Test
  void cutFileKeepsTheBlockThatItsOnlySourceHasWrong() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      byte[] bytes = write(cluster, FIRST, 1);
      Files.write(file(cluster, 1, FIRST), Arrays.copyOf(bytes, (WRONG + 2) * BLOCK));
      damage(file(cluster, 2, FIRST), Damage.ZEROED, bytes);
      assertThat(scrubbed(cluster, 1).getLostBlocks()).isZero();
      assertThat(file(cluster, 1, FIRST)).hasBinaryContent(bytes);
    }
  }

  @Test
  void cutFileKeepsItsBlocksIfItsSourceHasNoChecksumsForThem() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      byte[] bytes = StorageCase.filled(1, BLOCKS * BLOCK);
      cluster.writeAll(FIRST, TOKEN, 1, 0, bytes);
      TestCluster.ok(cluster.clear(1, FIRST, TOKEN, 1));
      cluster.stopDaemon(2);
      damage(file(cluster, 2, FIRST), Damage.ZEROED, bytes);
      cluster.startDaemon(2);
      Files.write(file(cluster, 1, FIRST), Arrays.copyOf(bytes, (WRONG + 2) * BLOCK));
      assertThat(scrubbed(cluster, 1).getLostBlocks()).isZero();
      assertThat(file(cluster, 1, FIRST)).hasBinaryContent(bytes);
    }
  }

  @Test
  void restoredFileHasTheHolesOfItsSource() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      cluster.writeAll(FIRST, TOKEN, 1, 3 * BLOCK, new byte[] {1});
      cluster.writeAll(FIRST, TOKEN, 1, (5 << 20) + 7 * BLOCK, new byte[] {2});
      cluster.truncateAll(FIRST, TOKEN, 1, 9_000_000);
      cluster.clearAll(FIRST, TOKEN, 1);
      Files.delete(file(cluster, 1, FIRST));
      assertThat(scrubbed(cluster, 1).getLostBlocks()).isZero();
      assertThat(Files.mismatch(file(cluster, 1, FIRST), file(cluster, 2, FIRST))).isNegative();
      assertThat(cluster.stat(1, FIRST).getAllocated())
          .isPositive()
          .isEqualTo(cluster.stat(2, FIRST).getAllocated());
    }
  }

  @Test
  void comparingWithAnUnverifiedSourceIsCaught() throws Exception {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean verifiesSource() {
            return false;
          }
        };
    assertThat(spreadsAZeroedBlock(HealRules.DEFAULT, "production")).isFalse();
    assertThat(spreadsAZeroedBlock(mutant, "mutant")).isTrue();
  }

  private boolean spreadsAZeroedBlock(HealRules rules, String name) throws Exception {
    try (TestCluster cluster = new TestCluster(root.resolve(name), 2).with(rules).start()) {
      cluster.become(2, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      byte[] bytes = write(cluster, FIRST, 1);
      damage(file(cluster, 1, FIRST), Damage.ZEROED, bytes);
      cluster.become(2, MemberMode.WO);
      cluster.adopt(false, 1, 2);
      return cluster.call(2, StorageCase.settle(cluster, FIRST, StorageCase.NEXT, 1)).code().isOk();
    }
  }
}
