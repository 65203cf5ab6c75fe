package io.lockstep.metadata.server.sets;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Build;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Times;
import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.InstantLog;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.SetRecord;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class RestoredReportsTest {
  private static final UUID DAEMON = new UUID(1, 1);
  private static final byte TABLE_OF_SETS = (byte) 0x82;
  private static final long WAITING = 1;
  private static final long REOPENED = 2;
  private static final long DELETED = 3;

  @Test
  void onlyTheReportsOfWaitingSetsStay() {
    ManualAgent agent = new ManualAgent();
    InstantLog log = new InstantLog(null);
    try (KvStore.Batch batch = log.store.begin()) {
      DaemonRecord.Builder daemon =
          DaemonRecord.newBuilder()
              .setDaemon(Convert.message(DAEMON))
              .setName("silent")
              .setIncarnation(1)
              .setVersion(Build.current("0.3.0").text());
      new MasterState(new Namespace())
          .apply(
              batch,
              LogEntry.newBuilder()
                  .setVersion(1)
                  .addOperations(LogOperation.newBuilder().setRegisterDaemon(daemon))
                  .build(),
              1);
      SetRecord.Builder set = SetRecord.newBuilder().setRestoredEpoch(100);
      batch.put(Keys.of(TABLE_OF_SETS, WAITING), set.build().toByteArray());
      set.getConfigBuilder().setEpoch(101).setReopenedEpoch(101);
      batch.put(Keys.of(TABLE_OF_SETS, REOPENED), set.build().toByteArray());
      batch.commit();
    }
    MasterContext context =
        new MasterContext(agent, Times.DEFAULT, log, null, null, daemon -> null);
    RestoredSets restored = new RestoredSets(context, new Namespace(), null, null, null, 1);
    List<Long> sets = List.of(WAITING, REOPENED, DELETED);
    sets.forEach(
        set -> restored.onFound(DAEMON, ReplicaRow.newBuilder().setSet(set).setEpoch(1).build()));
    assertThat(sets).noneMatch(set -> restored.daemonsAbove(set, 0).isEmpty());

    agent.pass(TimeUnit.HOURS.toNanos(1));
    assertThat(sets)
        .filteredOn(set -> !restored.daemonsAbove(set, 0).isEmpty())
        .containsExactly(WAITING);
  }
}
