package io.lockstep.fs.vfs;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.OperationLog;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Makes all that a mount has accepted durable. A loss fails the calls that are under way when one
 * of them finds it, and no later one. Guarded by its atomic counter.
 */
final class MountSync {
  private final WriteBehind behind;
  private final Contents contents;
  private final long root;
  private final AtomicLong reported = new AtomicLong();

  MountSync(WriteBehind behind, Contents contents, long root) {
    this.behind = behind;
    this.contents = contents;
    this.root = root;
  }

  /** Whether a call has failed for all losses so far, if the files have had so many. */
  boolean hasReported(long fileLosses) {
    return reported.get() >= fileLosses + behind.losses();
  }

  /** For a program, which hears of a failure, and may commit with its next changes. */
  void run() throws Outcome {
    boolean lost = syncAndFindLoss();
    behind.onSynced(root);
    if (lost) {
      behind.checkNotLostAtFsync(root);
      throw lost();
    }
  }

  /** For the kernel, which may pass the result on to no program. */
  void runForKernel() throws Outcome {
    if (syncAndFindLoss()) {
      throw lost();
    }
  }

  private boolean syncAndFindLoss() throws Outcome {
    long known = reported.get();
    behind.awaitAll();
    OperationLog.phase("content");
    long losses = contents.syncAll() + behind.losses();
    reported.accumulateAndGet(losses, Math::max);
    return losses > known;
  }

  private static Outcome lost() {
    return new Outcome(ErrorCode.IO_ERROR, "this mount has lost changes since its last sync");
  }
}
