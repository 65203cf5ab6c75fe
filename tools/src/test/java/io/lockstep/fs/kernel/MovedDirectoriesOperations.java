package io.lockstep.fs.kernel;

import io.lockstep.fs.calls.OperationLog.Kind;
import org.jetbrains.lincheck.datastructures.Operation;

/** Two threads that look a moved directory up for the second time: both get the same alias. */
public class MovedDirectoriesOperations {
  private static final long OLD = 2;
  private static final long NEW = 3;
  private static final long MOVED = 7;

  private final MovedDirectories directories = new MovedDirectories(10, () -> false);

  public MovedDirectoriesOperations() {
    directories.onFound(0, OLD, MOVED);
    for (int thread = 1; thread <= 2; thread++) {
      directories.onFound(thread, NEW, MOVED);
      directories.onRequest(thread, Kind.GETATTR, NEW);
    }
  }

  @Operation
  public long first() {
    return directories.onFound(1, NEW, MOVED);
  }

  @Operation
  public long second() {
    return directories.onFound(2, NEW, MOVED);
  }
}
