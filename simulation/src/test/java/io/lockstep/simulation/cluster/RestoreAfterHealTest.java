package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Member;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** A member that has got in step since the last stamp is a source of a restore (P31). */
class RestoreAfterHealTest {
  @Test
  void healedMemberIsNotTakenForAnOldCopy() {
    Variants usual = Variants.production();
    Timing rareStamps =
        new Timing(usual.timing.servers(), usual.timing.mounts(), TimeUnit.SECONDS.toNanos(20));
    try (SizeCase it = new SizeCase(1, 3, usual.with(rareStamps))) {
      it.first.run(file -> file.append("old").fsync().close());
      Runnable restore = it.cluster.masters().backUp();
      StorageNode away = it.cluster.storages().getLast();
      away.kill(false);
      it.pass(82);
      // The daemon stores the newest stamp while it still heals.
      it.cluster.network().swallow(Request.BodyCase.REPORT_HEALED);
      away.start();
      it.pass(3);
      assertThat(readers(it)).hasSize(2);
      it.cluster.network().deliver(Request.BodyCase.REPORT_HEALED);
      it.cluster.await("the heal", 12, () -> readers(it).size() == 3);
      it.pass(2);
      List<Integer> inStep = readers(it);

      restore.run();
      it.pass(20);

      assertThat(readers(it)).as("a new id means a heal in full").isEqualTo(inStep);
    }
  }

  private static List<Integer> readers(SizeCase it) {
    return it.cluster.masters().config().readers().stream().map(Member::id).toList();
  }
}
