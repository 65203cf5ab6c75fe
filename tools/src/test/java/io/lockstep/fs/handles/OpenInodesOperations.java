package io.lockstep.fs.handles;

import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Threads;
import io.lockstep.lincheck.StillClock;
import java.util.List;
import org.jetbrains.lincheck.datastructures.Operation;

/**
 * The operations that Lincheck runs on {@link OpenInodes} with one inode. Instead of waiting, an
 * operation returns that it would wait. Calls in a wrong order are refused.
 */
public class OpenInodesOperations {
  private final OpenInodes inodes =
      new OpenInodes(
          new Threads(StillClock.ZERO, (future, timeoutNs) -> future.isDone(), (name, loop) -> {}));

  public OpenInodesOperations() {
    inodes.close();
  }

  @Operation
  public String enter() {
    try {
      return inodes.enter(1, 0) ? "tell the master" : "entered";
    } catch (Outcome e) {
      return "wait";
    }
  }

  @Operation
  public void registered() {
    inodes.registered(1);
  }

  @Operation
  public void leave() {
    inodes.leave(1);
  }

  @Operation
  public List<Long> takeDue() {
    return inodes.takeDue(1);
  }

  @Operation
  public void closed() {
    inodes.closed(List.of(1L));
  }
}
