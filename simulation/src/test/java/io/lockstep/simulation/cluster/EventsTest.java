package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.simulation.Mutants;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.EventNote;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.ListEventsReply;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.OperatorMessage;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetHealRate;
import io.lockstep.wire.message.SetRepair;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The history of a cluster with three masters and four disks. */
class EventsTest {
  private Cluster cluster;
  private boolean losesEvents;
  private long cursor;

  @BeforeEach
  void start() {
    cluster =
        new Cluster(
            1, 3, 4, 1, Variants.production().withLog(log -> Mutants.changing(log, this::tamper)));

    cluster.start(3);
    setClocks(0);
    pass(2);
    assertThat(news()).map(EventRow::getKind).contains("create-volume", "disk-added");
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private Reply ask(Request.Builder request) {
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    cluster.ask(cluster.masters().leaderAddress(), request.build(), each -> reply.complete(each));
    cluster.await("an answer", 30, reply::isDone);
    return reply.join();
  }

  private List<EventRow> news() {
    ListEventsReply page =
        ask(Request.newBuilder().setListEvents(ListEvents.newBuilder().setAfter(cursor)))
            .getListEvents();
    cursor = page.getCursor();
    return page.getEventsList();
  }

  private void pass(int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + TimeUnit.SECONDS.toNanos(seconds));
  }

  private void killLeader() {
    cluster.masters().leader().host().crash();
    pass(5);
  }

  private static Request.Builder byAnna(long id) {
    return Request.newBuilder()
        .setOperator(OperatorMessage.newBuilder().setName("anna").setRequestId(id));
  }

  @Test
  void storyOfADiskAndAMountOutlastsTheLeader() {
    ask(byAnna(1).setSetRepair(SetRepair.newBuilder().setAfterMs(25_000)));
    cluster.members(cluster.masters().config()).get(0).kill(false);
    pass(16);
    killLeader();
    pass(35);
    cluster.mounts().get(0).host().crash();
    pass(12);
    assertThat(news())
        .map(EventRow::getKind)
        .filteredOn(kind -> !kind.equals("repair-started"))
        .containsExactly(
            "set-repair",
            "disk-lost",
            "replicas-missing",
            "master-leads",
            "disk-emptied",
            "replicas-complete",
            "session-ended");
  }

  @Test
  void minutesWithoutALeaderAreToldOnce() {
    pass(15);
    cluster.masters().nodes().forEach(node -> node.host().crash());
    pass(240);
    cluster.masters().nodes().forEach(MasterNode::start);
    pass(20);
    killLeader();
    assertThat(news())
        .filteredOn(event -> event.getKind().equals("no-leader"))
        .map(EventRow::getText)
        .containsExactly("the cluster had no working leader for about 4 min");
  }

  @Test
  @Tag("long")
  void electionWhileAllDisksAreDownIsNoStandstill() {
    pass(15);
    cluster.storages().forEach(node -> node.kill(false));
    pass(240);
    killLeader();
    assertThat(news()).map(EventRow::getKind).contains("master-leads").doesNotContain("no-leader");
  }

  @Test
  void changeIsRecordedOnceEvenIfItsLeaderDies() {
    Request.Builder pause = byAnna(1).setSetRepair(SetRepair.newBuilder().setPaused(true));
    ask(pause);
    assertThat(ask(byAnna(2).setDeleteVolume(DeleteVolume.newBuilder().setName("none"))).getCode())
        .isNotZero();
    losesEvents = true;
    ask(byAnna(3).setSetHealRate(SetHealRate.getDefaultInstance()));
    losesEvents = false;
    killLeader();
    ask(pause);
    setClocks(5);
    pass(2);
    assertThat(news())
        .filteredOn(event -> event.getBy().equals("anna"))
        .map(EventRow::getText)
        .containsExactly("set repair: paused", "requested earlier, outcome unknown: set heal rate");
  }

  private void setClocks(int minutesAhead) {
    long wallNs =
        cluster.masters().leader().host().wallTimeNs() + TimeUnit.MINUTES.toNanos(minutesAhead);
    cluster
        .masters()
        .nodes()
        .forEach(node -> node.host().jumpWall(wallNs - node.host().wallTimeNs()));
  }

  private void tamper(LogOperation.Builder operation) {
    if (losesEvents
        && operation.getRecordEvents().getNotesList().stream().anyMatch(EventNote::hasEvent)) {
      operation.getRecordEventsBuilder().clear();
    }
  }
}
