package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.EnsureReplica;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An old copy takes no order for a new replica that was meant for the true directory (P30). */
class OldDiskNewSetTest {
  /** The copy repeats the incarnation of the last run, and the master has not judged it yet. */
  @Test
  void oldCopyMakesNoReplica() {
    try (RollbackCase c = new RollbackCase(1)) {
      SimDisk.Image copy = c.copy(1);
      c.storage(1).kill(false);
      c.storage(1).start();
      c.pass(8);
      c.cluster.network().swallow(Request.BodyCase.REGISTER_DAEMON);
      c.startFrom(1, copy);
      c.pass(1);
      SetConfig set = new SetConfig(99, 1, 1, true, c.cluster.masters().config().members());
      EnsureReplica.Builder order =
          EnsureReplica.newBuilder()
              .setSet(99)
              .setVolume(1)
              .setConfig(Convert.message(set, Map.of()));
      List<ErrorCode> answers = new ArrayList<>();
      c.cluster.ask(
          c.storage(1).address(),
          Request.newBuilder().setEnsureReplica(order).build(),
          reply -> answers.add(Replies.code(reply)));
      c.pass(1);
      assertThat(answers).containsExactly(ErrorCode.BUSY);
    }
  }

  @Test
  @Tag("long")
  void takingTheOrderIsCaught() {
    Patch.of(
            "io.lockstep.storage.server.MasterOrders",
            "member.getIncarnation() != 0",
            "member.getIncarnation() != context.data().incarnation()")
        .assertCaughtBy(() -> new OldDiskNewSetTest().oldCopyMakesNoReplica());
  }
}
