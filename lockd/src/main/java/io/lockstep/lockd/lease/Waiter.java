package io.lockstep.lockd.lease;

import io.lockstep.wire.message.LeaseMode;

/** A lease request in the queue of an inode. Confined to the agent of its table. */
final class Waiter {
  /** The session of requests that the master itself makes. */
  static final long MASTER = 0;

  final long session;

  /** The lease id; for the master, the number of its request. */
  final long lease;

  final LeaseMode mode;
  final long set;
  final boolean segment;
  final long sinceNs;
  private long deadlineNs;

  Waiter(LeaseRequest asked, long nowNs) {
    this.session = asked.session();
    this.lease = asked.lease();
    this.mode = asked.mode();
    this.set = asked.set();
    this.segment = asked.segment();
    this.sinceNs = nowNs;
    this.deadlineNs = asked.deadlineNs();
  }

  /** Sets a later deadline, because the request was repeated. It keeps its place in the queue. */
  void extend(long newDeadlineNs) {
    deadlineNs = newDeadlineNs;
  }

  boolean isExpired(long nowNs) {
    return nowNs - deadlineNs >= 0;
  }

  /** Whether a session wants to write a file that has an object. */
  boolean writesFile() {
    return mode == LeaseMode.EXCLUSIVE && set != 0 && !isMaster();
  }

  boolean isMaster() {
    return session == MASTER;
  }
}
