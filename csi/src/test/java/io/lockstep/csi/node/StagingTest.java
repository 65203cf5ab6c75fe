package io.lockstep.csi.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Context;
import io.lockstep.csi.claim.ClaimNames;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StagingTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"format\": \"lockstep-stage 2\"}",
        "{\"form",
        "null",
        "",
        "{\"format\": \"lockstep-stage 1\"}"
      })
  void unreadableRecordHoldsUpNoOtherAndCanBeUnstaged(String text, @TempDir Path state)
      throws Exception {
    Staging staging = new Staging(state, null, null);
    Stage good = Stage.of("handle", 1, "/point", List.of());
    new StageFiles(Files.createDirectory(state.resolve("stages/good"))).write(good);
    Path point = state.resolve("point");
    Path bad = state.resolve("stages").resolve(ClaimNames.digest(point.toString()));
    Files.writeString(Files.createDirectory(bad).resolve("stage.json"), text);

    assertThat(staging.all()).containsExactly(good);
    staging.remove("bad", point);
    assertThat(bad).doesNotExist();
  }

  @Test
  @Tag("long")
  void repeatedUnstagingWaitsForAProcessThatStillWrites(@TempDir Path state) throws Exception {
    Staging staging = new Staging(state, null, null);
    Path point = Files.createDirectory(state.resolve("point"));
    Path record = MountRecord.own(MountRecord.stateIn(state));
    Files.createDirectories(record.getParent());
    new ReadyFile("mount", ProcessIdentity.current(), point.toString(), 0, null, null, null, 0)
        .write(record);
    try (Context.CancellableContext call = Context.current().withCancellation()) {
      call.cancel(null);
      assertThatThrownBy(() ->
              call.call(() -> {
                staging.remove("handle", point);
                return null;
              }))
          .hasMessageContainingAll("ABORTED", "for the replicas");
    }
    staging.remove("other", state.resolve("other"));
    Files.delete(record);
    staging.remove("handle", point);
  }
}
