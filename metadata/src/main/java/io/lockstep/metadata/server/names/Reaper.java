package io.lockstep.metadata.server.names;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.catalogue.TruncatedFiles;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Orphan;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sessions.OpenTable;
import io.lockstep.metadata.server.sets.Daemons;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CollectInodes;
import io.lockstep.wire.message.ConfirmDead;
import io.lockstep.wire.message.DeadRecord;
import io.lockstep.wire.message.DeleteObjects;
import io.lockstep.wire.message.ForgetTombstones;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.WakeDead;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes inodes that have no name and are not open, and then their objects (P15):
 *
 * <pre>
 * orphan, old enough, not open -> lockd takes its lease -> deleted in the log, a dead record stays
 *   -> objects deleted on the members -> all confirmed: tombstones and record deleted
 *                                     -> some are ERR: the record waits until they are back
 * </pre>
 *
 * <p>Each step can be repeated. A new leader repeats a step that it finds half done.
 *
 * <p>Confined to the master agent.
 */
public final class Reaper {
  private static final Logger LOG = LoggerFactory.getLogger(Reaper.class);
  private static final int ORPHANS_AT_ONCE = 128;
  private static final int DEAD_AT_ONCE = 1024;
  private static final int WAKE_AT_ONCE = 1000;
  private static final int SETS_AT_ONCE = 16;
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long CONDEMN_NS = TimeUnit.SECONDS.toNanos(15);

  private final MasterContext ports;
  private final Namespace namespace;
  private final OpenTable openTable;
  private final ReplicaSets board;
  private final Daemons daemons;
  private final Lockd lockd;
  private final ReaperBackoff rest;
  private final Set<Long> wakes = new HashSet<>();

  /** The sets whose members are deleting objects. */
  private final Set<Long> deleting = new HashSet<>();

  private final long beganNs;
  private long orphanCursor;
  private long deadFrom;
  private boolean collecting;
  private long cutCursor;
  private boolean cutting;

  public Reaper(
      MasterContext ports,
      Namespace namespace,
      OpenTable openTable,
      ReplicaSets board,
      Daemons daemons,
      Lockd lockd) {
    this.ports = ports;
    this.beganNs = ports.nowNs();
    this.namespace = namespace;
    this.openTable = openTable;
    this.board = board;
    this.daemons = daemons;
    this.lockd = lockd;
    this.rest = new ReaperBackoff(ports, namespace, ORPHANS_AT_ONCE);
  }

  /** Resumes the deletions that waited for absent members, if no member is absent any more. */
  public void onConfig(SetConfig config) {
    if (config.absent().isEmpty()) {
      wakes.add(config.set());
    }
  }

  /** Called about every half second, and again at once while there is much to do. */
  public void tick() {
    // A mount may be about to open an inode that it looked up before this master began to lead.
    boolean settled = ports.nowNs() - beganNs >= OrphanAge.KEEP_NS;
    if (!collecting && settled && openTable.isComplete()) {
      collectOrphans();
    }
    if (!cutting) {
      dropCutSegments();
    }
    for (long set : wakes.stream().limit(SETS_AT_ONCE).toList()) {
      wakes.remove(set);
      wake(set);
    }
    deleteDead();
  }

  /** Makes orphans of the segments that truncations have left (P26). The files take turns. */
  private void dropCutSegments() {
    Long next =
        ports.read(state -> {
          long later = TruncatedFiles.next(namespace, state, cutCursor);
          return later != 0 || cutCursor == 0 ? later : TruncatedFiles.next(namespace, state, 0);
        });
    cutCursor = next == null ? 0 : next;
    cutting = cutCursor != 0;
    if (cutting) {
      ports.log(
          LogOperation.newBuilder()
              .setCollectInodes(CollectInodes.newBuilder().setCutFile(cutCursor)),
          _ -> ports.after(PAUSE_NS, this::dropCutSegments));
    }
  }

  // ---- orphans

