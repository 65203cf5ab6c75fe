package io.lockstep.simulation.explore;

import io.lockstep.core.Token;
import io.lockstep.simulation.explore.SizeBounds.Fault;
import io.lockstep.storage.marks.DirtyMark;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The sizes that one mount sends to the master, and the post-op that waits for them. Models {@code
 * Refresher} and {@code SetPostOps}. A report may begin at any time, as when another mount calls
 * {@code stat}, and may reach a later leader. Changes only while its {@link SizeWorld} is made.
 */
final class SizeReports {
  /** The mount whose sizes these are. */
  interface Writer {
    Token token();

    int receivedSize();

    /** With the bytes that the members have yet to confirm. */
    int size();

    boolean reachesMembers();

    boolean isSuspended();

    void sync();
  }

  private enum Kind {
    /** Has all changes so far. */
    CURRENT,
    /** Lacks a change, so another report must follow. */
    OUTDATED,
    /** The last step of a truncation. */
    TRUNCATION,
    /** The mount no longer waits for the answer. */
    GIVEN_UP
  }

  private record Report(Token token, int size, Kind kind) {
    Report as(Kind next) {
      return new Report(token, size, next);
    }
  }

  /** The next step of a post-op. */
  private enum PostOp {
    /** There is no post-op. */
    NONE,
    /** Syncs the members. */
    SYNC,
    /** Reports the size, unless the master has it. */
    REPORT,
    /** Waits for the answer. */
    AWAIT,
    /** Clears the dirty marks. */
    CLEAR
  }

  private final SizeScene scene;
  private final SizeMaster master;
  private final Writer mount;
  private final List<Report> underWay = new ArrayList<>(0);
  private boolean untold;
  private boolean truncationDue;
  private boolean sizeLeftToMembers;
  private PostOp postOp = PostOp.NONE;
  private @Nullable DirtyMark endedCycle;

  SizeReports(SizeScene scene, SizeMaster master, Writer mount) {
    this.scene = scene;
    this.master = master;
    this.mount = mount;
  }

  SizeReports(SizeScene scene, SizeMaster master, Writer mount, SizeReports from) {
    this(scene, master, mount);
    underWay.addAll(from.underWay);
    untold = from.untold;
    truncationDue = from.truncationDue;
    sizeLeftToMembers = from.sizeLeftToMembers;
    postOp = from.postOp;
    endedCycle = from.endedCycle;
  }

  boolean isSizeLeftToMembers() {
    return sizeLeftToMembers;
  }

  boolean isTruncating() {
    return truncationDue || has(Kind.TRUNCATION);
  }

  boolean hasPostOp() {
    return postOp != PostOp.NONE;
  }

  boolean allowsRelease() {
    return !untold && !isTruncating() && mayReport();
  }

  private boolean maySend() {
    return !mount.isSuspended() && scene.rules.maySendSize(isReporting() || has(Kind.TRUNCATION));
  }

  /** Reports go in batches, one at a time, whatever the rules say. */
  private boolean mayReport() {
    return !isReporting() && maySend();
  }

  private boolean isReporting() {
    return has(Kind.CURRENT) || has(Kind.OUTDATED);
  }

  private boolean has(Kind kind) {
    for (Report report : underWay) {
      if (report.kind == kind) {
        return true;
      }
    }
    return false;
  }

  /** Names each step that can happen next. */
  void offer(Consumer<Consumer<SizeReports>> steps) {
    for (Report report : underWay) {
      steps.accept(reports -> reports.arrive(report));
      if (report.kind != Kind.GIVEN_UP && scene.mayHave(Fault.TIMEOUT)) {
        steps.accept(reports -> reports.giveUp(report));
      }
    }
    if (truncationDue && maySend()) {
      steps.accept(SizeReports::sendTruncation);
    } else if (untold && mayReport()) {
      steps.accept(SizeReports::report);
    }
    if (postOp == PostOp.SYNC && mount.reachesMembers()) {
      steps.accept(SizeReports::sync);
    } else if (postOp == PostOp.CLEAR && mount.reachesMembers()) {
      steps.accept(SizeReports::clear);
    }
  }

