package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.namespace.NamespaceAudit;
import io.lockstep.metadata.namespace.VolumeInodes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** After a migration, the inodes from before feature level 5 enter the index of their volume. */
class InodeIndexerTest {
  @Test
  void migratedStoreGetsACompleteIndex() throws IOException {
    VirtualMaster former = new VirtualMaster(3);
    former.createVolume("v", 3);
    SessionReply session = former.openSession("v");
    for (int i = 0; i < 20; i++) {
      former.ok(former.create(session.getSession(), session.getRoot(), "f" + i, false));
    }
    VirtualMaster master = former.restartedAfterRelease(FeatureLevel.FOURTH);
    assertThat(master.context().read(VolumeInodes::isComplete)).isFalse();
    Request.Builder migrate = Request.newBuilder();
    migrate.getRaiseLevelBuilder().setLevel(FeatureLevel.HIGHEST).setForced(true);

    master.ok(migrate.build());
    master.agent.pass(TimeUnit.SECONDS.toNanos(2));

    assertThat(master.context().read(VolumeInodes::isComplete)).as("it is complete").isTrue();
    assertThat(master.context().read(NamespaceAudit::run)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "server.names.InodeIndexer, 'step(Math.min(ROWS_MAX, 2 * rowsMax))', {}, it is complete",
    "namespace.VolumeInodes, limit(rowsMax), limit(rowsMax / 2), not in the index of its volume"
  })
  @Tag("long")
  void mutantIsCaught(String name, String right, String wrong, String symptom) {
    String caught =
        Patch.of("io.lockstep.metadata." + name, right, wrong)
            .assertCaughtBy(() -> new InodeIndexerTest().migratedStoreGetsACompleteIndex());
    assertThat(caught).contains(symptom);
  }
}
