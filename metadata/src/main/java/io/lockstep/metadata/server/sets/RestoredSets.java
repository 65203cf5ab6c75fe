package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.SetOperations;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdoptObjects;
import io.lockstep.wire.message.AdoptSet;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangeSet;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.ListSetInodes;
import io.lockstep.wire.message.ListSetInodesReply;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the replica sets of a master that was restored from a backup. The members know more than
 * the backup, so before a set opens, the master takes over from them:
 *
 * <pre>
 * closed at epoch 0 -> ask the members for the newest configuration: it says who was in step
 *   -> closed at an epoch above all others -> compare all objects with the names
 *   -> hold back what is dirty, as after a restart of all members -> open
 * </pre>
 *
 * <p>Sets may have been added or moved since the backup. Heartbeats show where they are (P22).
 *
 * <p>Each step can be repeated. A set that was not restored takes only the last one. Only segments
 * that were cut off, or have no object, are deleted.
 *
 * <p>Confined to the master agent.
 */
public final class RestoredSets implements ReplicaSets.SettleAll {
  private static final Logger LOG = LoggerFactory.getLogger(RestoredSets.class);
  private static final int OBJECTS_PER_PAGE = 512;
  private static final int MISSING_LOGGED_MAX = 10_000;

  private static final long PRUNE_NS = TimeUnit.MINUTES.toNanos(10);

  /** Behind all inodes. */
  private static final long END = Long.MAX_VALUE;

  /** The comparison of these members. Immutable. */
  private record Pass(long set, List<Integer> members) {}

  private record Found(long set, UUID daemon) {}

  private record Report(long epoch, long heardNs) {}

  /** Up to which inode each pass has logged its findings. A set stays closed between two tries. */
  private final Map<Pass, Long> compared = new HashMap<>();

  private final MasterContext ports;
  private final Namespace namespace;
  private final ReplicaSets.SettleAll settler;
  private final long gatherNs;

  /** The replicas that heartbeats have shown, and that are being looked into. */
  private final Set<Found> examining = new HashSet<>();

  /**
   * By set and daemon. Replicas that were replaced may agree on an older epoch among themselves.
   */
  private final Map<Long, Map<UUID, Report>> reports = new HashMap<>();

  /**
   * @param settler has the dirty files of any closed set settled
   * @param gatherNs how long the members that the backup names have to answer
   */
  public RestoredSets(
      MasterContext ports, Namespace namespace, ReplicaSets.SettleAll settler, long gatherNs) {
    this.gatherNs = gatherNs;
    this.ports = ports;
    this.namespace = namespace;
    this.settler = settler;
    ports.after(PRUNE_NS, this::prune);
  }

  /** A report stays for as long as its set waits, however long its daemon is silent (P22). */
  private void prune() {
    compared.keySet().removeIf(pass -> !isWaiting(pass.set()));
    reports.forEach(
        (set, ofSet) ->
            ofSet
                .values()
                .removeIf(
                    report -> ports.nowNs() - report.heardNs() >= PRUNE_NS && !isWaiting(set)));
    reports.values().removeIf(Map::isEmpty);
    ports.after(PRUNE_NS, this::prune);
  }

  private boolean isWaiting(long set) {
    SetRecord record = ports.catalogue(catalogue -> catalogue.set(set));
    return record != null && record.getConfig().getReopenedEpoch() < record.getRestoredEpoch();
  }

  @Override
  public void settle(SetConfig config, List<Member> members, Consumer<Boolean> then) {
    SetRecord record = ports.catalogue(catalogue -> catalogue.set(config.set()));
    if (record == null || config.reopenedEpoch() >= record.getRestoredEpoch()) {
      settler.settle(config, members, then);
    } else if (config.epoch() < record.getRestoredEpoch()) {
      findNewest(record, config, config, Set.of(), then);
    } else {
      new Comparison(record, config, members, then).next();
    }
  }

  /** A daemon reports a replica of a set that is unknown, or at epoch 0. */
  public void onFound(UUID daemon, ReplicaRow replica) {
    Found found = new Found(replica.getSet(), daemon);
    reports
        .computeIfAbsent(replica.getSet(), set -> new HashMap<>())
        .merge(
            daemon,
            new Report(replica.getEpoch(), ports.nowNs()),
            (old, now) -> new Report(Math.max(old.epoch(), now.epoch()), now.heardNs()));
    if (replica.getEpoch() >= SetOperations.PUBLISHED_EPOCH && examining.add(found)) {
      maybeAdopt(daemon, replica);
      ports.after(gatherNs, () -> maybeFollow(found));
    }
  }

