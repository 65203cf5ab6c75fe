package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The master's answer about a file arrives after its writer has released the lease. */
class LateAttributesTest {
  @ParameterizedTest
  @ValueSource(strings = {"stat", "chmod"})
  void writerStillSeesItsLastWrite(String call) {
    Delays delays = new Delays();
    Variants variants = Variants.production().withPeers((role, peers) -> delays.delaying(peers));
    try (SizeCase it = new SizeCase(1, 3, variants)) {
      it.first.run(file -> file.append("one").truncate(2).append("two").fsync());
      AtomicBoolean asked = new AtomicBoolean();
      Delays.Delay answer =
          delays.delayAnswers(
              (to, request) ->
                  (request.hasGetAttributes() || request.hasSetAttributes())
                      && !asked.getAndSet(true));
      AtomicLong size = new AtomicLong();
      it.first.start(file -> size.set(attributes(file, call).getSize()));
      it.pass(0.05);
      assertThat(it.second.content()).isEqualTo("ontwo");
      delays.end(answer, it);

      assertThat(size).hasValue(5);
    }
  }

  private static Attributes attributes(SizeCase.Program file, String call) throws Outcome {
    Vfs vfs = file.mount.vfs();
    return call.equals("stat")
        ? vfs.attributes(file.inode())
        : vfs.setAttributes(
            Caller.getDefaultInstance(), file.inode(), new AttributeChange().mode(0600));
  }
}
