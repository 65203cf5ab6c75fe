package io.lockstep.csi.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StagingTest {
  @ParameterizedTest
  @ValueSource(strings = {"{\"format\": \"lockstep-stage 2\"}", "{\"form", "null"})
  void unreadableRecordHoldsUpNoOther(String text, @TempDir Path state) throws IOException {
    Staging staging = new Staging(state, null, null);
    Stage good = Stage.of("handle", 1, "/point", List.of());
    new StageFiles(Files.createDirectory(state.resolve("stages/good"))).write(good);
    Files.writeString(
        Files.createDirectory(state.resolve("stages/bad")).resolve("stage.json"), text);

    assertThat(staging.all()).containsExactly(good);
  }
}
