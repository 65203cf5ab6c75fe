package io.lockstep.simulation;

import io.lockstep.core.coverage.RareBranch;
import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Random seeds reach the rare branches of a relay, and find its bugs (P44). */
class RelayHuntTest {
  private static final Seeds STREAMS =
      Seeds.with(Feature.RELAYS)
          .and(recipe -> recipe.workload() == Workload.BURSTS && recipe.shape().replicas() > 1);

  @ParameterizedTest
  @Tag("soak")
  @EnumSource(mode = EnumSource.Mode.MATCH_ANY, names = ".*(RELAY|STAG).*")
  void branchIsReached(RareBranch mark) {
    STREAMS.assertReach(mark);
  }

  @Test
  @Tag("soak")
  void trustingDamagedBytesIsFound() {
    STREAMS
        .from(84)
        .assertFind(
            Patch.of(
                "io.lockstep.storage.server.relay.Relay",
                "bytes.checksum() != write.getChecksum()",
                "false"));
  }

  @Test
  @Tag("long")
  void writingWithoutALeaseIsFound() {
    STREAMS
        .from(267)
        .assertFind(
            Patch.of(
                    "io.lockstep.replication.writes.WriteCycles",
                    "return suspension();",
                    "return staging == null ? suspension() : null;")
                .and(
                    "return !lease.mayFinishWrite(start.lease());",
                    "return staging == null && !lease.mayFinishWrite(start.lease());"));
  }
}
