package io.lockstep.storage.server.replicas;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.DamagedDatabase;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Counts the objects, marks and bytes of all replicas after a start. A daemon with many objects
 * serves requests meanwhile, and shows counts that are too low.
 *
 * <p>The counts end exact: one scan sees the rows as they were before the first request, and each
 * later change adds its difference.
 *
 * <p>Confined to the thread that opens the daemon, then to one I/O thread.
 */
public final class ReplicaCensus {
  /** So many objects are counted before the daemon starts. */
  public static final int AT_ONCE_MAX = 10_000;

  private static final long CONFIRMATION_NS = TimeUnit.MINUTES.toNanos(2);

  private final DaemonContext context;
  private Map<Long, Replica> replicas = Map.of();
  private ObjectKey last = new ObjectKey(0, 0);
  private long counted;
  private volatile boolean counting;

  public ReplicaCensus(DaemonContext context) {
    this.context = context;
  }

  /** Counts the first objects. */
  public void open() throws IOException, Outcome {
    replicas = Map.copyOf(context.replicas());
    context
        .db()
        .scanAll(
            last,
            (key, marks) -> {
              if (counted++ == AT_ONCE_MAX) {
                return false;
              }
              count(key, marks);
              last = key;
              return true;
            });
  }

  /**
   * Counts the other objects in the background. The listeners run on the control agent.
   *
   * @param serve called as soon as marks may change
   */
  public void start(Runnable serve, BooleanSupplier closing, Consumer<Outcome> onFatal) {
    if (counted <= AT_ONCE_MAX) {
      context.toControl(serve);
    } else {
      counting = true;
      context.onIo(() -> countRest(serve, closing, onFatal));
    }
  }

  /** Whether the counts may still be too low. On any thread. */
  public boolean isCounting() {
    return counting;
  }

  private void countRest(Runnable serve, BooleanSupplier closing, Consumer<Outcome> onFatal) {
    counted = 0;
    try {
      context
          .db()
          .scanAll(
              last,
              (key, marks) -> {
                if (counted++ == 0) {
                  context.toControl(serve);
                }
                count(key, marks);
                return !closing.getAsBoolean();
              });
      counting = false;
      if (counted == 0) {
        context.toControl(serve);
      }
    } catch (IOException | Outcome e) {
      String reason = "data directory " + context.data().root() + ": " + e.getMessage();
      Runnable end = () -> onFatal.accept(new Outcome(ErrorCode.CORRUPT, reason));
      if (e instanceof DamagedDatabase) {
        // The counts stay too low. That is harmless only if the heartbeats report damage (P36).
        context
            .control()
            .schedule(
                CONFIRMATION_NS,
                () -> {
                  if (context.db().damage().isEmpty()) {
                    end.run();
                  }
                });
        if (counted == 0) {
          context.toControl(serve);
        }
        return;
      }
      context.toControl(end);
    }
  }

  private void count(ObjectKey key, ObjectMarks marks) {
    Replica replica = replicas.get(key.set());
    if (replica != null && !replica.isLost()) {
      replica.onMarks(ObjectMarks.NONE, marks);
      replica.missing.onMarks(key.inode(), ObjectMarks.NONE, marks);
    }
  }
}
