package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.message.Request;
import org.junit.jupiter.api.Test;

/** Orders of events in which the size of a file could go wrong. */
class SizeRacesTest {
  @Test
  void truncationDoesNotOvertakeAnOlderSize() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      it.first.run(file -> file.append("old").fsync());
      it.hold(Request::hasRefreshInodes);
      it.pass(1.3);
      it.holdNoMore();
      it.first.start(file -> file.append("new!").fsync().truncate(6).fsync());
      it.pass(0.5);
      it.deliver();
      assertThat(it.first.await()).isEqualTo(ErrorCode.OK);

      assertThat(it.second.content()).isEqualTo("oldnew");
    }
  }
}
