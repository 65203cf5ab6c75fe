package io.lockstep.wire.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.Payload;
import io.lockstep.wire.WriteBundle;
import io.lockstep.wire.message.WriteObject;
import java.util.Collections;
import org.junit.jupiter.api.Test;

class ConnectionLoadTest {
  /** Or one client could fill the inbox of a disk with bundles. */
  @Test
  void eachWriteOfABundleCountsAsARequest() {
    ConnectionLoad load =
        new ConnectionLoad(ServerLimits.DEFAULT.with(300, 1 << 20), new SharedLoad().enter("a", 1));
    WriteBundle.Part part = new WriteBundle.Part(WriteObject.getDefaultInstance(), Payload.EMPTY);
    Reservation bundle =
        Reservation.of(WriteBundle.request(Collections.nCopies(50, part)), Payload.EMPTY);
    load.onExecute(bundle);
    assertThat(load.hasRoom(bundle)).isTrue();
    load.onExecute(bundle);
    assertThat(load.hasRoom(bundle)).as("with a third of the limit").isFalse();
    load.onAnswer();
    load.onWritten(bundle);
    assertThat(load.hasRoom(bundle)).isTrue();
  }
}
