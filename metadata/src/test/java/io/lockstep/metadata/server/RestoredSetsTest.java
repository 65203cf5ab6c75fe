package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.SystemClock;
import io.lockstep.metadata.backup.Backup;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Convert;
import io.lockstep.wire.LocalPeer;
import io.lockstep.wire.Peer;
import io.lockstep.wire.message.AdoptConfig;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how a restored master compares the objects of the members with its names. */
class RestoredSetsTest {
  @TempDir private Path directory;

  @Test
  @Tag("long")
  void comparisonGoesOnWhereItHasFailed() throws Exception {
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    SetConfigMessage config;
    try (MasterFixture master = new MasterFixture(directory.resolve("lost"), 3)) {
      master.createVolume("demo", 3);
      config = master.set("demo");
      Peer peer = new LocalPeer(master.server);
      Backup.open(peer, 7, 1, SystemClock.INSTANCE.wallTimeNs()).write(backup, bytes -> {});
    }
    Path data = directory.resolve("restored");
    Restore.open(new ByteArrayInputStream(backup.toByteArray()))
        .run(data, "", false, Instant.now().plusSeconds(60), bytes -> {});

    try (MasterFixture master = new MasterFixture(data, 3)) {
      Request adopt =
          Request.newBuilder().setAdoptConfig(AdoptConfig.newBuilder().setConfig(config)).build();
      master.daemons.get(1).clean(config.getSet(), 77, 5);
      for (FakeDaemon daemon : master.daemons) {
        Calls.await(daemon, adopt, Await.DEADLINE.toNanos());
        daemon.rows = List.of(ReplicaRow.newBuilder().setSet(config.getSet()).build());
      }
      Await.until("the set opens", () -> Convert.config(master.set("demo")).open());
      assertThat(master.daemons)
          .extracting(daemon ->
              daemon.requests(Request.BodyCase.LIST_OBJECTS).stream()
                  .map(list -> list.getListObjects().getCursor())
                  .toList())
          .containsOnly(List.of(0L, 77L, 77L));
    }
  }
}
