package io.lockstep.fs.calls;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the last answer to one question, and repeats it while no master answers a hard mount. Any
 * thread may call it; its field is volatile.
 */
public final class LastKnown<T> {
  /** Asks the master, or a cache. */
  public interface Question<T> {
    T ask() throws Outcome;
  }

  private final MasterCalls master;
  private volatile @Nullable T last;

  public LastKnown(MasterCalls master) {
    this.master = master;
  }

  /** Keeps an answer, and returns it. */
  public T keep(T answer) {
    last = answer;
    return answer;
  }

  public T ask(Question<T> question) throws Outcome {
    CallWait call = OperationLog.callWait();
    if (call == null || last == null || !master.threads().waits().isHard()) {
      return keep(question.ask());
    }
    call.giveUpIf(master::isSilent);
    try {
      return keep(question.ask());
    } catch (Outcome e) {
      if (e.code() != ErrorCode.TIMED_OUT) {
        throw e;
      }
      return last;
    } finally {
      call.giveUpIf(null);
    }
  }
}
