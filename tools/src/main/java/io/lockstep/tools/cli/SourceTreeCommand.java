package io.lockstep.tools.cli;

import io.lockstep.tools.UserError;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Unmatched;

/**
 * An entry in {@code lockstep help} for what is in the modules {@code simulation} and {@code
 * repro}, and so not part of the product: the launcher runs it. Confined to the main thread.
 */
@Command(mixinStandardHelpOptions = true)
abstract class SourceTreeCommand implements Callable<Integer> {
  @Spec private CommandSpec spec;

  /** Its own options, which only the launcher passes on. */
  @Unmatched
  @SuppressWarnings("UnusedVariable")
  private List<String> options = new ArrayList<>();

  @Override
  public final Integer call() throws UserError {
    throw UserError.failed(
        "this is not part of the product: run ./lockstep %s in the source tree", spec.name());
  }

  /** {@code lockstep explore}. */
  @Command(
      name = "explore",
      description = {
        "Tries every order of events of a state machine: eager-lock, repair, sizes or outage.",
        "Shows the shortest way to a violation. In the source tree only. Its options: "
            + "lockstep explore NAME --help"
      },
      footer = {"", "Example: lockstep explore eager-lock --variant afr-before"})
  static final class Explore extends SourceTreeCommand {}

  /** {@code lockstep repro}. */
  @Command(
      name = "repro",
      description = {
        "Shows a bug of another system, and that it is not here.",
        "Its bugs and options: lockstep help repro"
      },
      footer = {"", "Example: lockstep repro eager-lock --variant afr-before --seconds 10"})
  static final class Repro extends SourceTreeCommand {}

  /** {@code lockstep simulate}. */
  @Command(
      name = "simulate",
      description = {
        "Runs whole clusters in one thread on virtual time, with faults, by seed.",
        "Checkers look at what applications saw. In the source tree only. Its options: "
            + "lockstep simulate --help"
      },
      footer = {"", "Example: lockstep simulate --seeds 20"})
  static final class Simulate extends SourceTreeCommand {}
}
