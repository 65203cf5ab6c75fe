package io.lockstep.simulation.check;

/**
 * One change of the bytes of a file: how far it was acknowledged, and whether it may have been lost
 * since. Confined to the owner of its {@link History}.
 */
public abstract class FileChange {
  /** How far a change was acknowledged. */
  public enum Promise {
    /** write(2) returned: lost if the client or its lease ends, which is reported once by EIO. */
    ACCEPTED,
    /** flush returned: on every replica in step. */
    RECEIVED,
    /** fsync returned: durable on every replica in step. */
    DURABLE
  }

  private enum Fate {
    STAYS,
    /** Every replica in step went down at once: lost, unless a later fsync succeeds. */
    DOUBTFUL,
    /** The client died or got EIO. */
    LOST
  }

  private final int value;
  final String who;
  final String file;
  final long startNs;
  private long endNs = RegisterHistory.NEVER;
  private Promise promise = Promise.ACCEPTED;
  private Fate fate = Fate.STAYS;
  private long lostNs = RegisterHistory.NEVER;
  private boolean seenByAll;
  private boolean buffered;

  FileChange(int value, String who, String file, long startNs) {
    this.value = value;
    this.who = who;
    this.file = file;
    this.startNs = startNs;
  }

  /** The unique number of this change. */
  public int value() {
    return value;
  }

  /** When it returned without an error; NEVER if its outcome is not known. */
  long endNs() {
    return endNs;
  }

  boolean isDone() {
    return endNs != RegisterHistory.NEVER;
  }

  /** Whether nothing has happened that would excuse the absence of this change. */
  boolean stays() {
    return fate == Fate.STAYS;
  }

  /** Whether every replica in step has it, though perhaps not synced. */
  boolean isReceived() {
    return promise == Promise.RECEIVED && stays();
  }

  boolean mayBeUnsent() {
    return promise == Promise.ACCEPTED;
  }

  /** Whether its call has returned without waiting for the members. */
  boolean wasBuffered() {
    return buffered;
  }

  /** Whether this change is durable and can no longer be lost. */
  boolean isSettled() {
    return promise == Promise.DURABLE && fate == Fate.STAYS;
  }

  /**
   * Whether a read by {@code reader} at {@code atNs} is evidence. A read of a change that was lost
   * later is none if only the client of the change could see it, or if all replicas lost it.
   */
  boolean isWitness(String reader, long atNs) {
    return stays() || atNs > lostNs || (!seenByAll && !who.equals(reader));
  }

  void end(Promise reached, long nowNs) {
    endNs = nowNs;
    buffered = reached == Promise.ACCEPTED;
    promise = reached;
  }

  /** A flush or fsync that covers this change succeeded. */
  void onKept(Promise reached) {
    promise = reached.compareTo(promise) > 0 ? reached : promise;
    // An fsync succeeds only if the change is still there.
    boolean proved = reached == Promise.DURABLE && fate == Fate.DOUBTFUL;
    fate = proved ? Fate.STAYS : fate;
  }

  /** The client of this change died or got EIO. */
  void onLost(long nowNs) {
    if (promise == Promise.ACCEPTED || fate == Fate.DOUBTFUL) {
      // Also if it is lost already: the earlier error may have been about another change.
      fate = Fate.LOST;
      lostNs = nowNs;
    }
  }

  /** No replica in step was left running. */
  void onBlackout(long nowNs) {
    if (promise != Promise.DURABLE) {
      fate = fate == Fate.LOST ? Fate.LOST : Fate.DOUBTFUL;
      lostNs = nowNs;
      seenByAll = true;
    }
  }

  /** For people: how far the change was acknowledged, and whether it was lost. */
  String state() {
    return promise + (stays() ? "" : ", " + fate);
  }
}
