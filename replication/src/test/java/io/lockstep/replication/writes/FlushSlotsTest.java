package io.lockstep.replication.writes;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.replication.buffer.ExtentBatch;
import io.lockstep.replication.buffer.WriteBuffer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** How many flushes may be in flight, and who goes next. */
class FlushSlotsTest {
  private final WriteBuffer buffer = new WriteBuffer(1, ctimeNs -> false);
  private final ExtentBatch small = flushOf(0, 4 << 10);
  private final ExtentBatch large = flushOf(1 << 20, 64 << 10);
  private final FlushSlots slots = new FlushSlots(2);
  private final List<String> begun = new ArrayList<>();

  private ExtentBatch flushOf(long offset, int bytes) {
    buffer.write(offset, ByteBuffer.allocate(bytes), 0);
    return buffer.takeNext(Long.MAX_VALUE);
  }

  @AfterEach
  void releaseMemory() {
    buffer.flushed(small);
    buffer.flushed(large);
  }

  @Test
  void asManyLargeFlushesBeginAsWereAskedFor() {
    assertThat(fillWith(large)).isEqualTo(2);
  }

  @Test
  void smallFlushesBeginWhileThereIsRoomForALargeOne() {
    assertThat(fillWith(small)).isEqualTo(8 + 1);
  }

  @Test
  void waitingFilesBeginInTheirOrderAsFarAsThereIsRoom() {
    fillWith(large);
    Runnable first = begins("first", small);
    for (Runnable file : List.of(first, begins("second", small), first)) {
      assertThat(slots.hasRoom(file)).isFalse();
    }
    slots.give(large);
    assertThat(begun).containsExactly("first");
    slots.give(large);
    assertThat(begun).containsExactly("first", "second");
  }

  private Runnable begins(String file, ExtentBatch flush) {
    return () -> {
      begun.add(file);
      slots.take(flush);
    };
  }

  private int fillWith(ExtentBatch flush) {
    int count = 0;
    for (; slots.hasRoom(() -> {}); count++) {
      slots.take(flush);
    }
    return count;
  }
}
