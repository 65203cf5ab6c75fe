package io.lockstep.tools.cluster;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ConfigureDaemon;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ListMoves;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.MoveRow;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.Retirement;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Lets a storage daemon retire, and follows how its replicas are rebuilt on others. The master does
 * the work, so it goes on if the caller ends. Immutable.
 */
public final class Rebuild {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(200);

  /** For a move that waits for something. */
  private static final long WAIT_NS = TimeUnit.SECONDS.toNanos(60);

  /** For a move under way: comparing one large file shows no progress for long. */
  private static final long SILENCE_NS = TimeUnit.MINUTES.toNanos(10);

  /** A closed set opens within this time, once it has enough members. */
  private static final long OPEN_NS = TimeUnit.SECONDS.toNanos(15);

  private Rebuild() {}

  public static List<MoveRow> moves(AdminConnection connection) throws Outcome {
    return all(connection).getMovesList();
  }

  /** With the moves that even out the disks, and the settings. */
  public static ListMovesReply all(AdminConnection connection) throws Outcome {
    return connection
        .ask(Request.newBuilder().setListMoves(ListMoves.getDefaultInstance()).build(), ASK_NS)
        .getListMoves();
  }

  /** Orders the daemon to retire. Returns when the order is in the master's log. */
  public static void order(AdminConnection connection, ByteString daemon, Retirement retirement)
      throws Outcome {
    order(connection, RetireDaemon.newBuilder().setDaemon(daemon).setRetirement(retirement));
  }

  private static void order(AdminConnection connection, RetireDaemon.Builder order) throws Outcome {
    connection.ask(Request.newBuilder().setRetireDaemon(order).build(), ASK_NS);
  }

  /**
   * Orders the daemon to move its replicas to any others.
   *
   * @param force also if they do not all fit; otherwise that fails with NO_SPACE
   */
  public static void drain(AdminConnection connection, ByteString daemon, boolean force)
      throws Outcome {
    order(
        connection,
        RetireDaemon.newBuilder()
            .setDaemon(daemon)
            .setRetirement(Retirement.getDefaultInstance())
            .setForce(force));
  }

  /** Takes back the order to retire. Replicas that have moved stay where they are. */
  public static void cancel(AdminConnection connection, ByteString daemon) throws Outcome {
    ConfigureDaemon.Builder stay = ConfigureDaemon.newBuilder().setDaemon(daemon).setStay(true);
    connection.ask(Request.newBuilder().setConfigureDaemon(stay).build(), ASK_NS);
  }

  /**
   * Waits until the daemon has no replica of any volume. Fails if nothing moves any more, or if the
   * order is taken back.
   *
   * @param progress gets the moves of its replicas whenever they have changed
   */
  public static void await(
      AdminConnection connection, ByteString daemon, Consumer<List<MoveRow>> progress)
      throws Outcome, UserError {
    List<MoveRow> before = List.of();
    long changedNs = System.nanoTime();
    while (true) {
      List<MoveRow> now =
          moves(connection).stream().filter(row -> row.getDaemon().equals(daemon)).toList();
      if (now.isEmpty()) {
        failIfCancelled(connection.status(ASK_NS), daemon);
        return;
      }
      if (!now.equals(before)) {
        changedNs = System.nanoTime();
        before = now;
        progress.accept(now);
      }
      String waitsFor = now.getFirst().getWaitsFor();
      if (System.nanoTime() - changedNs >= (waitsFor.isEmpty() ? SILENCE_NS : WAIT_NS)) {
        throw UserError.failed(
            "%s; the master goes on when it can: lockstep heal status shows how far it is",
            waitsFor.isEmpty() ? "nothing has moved for 10 minutes" : waitsFor);
      }
      LockSupport.parkNanos(POLL_NS);
    }
  }

  /** Waits a while until nothing holds up the moves of this daemon. Returns one that stays held. */
  public static Optional<MoveRow> awaitUnheld(AdminConnection connection, ByteString daemon)
      throws Outcome {
    long deadlineNs = System.nanoTime() + OPEN_NS;
    while (true) {
      Optional<MoveRow> held =
          moves(connection).stream()
              .filter(row -> row.getDaemon().equals(daemon) && !row.getWaitsFor().isEmpty())
              .findAny();
      if (held.isEmpty() || System.nanoTime() - deadlineNs >= 0) {
        return held;
      }
      LockSupport.parkNanos(POLL_NS);
    }
  }

  private static void failIfCancelled(ClusterStatusReply status, ByteString daemon)
      throws UserError {
    for (DaemonRow row : status.getDaemonsList()) {
      if (row.getDaemon().equals(daemon) && !row.getRetiring()) {
        throw UserError.failed("the drain of %s was cancelled: it stays in use", row.getName());
      }
    }
  }

  /** Asks again for a while if the master has not noticed yet that the daemon has stopped. */
  public static void askOnceStopped(AdminConnection connection, Request.Builder request)
      throws Outcome {
    long deadlineNs = System.nanoTime() + ASK_NS;
    while (true) {
      try {
        connection.ask(request.build(), ASK_NS);
        return;
      } catch (Outcome e) {
        if (e.code() != ErrorCode.RESOURCE_BUSY || System.nanoTime() - deadlineNs >= 0) {
          throw e;
        }
      }
      LockSupport.parkNanos(POLL_NS);
    }
  }
}
