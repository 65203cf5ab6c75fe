package io.lockstep.core;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The life of a resource that many threads use and one thread closes (I9). Users enter only while
 * it is live. It is torn down once, by the last user who leaves, or by {@link #close} if there is
 * none.
 *
 * <pre>
 *   LIVE --- close ---> CLOSING --- nobody is inside ---> ENDING --- torn down, or that failed ---> CLOSED
 * </pre>
 *
 * <p>The only way out is {@link Use#close}. Nobody else can change the number of users.
 *
 * <p>Guarded by its own lock.
 */
public class Life {
  private enum State {
    /** Users may enter. */
    LIVE,
    /** Waits for its last user. */
    CLOSING,
    /** It is being torn down. */
    ENDING,
    /** Nothing of it is left. */
    CLOSED
  }

  /** Makes a life. Production uses the constructor; tests and reproductions make mutants. */
  public interface Maker {
    Life make(String what, Runnable teardown);
  }

  /** One user, from {@link #tryEnter} to {@link #close}. */
  public final class Use implements AutoCloseable {
    private final String who;

    private Use(String who) {
      this.who = who;
    }

    /** Leaves. A second call is a bug. */
    @Override
    public void close() {
      leave(this);
    }
  }

  private final String what;
  private final Runnable teardown;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition closed = lock.newCondition();

  @GuardedBy("lock")
  private State state = State.LIVE;

  @GuardedBy("lock")
  private final Set<Use> users = new LinkedHashSet<>();

  /**
   * @param what for messages
   * @param teardown runs on the thread of the last user. If it throws, that thread gets the
   *     exception, and the life is over all the same
   */
  public Life(String what, Runnable teardown) {
    this.what = what;
    this.teardown = teardown;
  }

  /** Enters, or returns nothing if this was closed. Background work then skips it. */
  public Optional<Use> tryEnter(String who) {
    lock.lock();
    try {
      if (state != State.LIVE) {
        return Optional.empty();
      }
      Use use = new Use(who);
      users.add(use);
      return Optional.of(use);
    } finally {
      lock.unlock();
    }
  }

  private void leave(Use use) {
    boolean over;
    lock.lock();
    try {
      Check.that(users.remove(use), "%s has left %s already", use.who, what);
      over = state == State.CLOSING && isOver(true, users.size());
      state = over ? State.ENDING : state;
    } finally {
      lock.unlock();
    }
    if (over) {
      end();
    }
  }

  /** Lets nobody enter any more, and does not wait. Returns false if it was closed before. */
  public boolean close() {
    boolean over;
    lock.lock();
    try {
      if (state != State.LIVE) {
        return false;
      }
      over = isOver(false, users.size());
      state = over ? State.ENDING : State.CLOSING;
    } finally {
      lock.unlock();
    }
    if (over) {
      end();
    }
    return true;
  }

  /**
   * Whether a closed life has come to its end. A mutant decides otherwise.
   *
   * @param leaving a user leaves; false if it is being closed
   * @param inside how many users are left
   */
  protected boolean isOver(boolean leaving, int inside) {
    return inside == 0;
  }

  private void end() {
    try {
      teardown.run();
    } finally {
      lock.lock();
      try {
        state = State.CLOSED;
        closed.signalAll();
      } finally {
        lock.unlock();
      }
    }
  }

  /**
   * Waits until it is torn down, so that its successor can begin. False if it is not after this
   * time: {@link #users} then says for whom it waits.
   */
  public boolean awaitClosed(long timeout, TimeUnit unit) throws InterruptedException {
    lock.lockInterruptibly();
    try {
      long leftNs = unit.toNanos(timeout);
      while (state != State.CLOSED && leftNs > 0) {
        leftNs = closed.awaitNanos(leftNs);
      }
      return state == State.CLOSED;
    } finally {
      lock.unlock();
    }
  }

  /** Who is inside, the first to enter first. */
  public List<String> users() {
    lock.lock();
    try {
      return users.stream().map(use -> use.who).toList();
    } finally {
      lock.unlock();
    }
  }
}
