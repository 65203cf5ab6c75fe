package io.lockstep.wire.netty;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.netty.channel.Channel;
import java.util.Iterator;
import java.util.LinkedHashSet;

/**
 * The connections of a server that have proved nothing yet. There is room for a limited number: a
 * new one takes the place of the oldest. So a stranger that opens thousands of connections and says
 * nothing keeps nobody out, since an honest client needs some milliseconds only.
 *
 * <p>Guarded by its own lock.
 */
final class UnauthenticatedConnections {
  private final int max;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final LinkedHashSet<Channel> oldestFirst = new LinkedHashSet<>();

  UnauthenticatedConnections(int max) {
    this.max = max;
  }

  /** Adds a connection. Returns the one that has to be closed for it, or null. */
  Channel enter(Channel connection) {
    synchronized (lock) {
      oldestFirst.add(connection);
      if (oldestFirst.size() <= max) {
        return null;
      }
      Iterator<Channel> oldest = oldestFirst.iterator();
      Channel closed = oldest.next();
      oldest.remove();
      return closed;
    }
  }

  int count() {
    synchronized (lock) {
      return oldestFirst.size();
    }
  }

  /** The connection is closed, or has proved who it is. */
  void leave(Channel connection) {
    synchronized (lock) {
      oldestFirst.remove(connection);
    }
  }
}