  private void collectOrphans() {
    long nowNs = ports.wallTimeNs();
    long freeBytes = daemons.leastFreeBytes();
    Predicate<Orphan> due = orphan -> OrphanAge.isOver(orphan, nowNs, freeBytes);
    List<Long> orphans =
        ports.read(state -> namespace.orphans(state, orphanCursor, ORPHANS_AT_ONCE, due));
    if (orphans == null || orphans.isEmpty()) {
      orphanCursor = 0;
      return;
    }
    if (rest.holdsBack(orphans, freeBytes)) {
      // So they go with the next batch, before the members write inline objects out (P35).
      releaseLeases(orphans);
      orphanCursor = 0;
      return;
    }
    orphanCursor = orphans.getLast();
    Set<Long> unknown = openTable.unknownVolumes();
    List<Long> taken =
        orphans.stream()
            .filter(inode -> !mayBeOpenIn(unknown, inode))
            .filter(openTable::tryCondemn)
            .toList();
    releaseLeases(orphans.stream().filter(inode -> !taken.contains(inode)).toList());
    if (taken.isEmpty()) {
      continueSoon();
      return;
    }
    collecting = true;
    rest.onBatch(orphans.size());
    CollectInodes.Builder collect = CollectInodes.newBuilder();
    int[] left = {taken.size()};
    for (long inode : taken) {
      condemn(
          inode,
          token -> {
            if (token != null) {
              collect.addItems(
                  CollectInodes.Item.newBuilder().setInode(inode).setToken(Convert.message(token)));
            } else {
              openTable.absolve(inode);
            }
            left[0]--;
            if (left[0] == 0) {
              collect(collect.build());
            }
          });
    }
  }

  /** A mount keeps a file open for as long as it keeps the lease (P20). The next pass takes it. */
  private void releaseLeases(List<Long> orphans) {
    if (!orphans.isEmpty()) {
      lockd.releaseClosed(orphans, Set.of(LeaseMode.SHARED, LeaseMode.EXCLUSIVE), () -> {});
    }
  }

  /**
   * No mount opens a segment or a half copy. The latter must go soon, since it may hold up a heal.
   */
  private boolean mayBeOpenIn(Set<Long> volumes, long inode) {
    Attributes orphan =
        volumes.isEmpty() ? null : ports.read(state -> namespace.attributes(state, inode));
    return orphan != null
        && volumes.contains(orphan.getVolume())
        && !orphan.getSegment()
        && !Boolean.TRUE.equals(ports.read(state -> namespace.isHalfCopy(state, inode)));
  }

  private void continueSoon() {
    collecting = true;
    ports.after(
        PAUSE_NS,
        () -> {
          collecting = false;
          tick();
        });
  }

  /**
   * @param then gets the token that fences every former holder; null = not condemned, try later
   */
  private void condemn(long inode, Consumer<Token> then) {
    Attributes attributes = ports.read(state -> namespace.attributes(state, inode));
    if (attributes == null || attributes.getNlink() > 0) {
      // A temporary file may have got its name since it was listed.
      then.accept(null);
      return;
    }
    if (attributes.getSet() == 0) {
      // An inode without an object has no lease that lockd would have to take.
      then.accept(Token.NONE);
      return;
    }
    SetConfig config = board.config(attributes.getSet());
    if (config != null && !config.open()) {
      // lockd may wait for this set, and the orphans of all others would wait with it.
      then.accept(null);
      return;
    }
    lockd.condemn(
        inode, attributes.getSet(), CONDEMN_NS, token -> ports.enter(() -> then.accept(token)));
  }

  private void collect(CollectInodes collect) {
    if (collect.getItemsCount() == 0) {
      collecting = false;
      return;
    }
    ports.log(
        LogOperation.newBuilder().setCollectInodes(collect),
        _ -> {
          collect.getItemsList().forEach(item -> openTable.absolve(item.getInode()));
          collecting = false;
          tick();
        });
  }

  // ---- dead objects

