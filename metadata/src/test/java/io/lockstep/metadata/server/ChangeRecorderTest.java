package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.FeatureLevel;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.identity.Permissions;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ChangeRecorderTest {
  @TempDir Path directory;
  private RequestHandler handler;

  private Reply ask(Request.Builder request) {
    return Await.join(
        MasterRig.send(handler, request.build(), PeerIdentity.client("here", 0, 0, push -> false)));
  }

  @Test
  void onlyARaiseThatChangesTheLevelIsRecorded() throws Exception {
    MetadataServerOptions options =
        MetadataServerOptions.single(directory, 0, "test").withFirstLevel(FeatureLevel.SIXTH);

    try (MasterFixture master = new MasterFixture(options, 0)) {
      handler = master.server.keepingHistory(master.server);
      Request.Builder list = Request.newBuilder().setListEvents(ListEvents.getDefaultInstance());

      ask(
          Request.newBuilder()
              .setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.SEVENTH)));
      ask(Request.newBuilder().setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.SIXTH)));
      ask(Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()));
      assertThat(ask(list).getListEvents().getEventsList())
          .map(event -> event.getBy() + ": " + event.getText())
          .containsExactly("here: upgrade cluster: level 7");
    }
  }

  @Test
  void onlyOperatorsReadOrAddToTheHistory() {
    assertThat(Permissions.senders(BodyCase.LIST_EVENTS)).containsExactly(Role.ADMIN);
    assertThat(Permissions.senders(BodyCase.NOTE_ACTION)).containsExactly(Role.ADMIN);
  }
}
