package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.fuse.AppendOrder.Append;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests in which order appends may begin. */
class AppendOrderTest {
  private static final long FILE = 7;

  private final AppendOrder order = new AppendOrder();
  private final AtomicInteger looks = new AtomicInteger();

  @Test
  void pieceWaitsForAnEarlierOneThatIsAnnouncedLate() {
    order.add(() -> {
      if (looks.incrementAndGet() == 3) {
        order.announceAppend(FILE, 2);
      }
      return true;
    });
    CompletableFuture<Void> second = order.turn(order.announceAppend(FILE, 4));
    assertThat(second).isNotDone();
    order.end(new Append(FILE, 2));
    assertThat(second).isDone();
  }

  @Test
  void appendsToOtherFilesDoNotWait() {
    order.announceAppend(FILE, 2);
    assertThat(order.turn(order.announceAppend(FILE + 1, 4))).isDone();
  }

  @Test
  void withdrawnRequestIsLookedForOnce() {
    order.add(() -> looks.incrementAndGet() < 0);
    assertThat(order.turn(order.announceAppend(FILE, 4))).isDone();
    order.announce(6);
    order.announce(7);
    assertThat(order.turn(order.announceAppend(FILE + 1, 8))).isDone();
    assertThat(looks).hasValue(1);
  }
}
