package io.lockstep.replication.segments;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.PieceEvents;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Gather;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.posix.Layouts;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The segments of one file that this mount has written, for as long as it keeps their state. Their
 * leases end before the file's, and what they lose, the file loses. Confined to the replication
 * agent, but for what says otherwise.
 */
final class WrittenSegments {
  private final FileWrites head;
  private final Map<Long, Link> byInode = new ConcurrentSkipListMap<>();

  /** The blocks of all segments, without the changes under their present leases. */
  private volatile long countedBytes;

  WrittenSegments(FileWrites head) {
    this.head = head;
  }

  /** By a caller's thread, which has the segment open, and is about to change it. */
  void add(FileWrites segment, Supplier<PieceLabel> label) {
    head.lease().suspension().add(segment.lease().suspension());
    segment.buffer().listen(head.buffer()::onLayoutChanged);
    segment.listen(
        byInode.computeIfAbsent(segment.buffer().inode(), _ -> new Link(segment, label.get())));
  }

  /** By any thread, while no segment is leased to write. */
  void count(FileLayout logged) {
    countedBytes = Layouts.allocated(logged);
  }

  /** By any thread. */
  long allocated() {
    return Math.max(0, countedBytes + byInode.values().stream().mapToLong(Link::grownBytes).sum());
  }

  /** By any thread. */
  boolean any(Predicate<FileWrites> test) {
    return !byInode.isEmpty()
        && byInode.values().stream().anyMatch(link -> test.test(link.segment));
  }

  void flush(Consumer<ErrorCode> then) {
    forAll(
        link -> !link.segment.buffer().isEmpty(),
        (segment, done) ->
            segment
                .writeBack()
                .flush(segment.buffer().lastWrite(), () -> done.accept(ErrorCode.OK)),
        then);
  }

  /** Syncs those that begin in this range. */
  void sync(Range range, boolean times, Consumer<ErrorCode> then) {
    forAll(
        link ->
            link.label.getOffset() >= range.offset()
                && link.label.getOffset() < range.end()
                && link.needsSync(times),
        (segment, done) ->
            segment
                .syncs()
                .sync(
                    segment.buffer().lastWrite(),
                    times,
                    code -> done.accept(code.isOk() ? code : ErrorCode.IO_ERROR)),
        then);
  }

  /** Reports those that begin at this offset or behind it. */
  void report(long offset, Consumer<ErrorCode> then) {
    forAll(
        link -> link.needsReport() && link.label.getOffset() >= offset,
        (segment, done) ->
            segment.tellMaster(told -> done.accept(told ? ErrorCode.OK : ErrorCode.IO_ERROR)),
        then);
  }

  /** Waits until lockd has all exclusive leases back. */
  void release(Consumer<ErrorCode> then) {
    forAll(
        link -> link.exclusive && !link.segment.lease().isIdle(),
        (segment, done) -> segment.lease().letGo(() -> done.accept(ErrorCode.OK)),
        then);
  }

  void lose() {
    byInode.values().forEach(link -> link.segment.lease().onLost());
  }

  /** {@code then} gets the first failure, or OK. */
  private void forAll(
      Predicate<Link> wanted,
      BiConsumer<FileWrites, Consumer<ErrorCode>> step,
      Consumer<ErrorCode> then) {
    if (byInode.isEmpty()) {
      then.accept(ErrorCode.OK);
      return;
    }
    List<Link> links = byInode.values().stream().filter(wanted).toList();
    Gather<ErrorCode> all = new Gather<>(links.size(), codes -> then.accept(firstFailure(codes)));
    for (int i = 0; i < links.size(); i++) {
      step.accept(links.get(i).segment, all.part(i));
    }
  }

  static ErrorCode firstFailure(List<ErrorCode> codes) {
    return codes.stream().filter(code -> !code.isOk()).findFirst().orElse(ErrorCode.OK);
  }

  /** Hears one segment. */
  private final class Link implements PieceEvents {
    private final FileWrites segment;
    private final PieceLabel label;

    /** The mode of its latest lease. */
    private boolean exclusive;

    /** Whether it may still change under that lease. */
    private volatile boolean owned;

    private volatile long grantedBytes;

    Link(FileWrites segment, PieceLabel label) {
      this.segment = segment;
      this.label = label;
    }

    long grownBytes() {
      return owned ? segment.buffer().allocated() - grantedBytes : 0;
    }

    /** A lease that is ending reports by itself, but the next layout could overtake that report. */
    boolean needsReport() {
      return owned || segment.buffer().untold() != null;
    }

    boolean needsSync(boolean times) {
      return !segment.buffer().isEmpty()
          || segment.unsyncedEpoch() != 0
          || (times && segment.buffer().untold() != null);
    }

    @Override
    public boolean isPiece() {
      return true;
    }

    @Override
    public PieceLabel label() {
      return label;
    }

    @Override
    public void onGranted(Attributes attributes, boolean toWrite) {
      grantedBytes = Convert.allocated(attributes);
      exclusive = toWrite;
      owned = toWrite;
    }

    @Override
    public void onUncleanEnd() {
      if (exclusive) {
        RareBranch.SEGMENT_LEASE_ENDS_UNCLEAN.reach();
        head.lease().abandon();
      }
    }

    @Override
    public void onLoss(ErrorCode code) {
      head.onSegmentLoss(code);
    }

    @Override
    public void beforeRelease(Runnable then) {
      if (segment.lease().readable() != null) {
        // Only a shared lease ends, whose upgrade was granted meanwhile.
        then.run();
        return;
      }
      long total = countedBytes + grownBytes();
      owned = false;
      countedBytes = total;
      if (segment.unsyncedEpoch() == 0 || segment.buffer().isSizeLeftToMembers()) {
        then.run();
        return;
      }
      // The fsync of the file's next holder does not know of this segment.
      Consumer<ErrorCode> first =
          new Gather<ErrorCode>(
                  1,
                  codes -> {
                    if (!codes.getFirst().isOk()) {
                      segment.onUncleanEnd();
                    }
                    then.run();
                  })
              .part(0);
      Agent.Timer[] late = new Agent.Timer[1];
      armSyncDeadline(late, first);
      segment.syncs().sync(0, false, first.andThen(_ -> late[0].cancel()));
    }

    /**
     * Other mounts wait for the file meanwhile, also those that need no byte of this set. A file
     * with work to lose gives way to them instead (P33).
     */
    private void armSyncDeadline(Agent.Timer[] timer, Consumer<ErrorCode> ended) {
      MountSession session = segment.shared().session();
      timer[0] =
          session.schedule(
              session.times().operationNs() / 3,
              () -> {
                if (session.keepsWork() && head.lease().suspension().hasWork()) {
                  armSyncDeadline(timer, ended);
                } else {
                  ended.accept(ErrorCode.TIMED_OUT);
                }
              });
    }

    @Override
    public boolean tryForget() {
      boolean forgets = byInode.remove(segment.buffer().inode(), this);
      if (forgets) {
        head.lease().suspension().remove(segment.lease().suspension());
      }
      return forgets;
    }
  }
}
