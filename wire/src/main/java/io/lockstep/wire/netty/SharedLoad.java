package io.lockstep.wire.netty;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the connections of a server and their unfinished work: of all, of each certificate, and of
 * each session with it.
 *
 * <p>Each may have as much as is still free after it and those above it are counted: one that is
 * alone gets a third of the limit, two get a quarter each, and so on. So there is always room for
 * one more, however many connections and sessions another one opens.
 *
 * <p>Guarded by its own atomics.
 */
final class SharedLoad {
  private final Map<String, Part> parts = new ConcurrentHashMap<>();
  private final Part all = new Part();

  /** What one of them has unfinished. Guarded by its own atomics. */
  private static final class Part {
    final AtomicInteger connections = new AtomicInteger();
    final AtomicInteger requests = new AtomicInteger();
    final AtomicLong bytes = new AtomicLong();
  }

  /** The place of one connection in it. Guarded by the atomics of its parts. */
  final class Place {
    private final String certificate;
    private final String session;
    private final Part[] levels;

    private Place(String certificate, String session) {
      this.certificate = certificate;
      this.session = session;
      this.levels = new Part[] {all, join(certificate), join(session)};
      all.connections.incrementAndGet();
    }

    boolean hasTooManyConnections(int max) {
      int used = 0;
      for (Part level : levels) {
        used += level.connections.get();
      }
      return used > max;
    }

    boolean hasRoom(long bytes, ServerLimits limits) {
      long requestsUsed = 0;
      long bytesUsed = 0;
      for (Part level : levels) {
        requestsUsed += level.requests.get();
        bytesUsed += level.bytes.get();
      }
      return requestsUsed < limits.requestsMax() && bytesUsed + bytes <= limits.bytesMax();
    }

    /** Whether three quarters of its room for requests are taken. */
    boolean isCrowded(ServerLimits limits) {
      long used = 0;
      for (Part level : levels) {
        used += level.requests.get();
      }
      return 4 * used > 3L * limits.requestsMax();
    }

    void add(int requests, long bytes) {
      for (Part level : levels) {
        level.requests.addAndGet(requests);
        level.bytes.addAndGet(bytes);
      }
    }

    /** The connection is closed, and all its work has ended. */
    void leave() {
      all.connections.decrementAndGet();
      SharedLoad.this.leave(certificate);
      SharedLoad.this.leave(session);
    }
  }

  /**
   * Counts a connection.
   *
   * @param name of the certificate; empty if it has none
   */
  Place enter(String name, long session) {
    return new Place(name, name + " " + Long.toHexString(session));
  }

  private Part join(String key) {
    return parts.compute(
        key,
        (_, present) -> {
          Part part = present == null ? new Part() : present;
          part.connections.incrementAndGet();
          return part;
        });
  }

  private void leave(String key) {
    parts.computeIfPresent(key, (_, part) -> part.connections.decrementAndGet() == 0 ? null : part);
  }
}
