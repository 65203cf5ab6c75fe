package io.lockstep.replication.buffer;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class HeldBlocksTest {
  private static final int BLOCK = 4096;
  private static final long SIZE = 1L << 30;

  private final HeldBlocks blocks = new HeldBlocks();

  private void begin(long size, long allocated) {
    blocks.take(Attributes.newBuilder().setSize(size).setAllocated(allocated).build());
  }

  @Test
  void fileOfAnOlderFormatHasAllThatItsSizeFills() {
    blocks.take(Attributes.newBuilder().setSize(5000).build());
    assertThat(blocks.bytes()).isEqualTo(2 * BLOCK);
  }

  @Test
  void writeIntoAHoleCountsItsBlocksOnce() {
    begin(SIZE, 0);
    blocks.write(new Range(10, 20));
    assertThat(blocks.bytes()).isEqualTo(BLOCK);
    blocks.write(new Range(0, BLOCK));
    assertThat(blocks.bytes()).isEqualTo(BLOCK);
    blocks.write(new Range(100 * BLOCK - 1, 100 * BLOCK + 1));
    assertThat(blocks.bytes()).isEqualTo(3 * BLOCK);
    blocks.write(new Range(0, 200 * BLOCK));
    assertThat(blocks.bytes()).isEqualTo(200 * BLOCK);
  }

  @Test
  void neverMoreThanTheSizeFills() {
    begin(3 * BLOCK, 3 * BLOCK);
    blocks.write(new Range(0, 2 * BLOCK + 1));
    assertThat(blocks.bytes()).isEqualTo(3 * BLOCK);
    blocks.onFreed(BlockCount.of(new Range(BLOCK, Long.MAX_VALUE)), BLOCK, 3 * BLOCK);
    assertThat(blocks.bytes()).isEqualTo(BLOCK);
    blocks.reshape();
    assertThat(blocks.bytes()).as("extended by a hole").isEqualTo(BLOCK);
  }

  @Test
  void membersAreBelievedIfNothingChangedSinceTheyWereAsked() {
    begin(SIZE, 10 * BLOCK);
    sendUnanswered(new Range(0, BLOCK));
    long asked = blocks.state();
    assertThat(blocks.learn(asked, 10 * BLOCK, SIZE)).isTrue();
    assertThat(blocks.bytes()).isEqualTo(10 * BLOCK);
    sendUnanswered(new Range(5 * BLOCK, 6 * BLOCK));
    assertThat(blocks.learn(asked, 0, SIZE)).as("the write may not be in it").isFalse();
    assertThat(blocks.learn(HeldBlocks.UNSETTLED, 0, SIZE)).isFalse();
    assertThat(blocks.bytes()).isEqualTo(11 * BLOCK);
  }

  @Test
  void zerosThatADiskDidNotKeepCountAgainWhenTheyBecomeData() {
    begin(SIZE, 0);
    blocks.write(new Range(0, BLOCK));
    assertThat(blocks.learn(blocks.state(), 0, SIZE)).isTrue();
    blocks.write(new Range(0, BLOCK));
    assertThat(blocks.bytes()).isEqualTo(BLOCK);
  }

  @Test
  void manyRangesCountTooMuchRatherThanTooLittle() {
    begin(SIZE, 0);
    for (int round = 0; round < 2; round++) {
      for (long i = 0; i < 3000; i++) {
        sendUnanswered(new Range(2 * i * BLOCK, 2 * i * BLOCK + 1));
      }
      assertThat(blocks.bytes()).isBetween(3000L * BLOCK, (round + 1) * 3000L * BLOCK);
    }
  }

  @Test
  void countIsExactAcrossLeasesIfTheMembersAnswer() {
    Random random = new Random(1);
    RangeSet member = new RangeSet();
    for (int i = 0; i < 10_000; i++) {
      if (i % 4000 == 0) {
        begin(SIZE, member.bytes());
      }
      long offset = random.nextInt(20_000 * BLOCK);
      Range range = new Range(offset, offset + 1 + random.nextInt(3 * BLOCK));
      if (i % 5 == 0) {
        blocks.onFreed(answered(BlockCount.of(range.blocks()), member), Long.MAX_VALUE, SIZE);
        member.remove(range.blocks());
      } else {
        long atMost = blocks.bytes() + blocks.addedAtMost(range);
        blocks.write(range);
        long buffered = blocks.bytes();
        blocks.onFilled(answered(blocks.beforeWrite(List.of(range), true), member), SIZE);
        member.add(range.blocks());
        assertThat(member.bytes()).isBetween(buffered, atMost);
      }
      assertThat(blocks.bytes()).isEqualTo(member.bytes());
      assertThat(blocks.doubtfulBytes()).isZero();
    }
  }

  @Test
  void writeToAFileWithoutHolesAsksNothing() {
    begin(SIZE, SIZE);
    BlockCount count = blocks.beforeWrite(List.of(new Range(SIZE - 9, SIZE + 9)), false);
    assertThat(count.ask(ObjectContext.getDefaultInstance()).getCountedList()).isEmpty();
  }

  @Test
  void repeatedWriteKeepsItsFirstAnswer() {
    BlockCount count = answered(BlockCount.of(new Range(0, BLOCK)), new RangeSet());
    count.ask(ObjectContext.newBuilder().setEpoch(2).build());
    count.onReply(Reply.newBuilder().setOccupiedBytes(BLOCK).build());
    assertThat(count.vacantBytes()).isEqualTo(BLOCK);
  }

  private void sendUnanswered(Range range) {
    blocks.write(range);
    blocks.onFilled(blocks.beforeWrite(List.of(range), true), SIZE);
  }

  private static BlockCount answered(BlockCount count, RangeSet member) {
    long occupied =
        count.ask(ObjectContext.newBuilder().setEpoch(1).build()).getCountedList().stream()
            .mapToLong(range -> member.bytesWithin(new Range(range.getOffset(), range.getEnd())))
            .sum();
    count.onReply(Reply.newBuilder().setOccupiedBytes(occupied).build());
    return count;
  }
}
