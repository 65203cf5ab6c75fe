package io.lockstep.storage.server.repair;

import io.lockstep.core.Limits;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ScrubPosition;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.disk.ScrubProof;
import io.lockstep.storage.server.disk.ScrubState;
import io.lockstep.storage.server.objects.Listings;
import io.lockstep.storage.server.replicas.AdoptedConfigs;
import io.lockstep.storage.store.ScrubbedVersions;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ScrubReplicas;
import io.lockstep.wire.message.ScrubReplicasReply;
import io.lockstep.wire.message.ScrubRow;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Scrubs the replicas of this daemon, one after another: each at a limited rate when it is due, and
 * at full speed when a user asks for it. A block that a read has found wrong is repaired at once.
 *
 * <p>Scrubs that a user or a move waits for go first, and a routine scrub pauses for them.
 *
 * <p>A scrub stores its position as it goes, and continues there after a restart or a heal. But
 * only memory knows which blocks are lost, so the scrub of a damaged replica begins anew.
 *
 * <p>Confined to the control agent.
 */
public final class Scrubber {
  private static final Logger LOG = LoggerFactory.getLogger(Scrubber.class);
  private static final int PAGE_ENTRIES = 256;

  /** A disk needs as long to find a small object as to read so many bytes. */
  private static final long OBJECT_BYTES = 256 << 10;

  /** The position is stored after so many bytes. */
  private static final long POSITION_BYTES = 16 << 20;

  /** Limit of blocks that reads have found wrong. The next scrub finds the others. */
  private static final int URGENT_MAX = 1024;

  /**
   * A block that could not be repaired is left alone for so long. Each try reads it on the other
   * members, and if it is wrong there, too, they would ask this one in turn, without end.
   */
  private static final long LEAVE_NS = TimeUnit.MINUTES.toNanos(1);

  /** A block that a read has found wrong. Immutable. */
  private record Wrong(ObjectKey object, long block) {}

  /** One scrub. */
  private record Job(Replica replica, boolean byHand) {}

  private final DaemonContext context;
  private final Listings listings;
  private final ArrayDeque<Job> waiting = new ArrayDeque<>();
  private final Set<Wrong> urgent = new LinkedHashSet<>();

  /** What could not be repaired, and when. */
  private final Map<Wrong, Long> unrepaired = new HashMap<>();

  private boolean repairing;
  private Job running;

  /** The position that the running scrub has stored last, or has begun at. */
  private ScrubPosition stored = ScrubPosition.START;

  private long unstoredBytes;

  /** The members for which the running scrub is a {@link ScrubProof}. */
  private long provesFor;

  /** Whether the running scrub has left an object unread or wrong. */
  private boolean flawed;

  /** Whether the running scrub is to pause after its step. */
  private boolean yields;

  private ScrubbedVersions olderVersions = ScrubbedVersions.NONE;
  private ObjectScrub reading;

  public Scrubber(DaemonContext context, Listings listings) {
    this.context = context;
    this.listings = listings;
  }

  // ---- what a read has found

  /** A read has found this block wrong, or the file of the object. */
  public void onCorrupt(ObjectKey key, long block) {
    long nowNs = context.nowNs();
    unrepaired.values().removeIf(sinceNs -> nowNs - sinceNs >= LEAVE_NS);
    Wrong wrong = new Wrong(key, block);
    if (urgent.size() + unrepaired.size() < URGENT_MAX
        && !unrepaired.containsKey(wrong)
        && urgent.add(wrong)) {
      repairNext();
    }
  }

  private void repairNext() {
    Iterator<Wrong> first = urgent.iterator();
    if (repairing || !first.hasNext()) {
      return;
    }
    Wrong wrong = first.next();
    Replica replica = context.replicas().get(wrong.object().set());
    if (replica == null) {
      first.remove();
      return;
    }
    repairing = true;
    boolean wasDamaged = replica.scrub.isDamaged();
    if (!wasDamaged && !replica.scrub.row().getRunning()) {
      replica.scrub.onTrying(replica.view().epoch());
    }
    new ObjectScrub(
            context,
            replica,
            wrong.object().inode(),
            (_, next) -> context.toControl(next),
            repaired -> {
              repairing = false;
              urgent.remove(wrong);
              if (!repaired) {
                unrepaired.put(wrong, context.nowNs());
                maybeStoreDamage(replica);
              } else if (wasDamaged
                  && !replica.scrub.isDamaged()
                  && !replica.scrub.row().getRebuilt()) {
                store(replica, replica.scrub.finishedMs());
              }
              repairNext();
            })
        .startAt(wrong.block());
  }

  // ---- scrubs

  /** A daemon that has missed an epoch would refuse the scrub, or miss a source for its repairs. */
  public void serve(ScrubReplicas request, AdoptedConfigs configs, Consumer<Reply> then) {
    Runnable reply =
        () -> then.accept(Reply.newBuilder().setScrubReplicas(answer(request)).build());
    if (request.getStart()) {
      configs.catchUp(request.getSet(), reply);
    } else {
      reply.run();
    }
  }

