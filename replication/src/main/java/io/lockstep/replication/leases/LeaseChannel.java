package io.lockstep.replication.leases;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.replication.eagerlock.Mode;
import io.lockstep.replication.members.ConfigCache;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AcquireLease;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.ReclaimLeases;
import io.lockstep.wire.message.ReleaseLeaseItem;
import io.lockstep.wire.message.ReleaseLeases;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Asks lockd for leases, releases them (many in one message), and reports held leases to a new
 * lockd. Confined to the replication agent.
 */
public final class LeaseChannel {
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final int BATCH_MAX = 512;

  /** The lease of one file, which gets the answers. */
  public interface Holder {
    FileId file();

    /** Whether the inode is a segment of a large file. */
    default boolean isSegment() {
      return false;
    }

    /** Whether operations still wait for this lease. */
    boolean isAwaited(long lease);

    /** See {@link io.lockstep.replication.pages.CoherenceRules#takesGrant}. */
    default boolean takesGrant(boolean toThisSession) {
      return toThisSession;
    }

    void onGranted(long lease, LeaseGrant grant);

    void onRefused(long lease, ErrorCode code);

    void onReleased(long lease);

    /** The lease that a new lockd has to know, or null. */
    ReclaimLeases.@Nullable Item reclaimItem();

    void onReclaimRefused(long lease);

    /** lockd has answered the whole report. */
    default void onReported() {}
  }

  private record Release(Holder holder, long lease, boolean clean) {}

  private final MountSession session;
  private final ConfigCache configs;
  private final ArrayDeque<Release> releases = new ArrayDeque<>();
  private boolean releasing;
  private long lockdTerm;
  private boolean reclaimAgain;
  private boolean reclaiming;

  public LeaseChannel(MountSession session, ConfigCache configs) {
    this.session = session;
    this.configs = configs;
  }

  /** By any thread. Whether the replica set has been open since this epoch. */
  boolean isOpenSince(long set, long epoch) {
    SetConfig config = configs.view(set).config();
    return config.open() && config.reopenedEpoch() <= epoch;
  }

  /** By any thread. Whether the replica set may have lost unsynced writes since this epoch. */
  boolean mayHaveLostSince(long set, long epoch) {
    return configs.view(set).config().lossEpoch() > epoch;
  }

  /** By any thread. Whether all members of the replica set have restarted since this epoch. */
  boolean hasReopenedSince(long set, long epoch) {
    return configs.view(set).config().reopenedEpoch() > epoch;
  }

  /** Whether the configuration of this epoch, or a later one, is known. Fetches it otherwise. */
  boolean knows(long set, long epoch) {
    configs.heardOf(set, epoch);
    return configs.view(set).config().epoch() >= epoch;
  }

  // ---- acquire

  void acquire(Holder holder, long lease, Mode mode) {
    session.counters().add(Counters.Phase.LEASES_ASKED);
    AcquireLease body =
        AcquireLease.newBuilder()
            .setInode(holder.file().inode())
            .setLease(lease)
            .setMode(message(mode))
            .setSet(holder.file().set())
            .setSegment(holder.isSegment())
            .build();
    int generation = session.generation();
    session.ask(
        Request.newBuilder().setAcquireLease(body).build(),
        session.times().operationNs(),
        reply -> onAcquireAnswered(holder, lease, mode, generation, reply));
  }

  private void onAcquireAnswered(
      Holder holder, long lease, Mode mode, int generation, Reply reply) {
    ErrorCode code = Replies.code(reply);
    if (code.isOk()) {
      granted(holder, lease, mode, generation, reply);
    } else if (isTemporary(code) && holder.isAwaited(lease)) {
      session.schedule(
          RETRY_NS,
          () -> {
            if (holder.isAwaited(lease)) {
              acquire(holder, lease, mode);
            } else {
              holder.onRefused(lease, code);
            }
          });
    } else {
      holder.onRefused(lease, code);
    }
  }

  /**
   * Takes a grant. If the session has run out meanwhile, the grant has to wait for the next
   * renewal. A grant of a former lockd, or to a former session, is worth nothing: lockd does not
   * know the lease, and may grant the file to others.
   */
  private void granted(Holder holder, long lease, Mode mode, int generation, Reply reply) {
    if (session.hasEnded() && session.isHard() && holder.isAwaited(lease)) {
      acquire(holder, lease, mode);
    } else if (session.hasEnded()) {
      holder.onRefused(lease, ErrorCode.SESSION_ENDED);
    } else if (reply.getLeaseGrant().getLockdTerm() < lockdTerm
        || !holder.takesGrant(generation == session.generation())) {
      acquire(holder, lease, mode);
    } else if (session.isLeaseValid()) {
      session.counters().add(Counters.Phase.LEASES_GRANTED);
      configs.heardOf(holder.file().set(), reply.getLeaseGrant().getEpoch());
      holder.onGranted(lease, reply.getLeaseGrant());
    } else {
      session.schedule(RETRY_NS, () -> granted(holder, lease, mode, generation, reply));
    }
  }

