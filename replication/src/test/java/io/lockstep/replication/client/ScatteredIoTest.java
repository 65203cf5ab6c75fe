package io.lockstep.replication.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** How many messages small reads and writes at scattered places cost. */
class ScatteredIoTest extends ClientCase {
  private static final int CHUNK = 128 << 10;
  private static final long STRIPE = 64 << 20;
  private static final int BLOCK = 4096;
  private static final int CHUNKS = 200;

  private final Random random = new Random(1);

  private long readsOnMembers() {
    return cluster.members.stream()
        .flatMap(member -> member.log.stream())
        .filter(kind -> kind == BodyCase.READ_OBJECT)
        .count();
  }

  @Test
  void smallWritesAndTheirFsyncAreOneMessage() throws Outcome {
    Opened file = open(cluster.mount());
    file.write(8, "c");
    file.write(0, "a");
    file.write(4, "b");
    file.fsync();
    assertThat(cluster.member(1).log).containsExactly(BodyCase.WRITE_OBJECT);
    assertThat(cluster.member(1).object(INODE).synced).isTrue();
    assertThat(onMember(1)).isEqualTo("a\0\0\0b\0\0\0c");
    assertComesToRest();
  }

  @Test
  void fsyncOfManyRequestsSyncsOnce() throws Outcome {
    Opened file = open(cluster.mount());
    for (int i = 0; i <= Limits.EXTENTS_MAX; i++) {
      file.write(2L * i, "x");
    }
    file.fsync();
    assertThat(cluster.member(1).log)
        .containsExactly(BodyCase.WRITE_OBJECT, BodyCase.WRITE_OBJECT, BodyCase.SYNC_OBJECTS);
    assertThat(cluster.member(1).object(INODE).synced).isTrue();
    assertThat(onMember(1)).isEqualTo("x\0".repeat(Limits.EXTENTS_MAX) + "x");
    assertComesToRest();
  }

  @Test
  void smallReadsCostTwoMessagesForEachChunk() throws Outcome {
    String text = "0123456789".repeat(CHUNK / 5 - 100);
    Opened file = openWith(cluster.mount(), text);
    for (int at = text.length() - 100; at > 0; at -= 5_003) {
      assertThat(file.read(at, 100)).isEqualTo(text.substring(at, at + 100));
    }
    assertThat(readsOnMembers()).isEqualTo(2 * 2);
    assertThat(file.read(CHUNK - 5, 10)).isEqualTo(text.substring(CHUNK - 5, CHUNK + 5));
    assertThat(file.read(text.length() - 5, 10)).isEqualTo("56789");
  }

  @Test
  void inAFileLargerThanTheCacheTheFourthReadFetchesItsChunk() throws Outcome {
    Opened file = openWith(cluster.mount(), "0123456789");
    file.write(STRIPE, "end");
    file.fsync();
    for (int at = 0; at < 10; at++) {
      assertThat(file.read(at, 1)).isEqualTo("" + at);
    }
    assertThat(readsOnMembers()).isEqualTo(4);
  }

  @Test
  void chunksAreFetchedEarlyOnlyWhileTheyAreUsed() throws Outcome {
    Opened file = open(cluster.mount());
    file.write(CHUNKS * CHUNK - 1, "x");

    assertThat(receivedForEachBlock(file, 4)).isCloseTo(4.1, within(0.1));
    assertThat(receivedForEachBlock(file, 16)).isGreaterThan(8);
    receivedForEachBlock(file, 16);
    receivedForEachBlock(file, 16);
    assertThat(receivedForEachBlock(file, 16)).as("blocks for each one read").isLessThan(1.1);

    receivedForEachBlock(file, 4);
    receivedForEachBlock(file, 4);
    long before = readsOnMembers();
    receivedForEachBlock(file, 4);
    assertThat(readsOnMembers() - before).isLessThanOrEqualTo(2 * CHUNKS);
  }

  /** Outdates all chunks, and reads one block in so many, at random. */
  private double receivedForEachBlock(Opened file, int oneIn) throws Outcome {
    file.write(0, "x");
    file.fsync();
    int blocksInChunk = CHUNK / BLOCK;
    List<Integer> blocks =
        new ArrayList<>(IntStream.range(0, CHUNKS * blocksInChunk).boxed().toList());
    Collections.shuffle(blocks, random);
    blocks = blocks.subList(0, blocks.size() / oneIn);
    long reads = readsOnMembers();
    long fetched = chunksFetched();
    for (int block : blocks) {
      file.read((long) block * BLOCK, BLOCK);
    }
    double received =
        readsOnMembers() - reads + (double) (chunksFetched() - fetched) * (blocksInChunk - 1);
    return received / blocks.size();
  }

  private long chunksFetched() {
    return cluster.mounts.get(0).client.counters().get("chunks_fetched");
  }

  @Test
  void streamChangesItsMemberOnlyWithTheStripe() throws Outcome {
    Opened file = open(cluster.mount());
    file.write(STRIPE + 2 * CHUNK, "end");
    file.fsync();
    for (long at = STRIPE - 3 * CHUNK; at < STRIPE + 2 * CHUNK; at += CHUNK) {
      file.read(at, CHUNK);
    }
    assertThat(cluster.members)
        .map(member -> Collections.frequency(member.log, BodyCase.READ_OBJECT))
        .containsExactlyInAnyOrder(3, 2, 0);
  }

  /** Else the kernel would lose the pages of a file that is being read, every few seconds. */
  @Test
  void readsKeepTheLeaseUntilTheyEnd() throws Outcome {
    FakeCluster.Mount mount = cluster.mount();
    Opened file = openWith(mount, "some text");
    for (int i = 0; i < 10; i++) {
      cluster.time.pass(3 * SECOND_NS);
      file.read(0, 4);
    }
    assertThat(mount.client.counters()).containsEntry("leases_released", 0L);
    cluster.time.pass(6 * SECOND_NS);
    assertThat(cluster.lockd.heldCount()).isZero();
  }

  @Test
  void noChunkIsFetchedOfAFileThatChangesBetweenReads() throws Outcome {
    FakeCluster.Mount mount = cluster.mount();
    Opened file = openWith(mount, "x".repeat(CHUNK));
    for (int i = 0; i < 5; i++) {
      writeDirect(file.file(), "round " + i);
      assertThat(file.read(0, 7)).isEqualTo("round " + i);
    }
    assertThat(mount.client.counters()).containsEntry("chunks_fetched", 0L);
  }

  @Test
  void chunkIsNotFetchedWhileAPartOfItIsBuffered() throws Outcome {
    Opened file = openWith(cluster.mount(), "old old old");
    file.write(4, "new");
    for (int i = 0; i < 3; i++) {
      assertThat(file.read(0, 3)).isEqualTo("old");
    }
    file.flush();
    assertThat(file.read(4, 3)).isEqualTo("new");
  }
}
