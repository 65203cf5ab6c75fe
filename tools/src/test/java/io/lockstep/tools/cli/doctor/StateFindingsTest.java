package io.lockstep.tools.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.cli.output.Finding;
import io.lockstep.wire.message.ListMastersReply;
import java.util.List;
import org.junit.jupiter.api.Test;

class StateFindingsTest {
  private static ListMastersReply master(String name, String... differsFrom) {
    return ListMastersReply.newBuilder()
        .setSelf(name)
        .addAllDiffersFrom(List.of(differsFrom))
        .build();
  }

  @Test
  void masterThatDiffersFromMostIsNamedOnce() {
    assertThat(StateFindings.of(List.of(master("a", "b"), master("b", "a", "c"), master("c", "b"))))
        .extracting(Finding::what)
        .containsExactly("master b has other metadata than a and c");
    assertThat(StateFindings.of(List.of(master("a"), master("b")))).isEmpty();
  }

  @Test
  void onlyMasterIsNotToldToWaitForOthers() {
    Finding found =
        StateFindings.of(List.of(master("a").toBuilder().setStateDamage("a bad block").build()))
            .get(0);

    assertThat(found.why()).isEqualTo("a bad block");
    assertThat(found.next()).startsWith("copy the files").contains("master repair");
  }
}
