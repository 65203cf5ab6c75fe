package io.lockstep.simulation.explore;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.simulation.explore.SizeBounds.Fault;
import io.lockstep.storage.marks.DirtyMark;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One mount with a program that makes one change at a time. Models {@code FileLease}, {@code
 * FileWrites} and {@code WriteCycles}. It may take and release the lease at any time, which covers
 * all recalls and timers. Changes only while its {@link SizeWorld} is made.
 */
final class SizeMount implements SizeReports.Writer {
  private enum State {
    /** Without a lease. */
    IDLE,
    /** Holds the exclusive lease. */
    HOLDING,
    /** Has lost the lease, and keeps its change. The unclean release is due. */
    SUSPENDED,
    /** The same after the release. */
    RETAKING,
    /** Has lost the lease, or a change has failed. The unclean release is due. */
    FAILED,
    /** Dead. Its session is still open, so its messages count. */
    DEAD,
    /** Dead, and its session has ended. */
    GONE
  }

  private final SizeScene scene;
  private final SizeMaster master;
  private final String name;
  private final SizeReports reports;
  private State state = State.IDLE;

  /** The last reopening of the set that this mount has heard of. */
  private int knownEpoch;

  private boolean unsynced;

  // The lease.
  private Token token = Token.NONE;
  private int grantedEpoch;
  private int reportedTerm;
  private int receivedSize;

  /** Null if nothing was written in the present cycle. */
  private @Nullable DirtyMark cycle;

  private @Nullable SizeChange change;

  SizeMount(SizeScene scene, SizeMaster master, String name) {
    this.scene = scene;
    this.master = master;
    this.name = name;
    this.reports = new SizeReports(scene, master, this);
  }

  SizeMount(SizeScene scene, SizeMaster master, SizeMount from) {
    this.scene = scene;
    this.master = master;
    name = from.name;
    reports = new SizeReports(scene, master, this, from.reports);
    state = from.state;
    knownEpoch = from.knownEpoch;
    unsynced = from.unsynced;
    token = from.token;
    grantedEpoch = from.grantedEpoch;
    reportedTerm = from.reportedTerm;
    receivedSize = from.receivedSize;
    cycle = from.cycle;
    change = from.change;
  }

  @Override
  public Token token() {
    return token;
  }

  @Override
  public int receivedSize() {
    return receivedSize;
  }

  @Override
  public int size() {
    return change == null || change.isTruncation() ? receivedSize : change.sizeAfter();
  }

  @Override
  public boolean isSuspended() {
    return state == State.SUSPENDED || state == State.RETAKING;
  }

  boolean hasUnreportedLease() {
    return state == State.HOLDING && reportedTerm < master.term();
  }

  @Override
  public boolean reachesMembers() {
    return master.isSetOpen() && knownEpoch == master.reopenedEpoch();
  }

  boolean awaits(SizeChange sent) {
    return state == State.HOLDING && change != null && change.mark().equals(sent.mark());
  }

  /** Names each step that this mount can take next. */
  void offer(Consumer<Consumer<SizeMount>> steps) {
    reports.offer(step -> steps.accept(mount -> step.accept(mount.reports)));
    switch (state) {
      case IDLE -> {
        if (master.mayGrant() && scene.mayChange()) {
          steps.accept(SizeMount::acquire);
        }
      }
      case HOLDING -> offerUnderLease(steps);
      case SUSPENDED -> steps.accept(SizeMount::giveWay);
      case RETAKING -> {
        if (master.mayGrant()) {
          steps.accept(SizeMount::retake);
        }
      }
      case FAILED -> {
        if (reports.allowsRelease()) {
          steps.accept(SizeMount::release);
        }
      }
      case DEAD -> steps.accept(SizeMount::endSession);
      case GONE -> {}
    }
    if (hasNews()) {
      steps.accept(SizeMount::hearOfRestart);
    }
    if (isAtRisk() && change == null && reachesMembers()) {
      steps.accept(SizeMount::fsync);
    }
    if (isConcerned() && scene.mayHave(Fault.DEAD_MOUNT)) {
      steps.accept(SizeMount::die);
    }
  }

