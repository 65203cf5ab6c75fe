package io.lockstep.tools.metrics;

/**
 * Whether a process gets its work done. Immutable.
 *
 * @param detail what it waits for, or how far it is, in words
 */
record Health(State state, String detail) {
  enum State {
    /** It is not ready yet. */
    STARTING,
    /** It works. */
    OK,
    /** It works, and copies what it has missed. */
    HEALING,
    /** It needs another process to go on. */
    WAITING,
    /** An operation or a thread has not moved for 10 s. */
    STUCK
  }

  static Health ok(String detail) {
    return new Health(State.OK, detail);
  }

  static Health healing(String detail) {
    return new Health(State.HEALING, detail);
  }

  static Health waiting(String detail) {
    return new Health(State.WAITING, detail);
  }

  static Health stuck(String detail) {
    return new Health(State.STUCK, detail);
  }

  boolean isWell() {
    return state == State.OK || state == State.HEALING;
  }
}
