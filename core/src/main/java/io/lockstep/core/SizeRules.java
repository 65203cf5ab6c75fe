package io.lockstep.core;

/**
 * The decisions of mounts, lockd, the master and members that keep I15: a file without a dirty mark
 * has the length of its objects as its size. They stand together because each relies on the others.
 * Production uses {@link #PRODUCTION}; tests and {@code lockstep explore sizes} change one at a
 * time. Immutable.
 */
public class SizeRules {
  public static final SizeRules PRODUCTION = new SizeRules();

  protected SizeRules() {}

  // ---- one sender

  /**
   * The size that a mount reports. No dirty mark would tell of buffered bytes that never arrive.
   *
   * @param received the length that all members have confirmed
   * @param buffered the size with the bytes that they have yet to confirm
   */
  public long reportedSize(long received, long buffered) {
    return received;
  }

  /** Whether a mount may send a size of a file. Within one token, the last one to arrive wins. */
  public boolean maySendSize(boolean anotherUnderWay) {
    return !anotherUnderWay;
  }

  /** Whether a report without an answer, which may still arrive, is the last one of its token. */
  public boolean endsLeaseWithoutAnswer() {
    return true;
  }

  // ---- one recovery

  /**
   * Whether settling logs the length of the objects. After a dirty mark, it does so also if that is
   * the size already: a report may be on its way, and only a newer token stops it.
   */
  public boolean logsSettledSize(boolean wasDirty, long size, long length) {
    return wasDirty || size != length;
  }

  /** The token under which settling logs the size. */
  public Token settlingToken(Token seal, Token writer) {
    return seal;
  }

  /**
   * Whether a healing member is settled only when all members in step are equal. Its heal may copy
   * from any of them afterwards.
   */
  public boolean settlesHealingLast() {
    return true;
  }

  /** Whether the leases on a file that needs settling are recalled, and end unclean. */
  public boolean taintsHolders() {
    return true;
  }

  /** Whether a new lockd taints a reported lease. The former lockd's taints are gone with it. */
  public boolean taintsReported(long grantedEpoch, long reopenedEpoch) {
    return grantedEpoch < reopenedEpoch;
  }

  // ---- a fence for each end of a lease

  /**
   * Whether a member refuses a change because a newer lockd has looked for dirty marks. That lockd
   * cannot seal a file of whose lease it has never heard.
   *
   * @param term of the newest lockd that knows the lease; 0 = a mount of version 0.2 or older
   */
  public boolean isFenced(long term, long sweptTerm) {
    return term != 0 && term < sweptTerm;
  }

  // ---- no change on a wrong size

  /** Whether a member in step takes the first change of a token, whose sender assumes this size. */
  public boolean takesFirstChange(long length, long size) {
    return length == size;
  }

  /**
   * Whether a member syncs the object before that change. A power cut must not undo the length that
   * it has checked: the sender may repeat the change afterwards, and that is no first one.
   */
  public boolean syncsBeforeFirstChange(boolean resizedSinceSync) {
    return resizedSinceSync;
  }

  /** Whether a healing member gets a change only after the members in step have taken it. */
  public boolean asksHealingLast() {
    return true;
  }
}
