package io.lockstep.tools.cli;

import io.lockstep.tools.cli.output.ExitCodes;

/**
 * Runs several commands in one JVM, because Java makes an AOT cache from the record of a single
 * process (tools/scripts/train). Each argument is a command line. Immutable.
 */
final class Rehearsal {
  private Rehearsal() {}

  static void main(String[] lines) {
    for (String line : lines) {
      String[] words = line.split(" ", -1);
      // A verdict, such as the doctor's on a full disk, does not matter here.
      if (Main.commandLine(words).execute(words) == ExitCodes.MISUSE) {
        System.exit(ExitCodes.MISUSE);
      }
    }
    System.exit(0);
  }
}
