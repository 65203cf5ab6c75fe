package io.lockstep.tools.cli;

/** The exit codes besides 0. Immutable. */
final class ExitCodes {
  static final int FAILED = 1;
  static final int MISUSE = 2;

  private ExitCodes() {}
}