  private static boolean isTemporary(ErrorCode code) {
    return code.advice() == ErrorCode.Advice.RETRY;
  }

  // ---- release

  public void release(Holder holder, long lease, boolean clean) {
    session.counters().add(Counters.Phase.LEASES_RELEASED);
    releases.add(new Release(holder, lease, clean));
    pump();
  }

  private void pump() {
    if (releasing || reclaiming || releases.isEmpty()) {
      return;
    }
    releasing = true;
    List<Release> batch = new ArrayList<>();
    ReleaseLeases.Builder body = ReleaseLeases.newBuilder();
    while (!releases.isEmpty() && batch.size() < BATCH_MAX) {
      Release release = releases.poll();
      batch.add(release);
      body.addLeases(
          ReleaseLeaseItem.newBuilder()
              .setInode(release.holder.file().inode())
              .setLease(release.lease)
              .setClean(release.clean));
    }
    send(Request.newBuilder().setReleaseLeases(body).build(), batch);
  }

  private void send(Request request, List<Release> batch) {
    session.ask(
        request, session.times().memberCallNs(), reply -> onReleaseAnswered(request, batch, reply));
  }

  /**
   * Repeats the release until it is answered. That is harmless, and a forgotten lease would block
   * other sessions.
   */
  private void onReleaseAnswered(Request request, List<Release> batch, Reply reply) {
    if (isTemporary(Replies.code(reply)) && !session.hasEnded()) {
      session.schedule(RETRY_NS, () -> send(request, batch));
      return;
    }
    releasing = false;
    batch.forEach(release -> release.holder.onReleased(release.lease));
    pump();
  }

  // ---- reclaim

  /** A term that was not seen before belongs to a new lockd, which does not know our leases yet. */
  public void onTerm(long term, Supplier<List<? extends Holder>> holders) {
    if (term > lockdTerm) {
      report(term, holders);
    }
  }

  /** The same for any term, to learn which paused leases lockd still has (P33). */
  public void report(long term, Supplier<List<? extends Holder>> holders) {
    lockdTerm = Math.max(lockdTerm, term);
    if (reclaiming) {
      reclaimAgain = true;
    } else {
      reclaim(holders);
    }
  }

  private void reclaim(Supplier<List<? extends Holder>> holders) {
    List<ReclaimLeases.Item> items = new ArrayList<>();
    if (session.isLeaseValid() || (session.keepsWork() && !session.hasEnded())) {
      for (Holder holder : holders.get()) {
        ReclaimLeases.Item item = holder.reclaimItem();
        if (item != null) {
          items.add(item);
        }
      }
    }
    reclaiming = true;
    sendReclaim(items, 0, holders);
  }

  private void sendReclaim(
      List<ReclaimLeases.Item> items, int from, Supplier<List<? extends Holder>> holders) {
    int to = Math.min(items.size(), from + BATCH_MAX);
    ReclaimLeases body =
        ReclaimLeases.newBuilder()
            .addAllLeases(items.subList(from, to))
            .setLast(to == items.size())
            .setLockdTerm(lockdTerm)
            .build();
    session.ask(
        Request.newBuilder().setReclaimLeases(body).build(),
        session.times().memberCallNs(),
        reply -> onReclaimAnswered(items, from, to, holders, reply));
  }

  private void onReclaimAnswered(
      List<ReclaimLeases.Item> items,
      int from,
      int to,
      Supplier<List<? extends Holder>> holders,
      Reply reply) {
    ErrorCode code = Replies.code(reply);
    if (reclaimAgain || session.hasEnded()) {
      reclaiming = false;
      if (reclaimAgain) {
        reclaimAgain = false;
        reclaim(holders);
      } else {
        session.onReported(lockdTerm);
        pump();
      }
      return;
    }
    if (isTemporary(code) && code != ErrorCode.IN_GRACE) {
      session.schedule(RETRY_NS, () -> sendReclaim(items, from, holders));
      return;
    }
    Map<Long, Long> refused = new HashMap<>();
    for (ReclaimLeases.Item item : items.subList(from, to)) {
      if (!code.isOk() || reply.getReclaim().getRefusedList().contains(item.getInode())) {
        refused.put(item.getInode(), item.getLease());
      }
    }
    for (Holder holder : refused.isEmpty() ? List.<Holder>of() : holders.get()) {
      Long lease = refused.get(holder.file().inode());
      if (lease != null) {
        holder.onReclaimRefused(lease);
      }
    }
    if (to < items.size()) {
      sendReclaim(items, to, holders);
    } else {
      reclaiming = false;
      session.onReported(lockdTerm);
      holders.get().forEach(Holder::onReported);
      pump();
    }
  }

  public static LeaseMode message(Mode mode) {
    return mode == Mode.SHARED ? LeaseMode.SHARED : LeaseMode.EXCLUSIVE;
  }
}
