package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.LocalPeer;
import io.lockstep.wire.message.LogEntry;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A master that skips the raise by a checkpoint still shuts older software out (P19). */
class LevelRecordTest {
  @TempDir Path root;

  private void installRaisedState(Function<MasterDirectory, ReplicatedState.LevelRecord> record)
      throws IOException {
    try (MasterDirectory directory = MasterDirectory.open(root.resolve("follower"), 1, "m2");
        TestMaster leader = TestMaster.alone(root.resolve("leader"));
        TestMaster follower =
            new TestMaster(
                directory.state(), address -> new LocalPeer(leader.server), step -> {})) {
      LogEntry.Builder raise = LogEntry.newBuilder();
      raise.addOperationsBuilder().getRaiseLevelBuilder().setLevel(2);
      try (KvStore.Batch batch = leader.generations.writable().begin()) {
        new MasterState(new Namespace()).apply(batch, raise.build(), 0);
        batch.commit();
      }
      leader.apply(10);
      follower.state.setLevelRecord(record.apply(directory));
      assertThat(follower.install(5)).isNotNull();
      assertThat(directory.path().resolve("identity")).content().startsWith("lockstep-master 2");
    }
  }

  @Test
  void directoryGetsTheLevelOfTheCheckpoint() throws IOException {
    installRaisedState(directory -> directory::raiseLevel);
  }

  @Test
  void directoryThatKeepsItsFormatIsCaught() {
    assertThatThrownBy(() -> installRaisedState(directory -> level -> {}))
        .hasMessageContaining("lockstep-master 1");
  }
}
