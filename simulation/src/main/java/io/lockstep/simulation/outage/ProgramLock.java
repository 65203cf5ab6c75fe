package io.lockstep.simulation.outage;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.simulation.check.LockHistory;
import io.lockstep.wire.message.LockAction;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;

/**
 * One lock of one program, which it may take and release many times. Confined to the fiber of that
 * program.
 */
final class ProgramLock {
  private static final int RANGE_BYTES = 10;

  /** Ranges with different numbers do not overlap. Immutable. */
  record Shape(long inode, boolean flock, int range, boolean exclusive) {
    Shape rival(Random chance) {
      return new Shape(inode, flock, range, !exclusive || chance.nextBoolean());
    }

    /** A lock on the same file that does not conflict. */
    Shape neighbour() {
      return exclusive ? new Shape(inode, false, range + 1, true) : this;
    }

    String name() {
      return (flock ? "flock" : "range " + range) + " of inode " + inode;
    }
  }

  private final HardMountProgram program;
  private final Shape shape;
  private final long handle;
  private final LockHistory history;
  private final LockSpec spec;
  private Optional<LockHistory.Hold> hold = Optional.empty();

  ProgramLock(HardMountProgram program, Shape shape, long handle, LockHistory history) {
    this.program = program;
    this.shape = shape;
    this.handle = handle;
    this.history = history;
    long start = (long) shape.range * RANGE_BYTES;
    this.spec =
        new LockSpec(
            shape.inode,
            shape.flock,
            handle,
            start,
            shape.flock ? Long.MAX_VALUE : start + RANGE_BYTES,
            1);
  }

  boolean isHeld() {
    return hold.isPresent();
  }

  boolean tryTake(boolean blocking) throws Outcome {
    program.causes.onLocking();
    if (trySet(shape.exclusive ? LockAction.LOCK_WRITE : LockAction.LOCK_READ, blocking)) {
      hold =
          Optional.of(
              history.granted(
                  program.name,
                  shape.name(),
                  shape.exclusive,
                  LockHistory.Fence.NONE,
                  program.nowNs()));
    }
    return isHeld();
  }

  /** A read through the descriptor succeeds only while it has its locks. */
  void prove() throws Outcome {
    long startNs = program.nowNs();
    program.read(handle);
    hold.ifPresent(each -> history.held(each, startNs));
  }

  void release() throws Outcome {
    hold = Optional.empty();
    trySet(LockAction.UNLOCK, false);
  }

  void close() throws Outcome {
    program.run(
        "close of " + shape.name(),
        () -> {
          program.vfs.locks().drop(shape.inode, handle);
          program.vfs.locks().close(handle);
        });
  }

  private boolean trySet(LockAction action, boolean blocking) throws Outcome {
    return program.ask(
        action + " of " + shape.name(),
        () -> {
          CompletableFuture<ErrorCode> done = new CompletableFuture<>();
          program.vfs.locks().set(handle, spec, action, blocking, done::complete);
          ErrorCode code = program.await(done);
          if (!code.isOk() && (blocking || code != ErrorCode.WOULD_BLOCK)) {
            throw new Outcome(code, "the lock request has failed");
          }
          return code.isOk();
        });
  }
}