  // ---- what happens to the mount

  void onGranted() {
    sizeLeftToMembers = false;
  }

  /** The answer to a report that is under way proves nothing any more. */
  void onSuspended() {
    outdate();
    postOp = postOp == PostOp.AWAIT ? PostOp.REPORT : postOp;
  }

  void onAppended() {
    outdate();
  }

  void onTruncated(boolean logs) {
    outdate();
    truncationDue = logs && !sizeLeftToMembers;
  }

  /** Replaces the post-op of an older cycle, whose mark no longer exists. */
  void onCycleEnded(DirtyMark cycle) {
    endedCycle = cycle;
    postOp = PostOp.SYNC;
  }

  void leaveSizeToMembers() {
    sizeLeftToMembers = true;
    truncationDue = false;
    outdate();
    advancePostOp();
  }

  void onDeath() {
    underWay.replaceAll(report -> report.as(Kind.GIVEN_UP));
    endPostOp();
  }

  /** The master refuses all requests of an ended session (P5). */
  void onSessionEnded() {
    underWay.clear();
  }

  private void outdate() {
    untold = !sizeLeftToMembers;
    underWay.replaceAll(report -> report.kind == Kind.CURRENT ? report.as(Kind.OUTDATED) : report);
  }

  // ---- reports

  private void report() {
    int size = (int) scene.rules.reportedSize(mount.receivedSize(), mount.size());
    scene.tell("%s sends size %s to the master", mount, size);
    underWay.add(
        new Report(mount.token(), size, size == mount.size() ? Kind.CURRENT : Kind.OUTDATED));
    postOp = postOp == PostOp.REPORT ? PostOp.AWAIT : postOp;
  }

  private void sendTruncation() {
    scene.tell("%s sends the truncation to %s to the master", mount, mount.size());
    underWay.add(new Report(mount.token(), mount.size(), Kind.TRUNCATION));
    truncationDue = false;
  }

  private void arrive(Report report) {
    scene.tell("size %s with token %s reaches the master", report.size, report.token);
    underWay.remove(report);
    boolean taken = master.onSize(report.token, report.token, report.size);
    if (!taken && report.kind == Kind.TRUNCATION && scene.isHard()) {
      truncationDue = !sizeLeftToMembers;
    } else if (report.kind == Kind.CURRENT || report.kind == Kind.TRUNCATION) {
      untold = false;
    }
    advancePostOp();
  }

  private void giveUp(Report report) {
    scene.countFault();
    scene.tell("%s stops waiting for the answer to size %s", mount, report.size);
    underWay.set(underWay.indexOf(report), report.as(Kind.GIVEN_UP));
    postOp = postOp == PostOp.AWAIT ? PostOp.REPORT : postOp;
    if (scene.rules.endsLeaseWithoutAnswer()) {
      leaveSizeToMembers();
      scene.note("its lease will end unclean");
    }
    advancePostOp();
  }

  // ---- the post-op

  private void sync() {
    scene.tell("the post-op of %s syncs the members", mount);
    mount.sync();
    postOp = PostOp.REPORT;
    advancePostOp();
  }

  private void advancePostOp() {
    boolean answered = postOp == PostOp.AWAIT && !isReporting();
    boolean needless = postOp == PostOp.REPORT && !untold && mayReport();
    if ((answered || needless) && sizeLeftToMembers) {
      endPostOp();
    } else if (answered || needless) {
      postOp = PostOp.CLEAR;
    }
  }

  private void clear() {
    scene.tell("the post-op of %s clears its dirty marks", mount);
    scene.members.replaceAll(member -> member.clearedByMount(endedCycle));
    endPostOp();
  }

  private void endPostOp() {
    postOp = PostOp.NONE;
    endedCycle = null;
  }

  void addTo(SizeKey key) {
    key.add(untold).add(truncationDue).add(postOp).add(endedCycle);
    underWay.forEach(report -> key.add(report.token).add(report.size).add(report.kind));
  }
}
