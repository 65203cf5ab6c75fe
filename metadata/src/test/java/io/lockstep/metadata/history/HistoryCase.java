package io.lockstep.metadata.history;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.ListEventsReply;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.RecordEvents;
import io.lockstep.wire.message.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.BeforeEach;

/** A leader that surveys a described cluster each second, with the real operations of the log. */
abstract class HistoryCase {
  final KvTransaction state = new MemoryKvStore().begin();
  final List<DaemonRow.Builder> disks = new ArrayList<>();
  final List<Survey.Volume> volumes = new ArrayList<>();
  final MasterRow.Builder follower = MasterRow.newBuilder().setMaster("m2");
  Set<String> answering = Set.of("m2");
  long nowMs = 1_800_000_000_000L;
  boolean logWorks = true;
  private final MasterState master = new MasterState(new Namespace());
  private EventDetector chronicle;
  private long beganMs;
  private long cursor;

  @BeforeEach
  void start() {
    log(
        LogOperation.newBuilder()
            .setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.THIRD)));
    for (int i = 0; i < 4; i++) {
      disks.add(
          DaemonRow.newBuilder()
              .setDaemon(Convert.message(new UUID(1, i)))
              .setName("d" + i)
              .setMachine("h" + i)
              .setAlive(true)
              .setCapacityBytes(1L << 30)
              .setFreeBytes(1L << 29));
    }
    elect();
    pass(10);
    assertThat(kinds()).containsExactly("master-leads", "master-added", "disk-added");
  }

  void elect() {
    chronicle = new EventDetector();
    beganMs = nowMs;
  }

  Reply log(LogOperation.Builder operation) {
    return master
        .apply(
            state,
            LogEntry.newBuilder().addOperations(operation.setWallTimeNs(nowMs * 1_000_000)).build(),
            1)
        .get(0);
  }

  /** Each entry reaches the log twice. */
  void pass(int seconds) {
    for (int i = 0; i < seconds; i++) {
      nowMs += 1000;
      Survey survey =
          new Survey(
              nowMs - beganMs >= 10_000,
              new Survey.Group("m1", beganMs, 0, List.of(follower.build()), answering, false),
              disks.stream().map(DaemonRow.Builder::build).toList(),
              volumes);
      RecordEvents events =
          ClusterTopics.describe(
              survey, chronicle.begin(EventTable.topics(state), nowMs * 1_000_000, nowMs));
      if (logWorks) {
        log(LogOperation.newBuilder().setRecordEvents(events));
        log(LogOperation.newBuilder().setRecordEvents(events));
      }
    }
  }

  /** The events since the last call. */
  List<EventRow> news() {
    List<EventRow> events = new ArrayList<>();
    ListEventsReply page;
    do {
      page = EventTable.list(state, ListEvents.newBuilder().setAfter(cursor).build(), nowMs);
      events.addAll(page.getEventsList());
      cursor = page.getCursor();
    } while (page.getMore());
    return events;
  }

  List<String> kinds() {
    return news().stream().map(EventRow::getKind).toList();
  }

  List<String> texts() {
    return news().stream().map(EventRow::getText).toList();
  }
}