  private boolean hasNews() {
    return isConcerned() && knownEpoch < master.reopenedEpoch();
  }

  /** Whether a power cut may have taken, or may still take, a change of this mount. */
  private boolean isAtRisk() {
    return unsynced && (scene.mayHave(Fault.POWER_CUT) || !reachesMembers());
  }

  /** Whether its death, or news of a restart, would make a difference. */
  private boolean isConcerned() {
    return state == State.HOLDING
        || state == State.FAILED
        || isSuspended()
        || isAtRisk()
        || reports.hasPostOp();
  }

  private void offerUnderLease(Consumer<Consumer<SizeMount>> steps) {
    if (hasUnreportedLease()) {
      steps.accept(SizeMount::reclaim);
      steps.accept(SizeMount::missGrace);
    } else if (scene.mayHave(Fault.TIMEOUT)) {
      steps.accept(SizeMount::timeOut);
    }
    if (change != null) {
      if (reachesMembers() && !scene.isOnItsWay(this::awaits)) {
        steps.accept(mount -> mount.onConfirmed(false));
        if (change.isTruncation()) {
          steps.accept(mount -> mount.onConfirmed(true));
        }
      }
      return;
    }
    if (reports.isTruncating()) {
      return;
    }
    if (scene.mayChange()) {
      steps.accept(SizeMount::append);
      steps.accept(mount -> mount.truncate(0));
      if (receivedSize > 1) {
        steps.accept(mount -> mount.truncate(receivedSize - 1));
      }
    }
    if (cycle != null && !reports.hasPostOp()) {
      steps.accept(SizeMount::endCycle);
    }
    if (reports.allowsRelease()) {
      steps.accept(SizeMount::release);
    }
  }

  // ---- the lease

  private void acquire() {
    grantedEpoch = master.reopenedEpoch();
    knownEpoch = isConcerned() ? knownEpoch : grantedEpoch;
    state = State.HOLDING;
    token = master.grant();
    reportedTerm = master.term();
    receivedSize = master.size();
    reports.onGranted();
    scene.tell("%s gets the lease, with token %s and size %s", name, token, receivedSize);
  }

  private void release() {
    boolean clean = !reports.isSizeLeftToMembers();
    scene.tell("%s releases the lease %s", name, clean ? "clean" : "unclean");
    if (clean && cycle != null) {
      reports.onCycleEnded(cycle);
    }
    master.onLeaseEnded(token, clean);
    leave(State.IDLE);
    token = Token.NONE;
  }

  private void reclaim() {
    scene.tell("%s reports its lease to the new lockd", name);
    reportedTerm = master.term();
    master.onReclaim(token, grantedEpoch);
  }

  private void suspendOrFail() {
    if (!scene.isHard() || (change == null && !reports.isTruncating())) {
      fail();
      return;
    }
    scene.note("it keeps its change");
    state = State.SUSPENDED;
    reports.onSuspended();
    if (change != null) {
      scene.promise = scene.promise.onFailed(change);
    }
  }

  private void giveWay() {
    scene.tell("%s releases the lease unclean", name);
    master.onLeaseEnded(token, false);
    state = State.RETAKING;
  }

  private void retake() {
    boolean changed = token.isOlderThan(master.writerToken());
    if (changed && !token.isOlderThan(scene.lastWriter)) {
      scene.violate("false error", "A kept change fails, though no other mount has written.");
    }
    token = master.grant();
    scene.tell("%s takes the lease anew, with token %s and size %s", name, token, master.size());
    if (changed || grantedEpoch < master.reopenedEpoch()) {
      fail();
      return;
    }
    state = State.HOLDING;
    scene.lastWriter = token;
    reportedTerm = master.term();
    receivedSize = master.size();
    cycle = new DirtyMark(token, cycle.cycle(), 0);
    if (change != null) {
      change = new SizeChange(cycle, receivedSize, change.sizeAfter(), change.appended(), 0);
      maybeSend();
    }
  }

  private void leave(State next) {
    state = next;
    grantedEpoch = 0;
    reportedTerm = 0;
    receivedSize = 0;
    cycle = null;
  }

  // ---- changes

