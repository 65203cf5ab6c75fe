package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.server.context.MasterAgents;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRecord;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The snapshots that a leader deletes by itself, on virtual time and a nearly full disk. */
class SnapshotUpkeepTest {
  private final ManualAgent agent = new ManualAgent();
  private final FakeDaemon daemon = new FakeDaemon(1, 50);
  private InstantLog log;
  private MetadataServer master;

  @BeforeEach
  void leadWithOneVolume() throws IOException {
    Peer agreeing =
        (request, payload, timeoutNs, onReply) -> onReply.onReply(Replies.OK, Payload.EMPTY);
    master =
        new MetadataServer(
            MetadataServerOptions.single(Path.of("unused"), 1, "0.3.0"),
            address -> agreeing,
            new FakeLockd(),
            new MasterAgents(agent, agent, (session, task) -> task.run(), () -> {}, () -> {}),
            events -> log = new InstantLog(events),
            ControllerRules.PRODUCTION,
            (what, failure) -> {
              throw new AssertionError(what, failure);
            });
    master.start();
    agent.settle();
    ok(daemon.registration().toBuilder());
    ok(
        Request.newBuilder()
            .setCreateVolume(CreateVolume.newBuilder().setName("demo").setReplicas(1)));
  }

  private Reply call(Request.Builder request) {
    CompletableFuture<Reply> reply =
        MasterRig.send(
            master,
            request.build(),
            new PeerIdentity(Role.ADMIN, Holder.OF_SECRET, "test", 0, 0, null, 0, push -> true));
    agent.settle();
    assertThat(reply).isDone();
    return reply.join();
  }

  private Reply ok(Request.Builder request) {
    Reply reply = call(request);
    assertThat(Replies.code(reply)).as(reply.getMessage()).isEqualTo(ErrorCode.OK);
    return reply;
  }

  private void pass(int seconds) {
    for (int i = 0; i < seconds; i++) {
      ok(daemon.heartbeat().toBuilder());
      agent.advance(1000);
    }
  }

  private List<String> snapshots() {
    try (KvStore.Snapshot state = log.snapshot()) {
      Catalogue catalogue = new Catalogue(state);
      return catalogue.snapshots(catalogue.volume("demo").getVolume()).getSnapshotsList().stream()
          .map(SnapshotRecord::getName)
          .toList();
    }
  }

  @Test
  void unconfirmedSnapshotsAreDeletedAlsoAfterADeletionHasFailed() {
    log.unconfirmed =
        entry -> entry.getOperationsList().stream().anyMatch(LogOperation::hasCutSnapshot);
    for (String name : List.of("first", "second")) {
      log.refused =
          entry -> entry.getOperationsList().stream().anyMatch(LogOperation::hasRetireSnapshot);
      call(
          Request.newBuilder()
              .setCreateSnapshot(CreateSnapshot.newBuilder().setVolume("demo").setName(name)));
      pass(1);
      assertThat(snapshots()).containsExactly(name);
      log.refused = entry -> false;
      pass(5);
      assertThat(snapshots()).isEmpty();
    }
  }

  @Test
  void scheduleThatMakesRoomDeletesItsOldestSnapshotAndWarns() {
    Request.Builder schedule = Request.newBuilder();
    schedule
        .getScheduleSnapshotsBuilder()
        .setVolume("demo")
        .getScheduleBuilder()
        .setEverySeconds(60)
        .setKeep(10)
        .setMakeRoom(true);
    ok(schedule);
    pass(100);
    List<String> before = snapshots();
    pass(30);
    assertThat(snapshots()).doesNotContain(before.get(0)).contains(before.get(1));
    assertThat(
            ok(Request.newBuilder().setListEvents(ListEvents.getDefaultInstance()))
                .getListEvents()
                .getEventsList())
        .filteredOn(event -> event.getKind().equals("snapshot-dropped"))
        .singleElement()
        .satisfies(event -> assertThat(event.getText()).contains(before.get(0)));
  }
}
