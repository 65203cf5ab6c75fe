package io.lockstep.tools.cli.output;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.UserError;
import java.io.PrintWriter;
import java.io.StringReader;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class ConfirmationTest {
  private final StringWriter printed = new StringWriter();
  private final PrintWriter err = new PrintWriter(printed);

  @Test
  void forcedCommandOnlyWarns() throws UserError {
    Confirmation.of(err, true).require("all is lost");
    assertThat(printed).hasToString("lockstep: warning: all is lost\n");
  }

  @Test
  void strictCommandWithoutATerminalNeedsForce() throws UserError {
    assertThatThrownBy(() -> Confirmation.strict(err, false).require("all is lost"))
        .isInstanceOf(UserError.class)
        .hasMessageContainingAll("all is lost", "nothing was changed", "--force");
    Confirmation.strict(err, true).require("all is lost");
    assertThat(printed).hasToString("lockstep: warning: all is lost\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"y\n", " YES \n"})
  void yesGoesOn(String typed) throws UserError {
    new Confirmation(err, new StringReader(typed)).require("all is lost");
    assertThat(printed).hasToString("lockstep: warning: all is lost\nGo on? [y/N] ");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "\n", "n\n", "yesterday\n"})
  void anyOtherAnswerEndsTheCommand(String typed) {
    assertThatThrownBy(() -> new Confirmation(err, new StringReader(typed)).require("all is lost"))
        .isInstanceOf(UserError.class)
        .hasMessageContaining("nothing was changed");
  }
}