  /** Begins a scrub if the request says so. Returns the state of all. */
  public ScrubReplicasReply answer(ScrubReplicas request) {
    ScrubReplicasReply.Builder reply = ScrubReplicasReply.newBuilder();
    for (Replica replica : context.replicas().values()) {
      if (request.getSet() == 0 || request.getSet() == replica.set) {
        if (request.getStart()) {
          enqueue(replica, true);
        } else if (request.getProve()) {
          prove(replica);
        }
        reply.addRows(replica.scrub.row());
      }
    }
    return reply.build();
  }

  /** A scrub that has begun before the first request does not count. */
  private void prove(Replica replica) {
    replica.proof.onAsked(replica.view().config(), context.nowNs());
    if (replica.proof.needsScrub(context.nowNs()) && !replica.scrub.row().getRunning()) {
      enqueue(replica, false);
    }
    maybeYield(replica);
  }

  private boolean needsProof(Replica replica) {
    return replica.proof.isWanted(replica.view().config(), context.nowNs())
        && replica.proof.needsScrub(context.nowNs());
  }

  private boolean isAwaited(Job job) {
    return job.byHand() || job.replica().scrub.row().getRebuilt() || needsProof(job.replica());
  }

  /** A routine scrub may take days. Its own replica may need a proof, which begins at the start. */
  private void maybeYield(Replica asked) {
    if (running == null || running.byHand() || running.replica().scrub.row().getRebuilt()) {
      return;
    }
    if (asked == running.replica()) {
      yields |= needsProof(asked) && provesFor != ScrubProof.members(asked.view().config());
    } else if (!needsProof(running.replica())) {
      yields |= waiting.stream().anyMatch(job -> job.replica() == asked && isAwaited(job));
    }
  }

  /**
   * Tries postponed repairs again, and begins the scrubs that are due. Also without a schedule, a
   * rebuilt replica is read back, and a damaged one is tried again at a new epoch.
   */
  public void tick() {
    long everyMs = TimeUnit.NANOSECONDS.toMillis(context.options().upkeep().scrubEveryNs());
    for (Replica replica : context.replicas().values()) {
      if (isInStep(replica)) {
        for (ScrubState.Block block : replica.scrub.postponed()) {
          unrepaired.remove(new Wrong(block.object(), block.index()));
          onCorrupt(block.object(), block.index());
        }
      }
      long agoMs = nowMs() - replica.scrub.finishedMs();
      ScrubRow row = replica.scrub.row();
      boolean due =
          row.getRebuilt()
              || replica.scrub.mayRepairMore(replica.view().epoch())
              || (everyMs > 0 && agoMs >= everyMs);
      if (!row.getRunning() && (due || !position(replica).equals(ScrubPosition.START))) {
        enqueue(replica, false);
      }
    }
  }

