package io.lockstep.tools.cli.output;

/** The exit codes besides 0. Immutable. */
public final class ExitCodes {
  public static final int FAILED = 1;
  public static final int MISUSE = 2;

  private ExitCodes() {}
}
