package io.lockstep.metadata.server.context;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RepeatedLinesTest {
  private final RepeatedLines lines = new RepeatedLines();

  @Test
  void equalLinesAreLoggedOnceAMinuteWithTheirNumber() {
    assertThat(lines.next("refused", 5)).isEqualTo("refused");
    for (int i = 0; i < 1000; i++) {
      assertThat(lines.next("refused", 6)).isNull();
    }
    assertThat(lines.next("something else", 6)).isEqualTo("something else");
    long laterNs = 5 + RepeatedLines.SILENT_NS;
    assertThat(lines.next("refused", laterNs)).startsWith("refused (and 1000 times");
    assertThat(lines.next("refused", laterNs + RepeatedLines.SILENT_NS)).isEqualTo("refused");
  }

  @Test
  void numberOfRememberedLinesIsBounded() {
    lines.next("first", 0);
    for (int i = 0; i < 1000; i++) {
      lines.next("line " + i, 0);
    }
    assertThat(lines.next("first", 1)).as("it was forgotten").isEqualTo("first");
  }
}