  /**
   * Continues the pass over all sets that have dead objects, so that a stuck one delays no other.
   */
  private void deleteDead() {
    while (deleting.size() < SETS_AT_ONCE) {
      List<DeadRecord> next = ports.catalogue(catalogue -> catalogue.dead(deadFrom, 1));
      if (next == null || next.isEmpty()) {
        deadFrom = 0;
        return;
      }
      long set = next.getFirst().getSet();
      deadFrom = set + 1;
      SetConfig config = board.config(set);
      if (config != null && config.open() && !deleting.contains(set)) {
        deleteDead(config);
      }
    }
  }

  private void deleteDead(SetConfig config) {
    long set = config.set();
    List<DeadRecord> ofSet = ports.catalogue(catalogue -> catalogue.deadOf(set, DEAD_AT_ONCE));
    if (ofSet == null) {
      return;
    }
    deleting.add(set);
    Token newest =
        ofSet.stream()
            .map(record -> Convert.token(record.getToken()))
            .reduce(Token.NONE, (a, b) -> a.isOlderThan(b) ? b : a);
    List<Long> inodes = ofSet.stream().map(DeadRecord::getInode).toList();
    Request request =
        Request.newBuilder()
            .setDeleteObjects(
                DeleteObjects.newBuilder()
                    .setSet(set)
                    .setEpoch(config.epoch())
                    .setToken(Convert.message(newest))
                    .addAllInodes(inodes))
            .build();
    ports.askAll(
        config.writers(),
        _ -> request,
        ports.times().memberCallNs(),
        replies -> onDeleted(config, inodes, ofSet, replies));
  }

  private void onDeleted(
      SetConfig config, List<Long> inodes, List<DeadRecord> dead, Map<Integer, Reply> replies) {
    boolean all = replies.values().stream().allMatch(Replies::isOk);
    if (!all || replies.isEmpty()) {
      replies.forEach((member, reply) -> {
        if (!Replies.isOk(reply)) {
          LOG.debug(
              "set {} member {} did not delete: {} {}",
              config.set(),
              member,
              Replies.code(reply),
              reply.getMessage());
        }
      });
      deleting.remove(config.set());
      return;
    }
    List<Integer> confirmed = config.writers().stream().map(Member::id).toList();
    boolean complete =
        dead.stream()
            .allMatch(record ->
                config.absent().stream().allMatch(id -> record.getConfirmedList().contains(id)));
    if (!complete) {
      confirm(config.set(), confirmed, inodes);
      return;
    }
    // Tombstones go before the record: without the record, nothing would ever delete them.
    Request forget =
        Request.newBuilder()
            .setForgetTombstones(
                ForgetTombstones.newBuilder().setSet(config.set()).addAllInodes(inodes))
            .build();
    ports.askAll(
        config.members(),
        _ -> forget,
        ports.times().memberCallNs(),
        forgotten -> {
          if (confirmed.stream()
              .anyMatch(id -> Replies.code(forgotten.get(id)) == ErrorCode.DISCONNECTED)) {
            deleting.remove(config.set());
          } else {
            confirm(config.set(), confirmed, inodes);
          }
        });
  }

  private void confirm(long set, List<Integer> members, List<Long> inodes) {
    ports.log(
        LogOperation.newBuilder()
            .setConfirmDead(
                ConfirmDead.newBuilder().setSet(set).addAllMembers(members).addAllInodes(inodes)),
        reply -> {
          deleting.remove(set);
          // The member for which these records now wait may have returned meanwhile.
          Optional.ofNullable(board.config(set)).ifPresent(this::onConfig);
          if (Replies.isOk(reply) && (deadFrom != 0 || inodes.size() == DEAD_AT_ONCE)) {
            deleteDead();
          }
        });
  }

  private void wake(long set) {
    boolean any = Boolean.TRUE.equals(ports.catalogue(catalogue -> catalogue.hasWaitingDead(set)));
    if (any) {
      ports.log(
          LogOperation.newBuilder()
              .setWakeDead(WakeDead.newBuilder().setSet(set).setRecordsMax(WAKE_AT_ONCE)),
          reply -> {
            if (Replies.code(reply) == ErrorCode.BUSY) {
              wakes.add(set);
            }
          });
    }
  }
}