  private void maybeAdopt(UUID daemon, ReplicaRow replica) {
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(replica.getVolume()));
    if (volume != null
        && volume.getState() == VolumeRecord.State.LIVE
        && !volume.getSetsList().contains(replica.getSet())
        && ports.level() >= FeatureLevel.SECOND) {
      RareBranch.RESTORE_ADOPTS_SET.reach();
      LOG.info("volume {}: set {} is newer than the backup", volume.getName(), replica.getSet());
      AdoptSet.Builder adopt =
          AdoptSet.newBuilder()
              .setVolume(volume.getVolume())
              .setSet(replica.getSet())
              .setDaemon(Convert.message(daemon))
              .setEpoch(replica.getEpoch());
      ports.log(LogOperation.newBuilder().setAdoptSet(adopt), reply -> {});
    }
  }

  /**
   * If the members that the log names have not led to the set, the search begins at this replica.
   */
  private void maybeFollow(Found found) {
    SetRecord record = ports.catalogue(catalogue -> catalogue.set(found.set()));
    if (record == null || record.getConfig().getEpoch() != 0) {
      examining.remove(found);
      return;
    }
    SetConfig seed =
        new SetConfig(
            found.set(), 0, 1, false, List.of(new Member(1, found.daemon(), MemberMode.RW, 0)));
    findNewest(record, Catalogue.config(record), seed, Set.of(), opens -> examining.remove(found));
  }

  // ---- who was in step

  /**
   * Asks all members of {@code newest} for their configuration, and those of a newer one again.
   *
   * @param known the daemons that have answered
   */
  private void findNewest(
      SetRecord record,
      SetConfig restored,
      SetConfig newest,
      Set<UUID> known,
      Consumer<Boolean> then) {
    // Every epoch is newer than 0, so each member refuses and adds its own configuration.
    Request ask =
        Request.newBuilder()
            .setListMarks(ListMarks.newBuilder().setSet(restored.set()).setEntriesMax(1))
            .build();
    ports.askAll(
        newest.members(),
        member -> ask,
        ports.times().memberCallNs(),
        replies -> {
          Set<UUID> answered = new HashSet<>(known);
          SetConfig found = newest;
          for (Member member : newest.members()) {
            SetConfig own = configIn(replies.get(member.id()));
            if (own != null) {
              answered.add(member.daemon());
              found = own.epoch() > found.epoch() ? own : found;
            }
          }
          if (!daemons(newest.members()).containsAll(daemons(found.members()))) {
            RareBranch.RESTORE_FOLLOWS_MOVED_SET.reach();
            findNewest(record, restored, found, answered, then);
          } else {
            takeOver(record, restored, found, answered, then);
          }
        });
  }

  private static SetConfig configIn(Reply reply) {
    try {
      return Replies.code(reply) == ErrorCode.STALE_EPOCH && reply.hasConfig()
          ? Convert.config(reply.getConfig())
          : null;
    } catch (Outcome e) {
      LOG.warn("a member has a configuration that cannot be read: {}", e.getMessage());
      return null;
    }
  }

  private static Set<UUID> daemons(Collection<Member> members) {
    return members.stream().map(Member::daemon).collect(Collectors.toSet());
  }

  /** The names of the daemons with a newer replica, but for silent ones that were given up. */
  List<String> daemonsAbove(long set, long epoch) {
    List<String> names = new ArrayList<>();
    reports
        .getOrDefault(set, Map.of())
        .forEach(
            (id, report) -> {
              DaemonRecord daemon = ports.catalogue(catalogue -> catalogue.daemon(id));
              boolean silent = ports.nowNs() - report.heardNs() > gatherNs;
              boolean givenUp = daemon == null || (silent && daemon.getRetirement().getGone());
              if (report.epoch() > epoch && !givenUp) {
                names.add(daemon.getName());
              }
            });
    return names;
  }

  private void takeOver(
      SetRecord record,
      SetConfig restored,
      SetConfig newest,
      Set<UUID> answered,
      Consumer<Boolean> then) {
    List<String> newer = daemonsAbove(restored.set(), newest.epoch());
    if (!newer.isEmpty()) {
      LOG.info("restored set {} waits for the newer replicas on {}", restored.set(), newer);
      then.accept(false);
      return;
    }
    List<Member> readers = newest.readers();
    long heard = readers.stream().filter(member -> answered.contains(member.daemon())).count();
    // With fewer, there may be a newer configuration under which clients have written.
    int needed = Math.max(1, Math.min(newest.minReplicas(), readers.size()));
    if (newest.epoch() == 0 || heard < needed) {
      RareBranch.RESTORE_WAITS_FOR_MEMBERS.reach();
      LOG.info("restored set {} waits: {} of {} members answer", restored.set(), heard, needed);
      then.accept(false);
      return;
    }
    SetConfig next =
        new SetConfig(
            newest.set(),
            record.getRestoredEpoch(),
            newest.minReplicas(),
            false,
            newest.reopenedEpoch(),
            newest.members().stream().map(member -> member.with(member.mode(), 0)).toList());
    ports.log(
        LogOperation.newBuilder()
            .setChangeSet(
                ChangeSet.newBuilder()
                    .setExpectedEpoch(restored.epoch())
                    .setConfig(Convert.message(next, Map.of()))
                    .setReason("restored; the members were at epoch " + newest.epoch())),
        reply -> then.accept(false));
  }

  // ---- what they hold

  /**
   * Which of two members' records of an object counts. A member that was away keeps a deleted
   * object for a while (P15). Any settled record knows the size, and dirty copies will be settled.
   */
  static ObjectState witness(ObjectState first, ObjectState second) {
    if (first.getTombstone() != second.getTombstone()) {
      ObjectState dead = first.getTombstone() ? first : second;
      ObjectState live = first.getTombstone() ? second : first;
      return Convert.token(dead.getNewestToken()).isOlderThan(Convert.token(live.getNewestToken()))
          ? live
          : dead;
    }
    if (first.getSettledSize() > 0) {
      return first;
    }
    if (second.getSettledSize() > 0 && second.getSettledSize() != Comparison.size(first)) {
      return second;
    }
    return second.getExists() && !first.getExists() ? second : first;
  }

  /**
   * Compares the objects of the members in step with the inodes of the set, page by page. Confined
   * to the master agent.
   */
  private final class Comparison {
    private final SetRecord record;
    private final SetConfig config;
    private final List<Member> members;
    private final Consumer<Boolean> then;

    /** Up to this inode, the objects are compared. */
    private long cursor;

    private long changed;
    private long nameless;
    private long missing;

    Comparison(SetRecord record, SetConfig config, List<Member> members, Consumer<Boolean> then) {
      this.record = record;
      this.config = config;
      this.members = members;
      this.then = then;
    }

    void next() {
      cursor = compared.getOrDefault(pass(), 0L);
      if (cursor == END || members.isEmpty()) {
        LOG.info(
            "restored set {}: {} files have changed since the backup, {} that it does not know are"
                + " in lost+found, {} have lost their bytes",
            config.set(),
            changed,
            nameless,
            missing);
        settler.settle(config, members, then);
        return;
      }

      Request list =
          Request.newBuilder()
              .setListObjects(
                  ListObjects.newBuilder()
                      .setSet(config.set())
                      .setCursor(cursor)
                      .setEntriesMax(OBJECTS_PER_PAGE))
              .build();
      ports.askAll(members, member -> list, ports.times().memberCallNs(), this::onPages);
    }

    private Pass pass() {
      return new Pass(config.set(), members.stream().map(Member::id).toList());
    }

    private void onCompared(long last) {
      compared.merge(pass(), last, Math::max);
      next();
    }

    private void onPages(Map<Integer, Reply> replies) {
      ListSetInodesReply inodes = inodes(cursor);
      TreeMap<Long, ObjectState> objects = new TreeMap<>();
      long last = last(inodes);
      for (Member member : members) {
        Reply reply = replies.get(member.id());
        if (!Replies.isOk(reply)) {
          LOG.info(
              "restored set {}: member {} lists no objects: {} {}",
              config.set(),
              member.id(),
              Replies.code(reply),
              reply.getMessage());
          then.accept(false);
          return;
        }
        last = Math.min(last, last(reply.getListMarks()));
        for (ObjectState object : reply.getListMarks().getObjectsList()) {
          objects.merge(object.getInode(), object, RestoredSets::witness);
        }
      }
      log(compare(objects.headMap(last, true), inodes.getRowsList(), last), last);
    }

    private void log(AdoptObjects adopt, long last) {
      if (adopt.getItemsCount() == 0) {
        onCompared(last);
        return;
      }
      ports.log(
          LogOperation.newBuilder().setAdoptObjects(adopt),
          logged -> {
            if (Replies.isOk(logged)) {
              onCompared(last);
            } else if (Replies.code(logged) == ErrorCode.BUSY) {
              next();
            } else {
              then.accept(false);
            }
          });
    }

    private static long last(ListMarksReply page) {
      int count = page.getObjectsCount();
      return page.getEnd() || count == 0 ? END : page.getObjects(count - 1).getInode();
    }

    private static long last(ListSetInodesReply page) {
      int count = page.getRowsCount();
      return page.getEnd() || count == 0 ? END : page.getRows(count - 1).getAttributes().getInode();
    }

    /** Compares a page of objects with a page of inodes, up to {@code last}. */
    private AdoptObjects compare(
        Map<Long, ObjectState> objects, List<ListSetInodesReply.Row> rows, long last) {
      AdoptObjects.Builder adopt = AdoptObjects.newBuilder().setSet(config.set());

      for (ListSetInodesReply.Row row : rows) {
        long inode = row.getAttributes().getInode();
        if (inode > last) {
          break;
        }
        ObjectState object = objects.remove(inode);
        if (object == null || object.getTombstone()) {
          onMissing(row, adopt);
        } else if (hasChanged(row.getAttributes(), object)) {
          RareBranch.RESTORE_FINDS_CHANGED_FILE.reach();
          changed++;
          adopt.addItems(
              item(object)
                  .setMtime(
                      object.hasMtime() ? object.getMtime() : row.getAttributes().getMtime()));
        } else if (hasOtherLayout(object)) {
          adopt.addItems(item(object).setMtime(row.getAttributes().getMtime()));
        }
      }
      for (ObjectState object : objects.values()) {
        boolean dead =
            Boolean.TRUE.equals(
                ports.catalogue(catalogue -> catalogue.isDead(config.set(), object.getInode())));
        if (!dead
            && (object.getExists()
                || object.hasLabel()
                || size(object) > 0
                || object.getTombstone())) {
          RareBranch.RESTORE_FINDS_NAMELESS_FILE.reach();
          nameless += object.getTombstone() || object.getLabel().getOffset() > 0 ? 0 : 1;
          adopt.addItems(item(object));
        }
      }
      return adopt.build();
    }

    private ListSetInodesReply inodes(long after) {
      Request list =
          Request.newBuilder()
              .setListSetInodes(
                  ListSetInodes.newBuilder()
                      .setSet(config.set())
                      .setCursor(after)
                      .setEntriesMax(OBJECTS_PER_PAGE))
              .build();
      Reply reply = ports.read(state -> namespace.query(state, list));
      return reply == null
          ? ListSetInodesReply.newBuilder().setEnd(true).build()
          : reply.getListSetInodes();
    }

    /** Times that were set by an application before the backup stay. */
    private boolean hasChanged(Attributes known, ObjectState object) {
      boolean resized = known.getSize() != size(object);
      if (!object.getExists()) {
        return resized && object.hasSettledSize();
      }
      long modifiedNs = Convert.nanos(object.getMtime());
      return resized
          || (modifiedNs > record.getRestoredNs() && modifiedNs > Convert.nanos(known.getMtime()));
    }

    /** Whether this is the head of a large file whose label differs from the backup. */
    private boolean hasOtherLayout(ObjectState object) {
      if (object.getLabel().getFile() != object.getInode()) {
        return false;
      }
      Attributes known = ports.read(state -> namespace.attributes(state, object.getInode()));
      FileLayout told = object.getLabel().getLayout();
      return known != null
          && (told.getChanges() > known.getLayout().getChanges()
              || told.getFloor() != known.getLayout().getFloor()
              || told.hasTail() != known.getLayout().hasTail()
              || !known.getLayout().getCutsList().containsAll(told.getCutsList()));
    }

    private static long size(ObjectState object) {
      return object.hasSettledSize() ? object.getSettledSize() : object.getSize();
    }

    /** Makes the file empty. With its old size, it would read as so many zeros. */
    private void onMissing(ListSetInodesReply.Row row, AdoptObjects.Builder adopt) {
      Attributes known = row.getAttributes();
      long size = known.getSize();
      Attributes file =
          size > 0 ? null : ports.read(state -> namespace.attributes(state, known.getInode()));
      boolean hadObject = size > 0 || known.getSegment() || (file != null && file.hasLayout());
      if (!hadObject || row.getPath().isEmpty()) {
        return;
      }
      adopt.addItemsBuilder().setInode(known.getInode()).setSize(0).setMtime(known.getMtime());
      missing++;
      if (missing <= MISSING_LOGGED_MAX) {
        LOG.warn(
            "restored set {}: no member has the {} bytes of {}: it was deleted after the backup,"
                + " or truncated, and is empty now",
            config.set(),
            size,
            (known.getSegment() ? "a segment of " : "") + row.getPath().toStringUtf8());
      }
    }

    private static AdoptObjects.Item.Builder item(ObjectState object) {
      AdoptObjects.Item.Builder item = AdoptObjects.Item.newBuilder();
      if (object.hasLabel()) {
        item.setLabel(object.getLabel());
      }
      return item.setInode(object.getInode())
          .setSize(size(object))
          .setMtime(object.getMtime())
          .setToken(object.getNewestToken())
          .setTombstone(object.getTombstone());
    }
  }
}
