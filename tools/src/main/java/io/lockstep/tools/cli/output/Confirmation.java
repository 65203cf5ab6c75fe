package io.lockstep.tools.cli.output;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.tools.UserError;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.io.Reader;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Asks before a command destroys a last copy, or leaves a single master. It asks only on a
 * terminal, and never with {@code --force} or {@code --gone}. Otherwise the question becomes a
 * warning, and the command goes on, unless it is {@linkplain #strict strict}. Confined to its
 * command.
 */
public final class Confirmation {
  private final PrintWriter err;
  private final @Nullable BufferedReader answers;

  /** Whether the command fails if nobody can be asked. */
  private final boolean needsAnswer;

  /**
   * @param answers what the user types; null = nobody is asked
   */
  public Confirmation(PrintWriter err, @Nullable Reader answers) {
    this(err, answers, false);
  }

  private Confirmation(PrintWriter err, @Nullable Reader answers, boolean needsAnswer) {
    this.err = err;
    this.needsAnswer = needsAnswer;
    this.answers = answers == null ? null : new BufferedReader(answers);
  }

  /**
   * @param forced whether the user has answered already, by an option such as {@code --force}
   */
  public static Confirmation of(PrintWriter err, boolean forced) {
    boolean asks = !forced && Terminal.isInteractive();
    return new Confirmation(err, asks ? new InputStreamReader(System.in, UTF_8) : null);
  }

  /** For a loss that the command line does not name: a script has to give {@code --force}. */
  public static Confirmation strict(PrintWriter err, boolean forced) {
    return new Confirmation(err, of(err, forced).answers, !forced);
  }

  /**
   * Prints what would be lost, and returns if the command may go on.
   *
   * @param loss one line, without a full stop
   * @throws UserError if an answer is needed, and is not yes
   */
  public void require(String loss) throws UserError {
    if (answers == null && needsAnswer) {
      throw UserError.failed(
          "%s; nothing was changed: to go on anyway, add --force", Words.oneLine(loss));
    }
    err.println("lockstep: warning: " + Words.oneLine(loss));
    err.flush();
    if (answers == null) {
      return;
    }
    err.print("Go on? [y/N] ");
    err.flush();
    String answer;
    try {
      answer = answers.readLine();
    } catch (IOException e) {
      throw UserError.failed("cannot read the answer (%s), so nothing was changed", e.getMessage());
    }
    if (answer == null || !Set.of("y", "yes").contains(answer.strip().toLowerCase(Locale.ROOT))) {
      throw UserError.failed("the answer was not yes, so nothing was changed");
    }
  }
}
