package io.lockstep.replication.buffer;

import java.util.concurrent.locks.ReentrantLock;

/**
 * A lock that runs a listener after each critical section in which something has changed. The
 * listener runs outside the lock, on the thread that has made the change. Guarded by itself.
 */
@SuppressWarnings("serial")
final class AnnouncingLock extends ReentrantLock {
  private volatile Runnable listener = () -> {};
  private boolean changed;

  void listen(Runnable newListener) {
    listener = newListener;
  }

  /** Called under the lock. */
  void onChange() {
    changed = true;
  }

  @Override
  public void unlock() {
    boolean announces = changed;
    changed = false;
    super.unlock();
    if (announces) {
      listener.run();
    }
  }
}