  private void append() {
    String letter = scene.countChange();
    scene.tell("%s appends '%s'", name, letter);
    reports.onAppended();
    begin(receivedSize + 1, letter);
  }

  private void truncate(int size) {
    scene.countChange();
    scene.tell("%s truncates to %s", name, size);
    begin(size, "");
  }

  private void begin(int sizeAfter, String appended) {
    if (cycle == null) {
      cycle = new DirtyMark(token, scene.nextSerial(), 0);
    }
    scene.lastWriter = token;
    change = new SizeChange(cycle, receivedSize, sizeAfter, appended, 0);
    maybeSend();
  }

  private void maybeSend() {
    if (change != null && !isSuspended() && reachesMembers()) {
      SizeChange sent = guarded();
      scene.members.replaceAll(member -> member.expecting(sent));
    }
  }

  private SizeChange guarded() {
    return change.sentIn(reportedTerm);
  }

  void onRefused(int member, ErrorCode code) {
    if (code.advice() == ErrorCode.Advice.RETRY) {
      scene.members.set(member, scene.members.get(member).expecting(guarded()));
    } else {
      scene.onChangeRefused(code);
      fail();
    }
  }

  /**
   * @param logs whether it is a truncation that waits for a log entry
   */
  private void onConfirmed(boolean logs) {
    scene.tell("%s hears that all members have %s", name, change);
    scene.promise = scene.promise.onConfirmed(change);
    receivedSize = change.sizeAfter();
    unsynced = true;
    if (change.isTruncation()) {
      reports.onTruncated(logs);
    }
    change = null;
  }

  private void fsync() {
    scene.tell("%s calls fsync, which succeeds", name);
    sync();
  }

  @Override
  public void sync() {
    scene.members.replaceAll(SizeMember::synced);
    scene.promise = scene.promise.onSynced();
    unsynced = false;
  }

  private void endCycle() {
    scene.tell("%s ends its cycle of writes", name);
    reports.onCycleEnded(cycle);
    cycle = null;
  }

  // ---- faults

  private void hearOfRestart() {
    scene.tell("%s hears that all members have restarted", name);
    knownEpoch = master.reopenedEpoch();
    if (unsynced) {
      unsynced = false;
      fail();
      scene.note("its unsynced changes get EIO");
    } else if (change != null) {
      maybeSend();
      scene.note("it sends its change again");
    }
  }

  /** No further fault: the master may have been away for longer than a lease lives. */
  private void missGrace() {
    scene.tell("the lease of %s runs out before the new lockd hears of it", name);
    suspendOrFail();
  }

  private void timeOut() {
    scene.countFault();
    scene.tell("%s is cut off, and gives up its lease", name);
    suspendOrFail();
  }

  private void die() {
    scene.countFault();
    scene.tell("%s dies", name);
    fail();
    state = State.DEAD;
    unsynced = false;
    reports.onDeath();
  }

  private void endSession() {
    scene.tell("the master ends the session of %s", name);
    master.onSessionEnded(token);
    reports.onSessionEnded();
    state = State.GONE;
    token = Token.NONE;
  }

  private void fail() {
    if (change != null) {
      scene.promise = isSuspended() ? scene.promise : scene.promise.onFailed(change);
      scene.note("its change fails");
      change = null;
    }
    leave(state == State.HOLDING || isSuspended() ? State.FAILED : state);
    reports.leaveSizeToMembers();
  }

  void addTo(SizeKey key) {
    key.part('m').add(state).add(hasNews()).add(isAtRisk());
    if (isSuspended()) {
      key.add(token.isOlderThan(master.writerToken())).add(token.isOlderThan(scene.lastWriter));
    }
    if (state == State.HOLDING || isSuspended()) {
      key.add(grantedEpoch < knownEpoch).add(grantedEpoch < master.reopenedEpoch());
      key.add(knownEpoch < grantedEpoch).add(hasUnreportedLease());
    }
    key.add(token).add(receivedSize).add(cycle);
    key.add(isConcerned() && reports.isSizeLeftToMembers()).add(change != null);
    if (change != null) {
      change.addTo(key);
    }
    reports.addTo(key);
  }

  @Override
  public String toString() {
    return name;
  }
}
