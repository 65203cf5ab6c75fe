package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.Request;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** A program that keeps the write buffer filled must not starve calls that need it empty. */
class BusyBufferTest {
  @Test
  void truncationThatWaitedForTheSameLeaseGetsItsTurn() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      it.first.run(file -> file.append("a").fsync());
      it.second.run(file -> file.append("b").fsync());
      it.hold(Request::hasAcquireLease);
      it.first.start(file -> file.write(0, "c"));
      it.pass(0.1);
      AtomicBoolean truncated = new AtomicBoolean();
      it.first.start(file -> {
        file.truncate(1);
        truncated.set(true);
      });
      it.pass(0.1);
      it.holdNoMore();
      it.cluster.people().after(0, "the first write", () -> keepWriting(it));
      it.deliver();
      it.pass(2);

      assertThat(truncated).isTrue();
    }
  }

  private static void keepWriting(SizeCase it) {
    it.first.start(file -> file.write(0, "d"));
    it.cluster.people().after(5_000_000, "the next write", () -> keepWriting(it));
  }
}
