package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.Request;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ReadBesideTruncationTest {
  /** After the longer delay, the read has gone from the caller's thread to the agent. */
  @ParameterizedTest
  @ValueSource(doubles = {0.05, 0.35})
  void bytesThatWereCutOffAreNoHole(double delaySeconds) {
    try (SizeCase it = new SizeCase(1, 1, Variants.production())) {
      it.first.run(file -> file.append("one").fsync().append("two").fsync());
      it.hold(Request::hasReadObject);
      AtomicReference<byte[]> found = new AtomicReference<>();
      it.first.start(file -> found.set(file.read(0, 100)));
      it.pass(delaySeconds);
      it.first.run(file -> file.truncate(2));
      it.holdNoMore();
      it.deliver();

      assertThat(found.get()).containsExactly('o', 'n');
    }
  }
}
