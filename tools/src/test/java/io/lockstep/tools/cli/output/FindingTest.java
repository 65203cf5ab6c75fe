package io.lockstep.tools.cli.output;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class FindingTest {
  @Test
  void fileNameCannotForgeALine() {
    assertThat(new Finding("a\033[2J\n  next: b", "is locked", "c\r", "next: d\n").lines())
        .containsExactly("a\\x1b[2J\\x0a  next: b is locked", "  why:  c\\x0d", "  next: d\\x0a");
  }
}