  private long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(context.control().clock().wallTimeNs());
  }

  private void enqueue(Replica replica, boolean byHand) {
    if (!isInStep(replica)) {
      return;
    }
    if (running != null && running.replica() == replica) {
      running = new Job(replica, running.byHand() || byHand);
      return;
    }
    waiting.removeIf(job -> job.replica() == replica);
    if (byHand) {
      waiting.addFirst(new Job(replica, true));
    } else {
      waiting.add(new Job(replica, false));
    }
    replica.scrub.onQueued();
    maybeYield(replica);
    runNext();
  }

  private void runNext() {
    if (running == null && !waiting.isEmpty()) {
      running = waiting.stream().filter(this::isAwaited).findFirst().orElse(waiting.peek());
      waiting.remove(running);
      yields = false;
      Replica replica = running.replica();
      stored = position(replica);
      unstoredBytes = 0;
      flawed = false;
      provesFor = maybeBeginProof(replica);
      olderVersions = new ScrubbedVersions(stored.inode());
      replica.scrub.onTrying(replica.view().epoch());
      replica.scrub.onBegun(stored);
      replica.scrub.onTotals(replica.objects.sum(), replica.bytes.sum());
      page(stored.inode() == 0 ? 0 : stored.inode() - 1);
    }
  }

  /** A proof goes on from the stored position only if it has stored that itself. */
  private long maybeBeginProof(Replica replica) {
    SetConfig config = replica.view().config();
    long members = ScrubProof.members(config);
    boolean wanted = replica.proof.isWanted(config, context.nowNs());
    try {
      if (!stored.equals(ScrubPosition.START) && context.db().proving(replica.set) == members) {
        replica.proof.onAsked(config, context.nowNs());
        return members;
      }
      if (wanted) {
        context.db().putScrubPosition(replica.set, ScrubPosition.START);
        context.db().putProving(replica.set, members);
      }
    } catch (IOException | Outcome e) {
      warnNotStored(replica, e);
    }
    if (!wanted) {
      return ScrubProof.NONE;
    }
    stored = ScrubPosition.START;
    return members;
  }

  private ScrubPosition position(Replica replica) {
    try {
      return context.db().scrubPosition(replica.set);
    } catch (IOException | Outcome e) {
      LOG.warn(
          "set {} is scrubbed from its start: {}", Long.toHexString(replica.set), e.getMessage());
      return ScrubPosition.START;
    }
  }

  /** Everything before this offset of this object was read. */
  private void onReached(long inode, long offset) {
    Replica replica = running.replica();
    replica.scrub.onTotals(replica.objects.sum(), replica.bytes.sum());
    boolean mayStore = isInStep(replica) && !flawed && !replica.scrub.isDamaged();
    if (mayStore && unstoredBytes >= POSITION_BYTES) {
      unstoredBytes = 0;
      stored = replica.scrub.position(inode, offset);
      try {
        context.db().putScrubPosition(replica.set, stored);
      } catch (IOException e) {
        warnNotStored(replica, e);
      }
    }
  }

  private static boolean isInStep(Replica replica) {
    return !replica.isLost() && replica.view().mode() == MemberMode.RW;
  }

  private void page(long cursor) {
    Replica replica = running.replica();
    boolean accepted =
        context.onIo(() -> {
          ListMarksReply found = null;
          try {
            found = listings.all(replica.set, cursor, PAGE_ENTRIES);
          } catch (IOException | Outcome e) {
            LOG.warn("scrub of set {}: {}", Long.toHexString(replica.set), e.getMessage());
          }
          ListMarksReply page = found;
          context.toControl(() -> onPage(page));
        });
    if (!accepted) {
      end(false);
    }
  }

  private void onPage(ListMarksReply page) {
    if (page == null) {
      end(false);
    } else {
      scrub(page, page.getObjectsList().iterator(), 0);
    }
  }

  private void scrub(ListMarksReply page, Iterator<ObjectState> rest, long cursor) {
    Replica replica = running.replica();
    if (!isInStep(replica) || context.replicas().get(replica.set) != replica) {
      end(false);
    } else if (rest.hasNext()) {
      ObjectState object = rest.next();
      long from = object.getInode() == stored.inode() ? stored.offset() : 0;
      onReached(object.getInode(), from);
      reading =
          new ObjectScrub(
              context,
              replica,
              object.getInode(),
              (offset, next) -> pace(object.getInode(), offset, next),
              repaired -> {
                replica.scrub.onObject();
                if (!repaired) {
                  flawed = true;
                  maybeStoreDamage(replica);
                }
                if (!reading.isSound()) {
                  olderVersions = new ScrubbedVersions(object.getInode() + 1);
                }
                replica.scrub.onBytes((object.getSize() - 1) % ObjectScrub.STEP_BYTES + 1);
                pause(
                    Math.max(OBJECT_BYTES, reading.stepBytes()),
                    () -> scrub(page, rest, object.getInode()));
              });
      reading.start(from, olderVersions);
    } else if (page.getEnd() || page.getObjectsCount() == 0) {
      end(true);
    } else {
      page(cursor);
    }
  }

  private void pace(long inode, long offset, Runnable next) {
    running.replica().scrub.onBytes(ObjectScrub.STEP_BYTES);
    onReached(inode, offset);
    pause(Math.max(Limits.BLOCK_BYTES, reading.stepBytes()), next);
  }

  private void pause(long bytes, Runnable next) {
    unstoredBytes += bytes;
    long perSecond = context.options().upkeep().scrubBytesPerSecond();
    long pauseNs = running.byHand() ? 0 : bytes * TimeUnit.SECONDS.toNanos(1) / perSecond;
    context.control().schedule(pauseNs, () -> goOn(next));
  }

  private void goOn(Runnable next) {
    if (yields && !running.byHand()) {
      waiting.addFirst(running);
      running = null;
      runNext();
    } else {
      next.run();
    }
  }

  private void end(boolean complete) {
    Replica replica = running.replica();
    running = null;
    long nowMs = complete ? nowMs() : 0;
    replica.scrub.onEnded(nowMs);
    if (complete) {
      replica.proof.onScrubbed(provesFor, !flawed && !replica.scrub.isDamaged(), context.nowNs());
    }
    if (complete && !replica.scrub.isDamaged()) {
      store(replica, nowMs);
    }
    runNext();
  }

  /** Only memory knows which blocks are lost, so the next run of the daemon has to look again. */
  private void maybeStoreDamage(Replica replica) {
    if (replica.scrub.isDamaged()) {
      replica.proof.onDamaged();
      store(replica, ScrubState.UNVERIFIED);
    }
  }

  private void store(Replica replica, long scrubbedMs) {
    try {
      context.db().putScrubbed(replica.set, scrubbedMs);
    } catch (IOException e) {
      warnNotStored(replica, e);
    }
  }

  private static void warnNotStored(Replica replica, Exception e) {
    LOG.warn("the scrub of set {} is not stored: {}", Long.toHexString(replica.set), e.toString());
  }
}
