package io.lockstep.wire.netty;

import io.lockstep.wire.message.Request.BodyCase;

/**
 * Counts the unfinished work of one connection: requests that are being executed, and answers that
 * the socket has not taken.
 *
 * <p>A connection without unfinished work may always begin one request, so each connection makes
 * progress however much the others hold. A connection that waits for room has unfinished work, and
 * checks again when some of it ends.
 *
 * <p>Confined to the event loop of its connection, but for what it shares with the others.
 */
final class ConnectionLoad {
  /**
   * Unfinished small reads of one connection; fewer if they are large. These keep a server's
   * threads and its disk busy. More would only wait in its queues, in front of the requests of
   * other clients.
   */
  static final int READS_MAX = 8 * Reservation.SHARES_MAX;

  private final ServerLimits limits;
  private final SharedLoad.Place place;
  private boolean closed;

  /** Requests that the handler has not answered yet. */
  private int executing;

  /** Answers that the socket has not taken. */
  private int unwritten;

  private int reads;

  ConnectionLoad(ServerLimits limits, SharedLoad.Place place) {
    this.limits = limits;
    this.place = place;
  }

  boolean isExecuting() {
    return executing > 0;
  }

  boolean isIdle() {
    return executing + unwritten == 0;
  }

  /** Whether there is room for another request that reserves this much. */
  boolean hasRoom(Reservation reserved) {
    if (reads + reserved.readShares() > READS_MAX) {
      return false;
    }
    return isIdle() || place.hasRoom(reserved.bytes(), limits);
  }

  void onExecute(Reservation reserved) {
    executing++;
    reads += reserved.readShares();
    place.add(reserved.requests(), reserved.bytes());
  }

  /** The handler has answered; the answer waits for the socket. */
  void onAnswer() {
    executing--;
    unwritten++;
  }

  /** The socket has taken the answer, or the connection is gone. */
  void onWritten(Reservation reserved) {
    unwritten--;
    reads -= reserved.readShares();
    place.add(-reserved.requests(), -reserved.bytes());
    maybeLeave();
  }

  /** No more requests come. */
  void onClosed() {
    closed = true;
    maybeLeave();
  }

  private void maybeLeave() {
    if (closed && isIdle()) {
      place.leave();
    }
  }

  /**
   * Whether to refuse this request for now. If those that wait for other mounts took all room, the
   * socket would hold back the renewals and releases that let them go on.
   */
  boolean sheds(BodyCase kind) {
    return switch (kind) {
      case WALK,
          GET_ATTRIBUTES,
          READ_DIRECTORY,
          READ_DIRECTORIES,
          OPEN_INODE,
          OPEN_AHEAD,
          ACQUIRE_LEASE,
          CREATE_INODE,
          REMOVE_ENTRY,
          RENAME_ENTRY,
          LINK_INODE,
          SET_XATTR,
          REMOVE_XATTR,
          DELEGATE ->
          !isIdle() && place.isCrowded(limits);
      default -> false;
    };
  }
}
