package io.lockstep.tools.cli.doctor;

import io.lockstep.core.Outcome;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.views.MasterViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.MasterStates;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Request;
import java.util.List;

/** Finds masters that run, but cannot be elected because their logs are old (P30). Immutable. */
final class OldLogFindings {
  private OldLogFindings() {}

  static List<Finding> of(AdminConnection connection) throws Outcome {
    Request list = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    List<MasterRow> masters =
        connection.ask(list, ClusterOptions.ASK_NS).getListMasters().getMastersList();
    return MasterStates.ask(connection, masters).stream()
        .map(MasterStates.MasterState::self)
        .filter(self -> !self.getOldLog().isEmpty())
        .map(self ->
            new Finding(
                MasterViews.named(self.getSelf()),
                "waits for a master with a newer log",
                self.getOldLog(),
                "start the other masters first; if they run, mend the network between them and this one"))
        .toList();
  }
}
