package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.SnapshotSurvival;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdoptObjects;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CollectInodes;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.ListSetInodes;
import io.lockstep.wire.message.ListSetInodesReply;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the objects of a restored replica set with the names, and logs what differs. No object
 * with bytes is deleted, but for segments that were cut off.
 *
 * <p>Only the label of a file's head tells whether a missing segment was cut off or is lost, and
 * the head may be in another set. So such segments get a second pass, when the sets of their heads
 * have had their first (P54).
 *
 * <p>Confined to the master agent.
 */
final class RestoredObjects {
  private static final Logger LOG = LoggerFactory.getLogger(RestoredObjects.class);
  private static final int OBJECTS_PER_PAGE = 512;

  /** Behind all inodes. */
  private static final long END = Long.MAX_VALUE;

  /** The comparison of these members. Immutable. */
  private record Pass(long set, long restoredEpoch, List<Integer> members) {}

  /** How far a comparison has come. Confined to the master agent. */
  private static final class Progress {
    /** Up to this inode, the findings of the present pass are logged. */
    long cursor;

    boolean secondPass;

    /** The second pass begins behind this inode. */
    long beforePostponed = END;

    /** The sets that have the heads of the postponed segments. */
    final Set<Long> headSets = new TreeSet<>();
  }

  /** A set stays closed between two tries. */
  private final Map<Pass, Progress> compared = new HashMap<>();

  private final MasterContext ports;
  private final Namespace namespace;
  private final Lockd lockd;
  private final NameRemoval lost;
  private final ReplicaSets.SettleAll settler;

  RestoredObjects(
      MasterContext ports,
      Namespace namespace,
      Lockd lockd,
      NameRemoval lost,
      ReplicaSets.SettleAll settler) {
    this.lost = lost;
    this.lockd = lockd;
    this.ports = ports;
    this.namespace = namespace;
    this.settler = settler;
  }

  /** Goes on where the last try with these members has ended, and then has the set settled. */
  void compare(SetRecord record, SetConfig config, List<Member> members, Consumer<Boolean> then) {
    new Comparison(record, config, members, then).next();
  }

  /** Forgets how far the sets have come that no longer wait. */
  void prune(LongPredicate waiting) {
    compared.keySet().removeIf(pass -> !waiting.test(pass.set()));
  }

  /** Whether the log has taken over all heads that this set has. */
  private boolean hasHadFirstPass(long set) {
    SetRecord record = ports.set(set);
    return !RestorePhase.of(record).isUnderWay()
        || compared.entrySet().stream()
            .filter(each -> each.getKey().set() == set)
            .filter(each -> each.getKey().restoredEpoch() == record.getRestoredEpoch())
            .anyMatch(each -> each.getValue().secondPass || each.getValue().cursor == END);
  }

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

    private final Progress progress;

    // Those of the page that is being compared. An earlier try may still run, and move on.
    private long cursor;
    private boolean secondPass;

    private long changed;
    private long nameless;
    private long missing;

    Comparison(SetRecord record, SetConfig config, List<Member> members, Consumer<Boolean> then) {
      this.record = record;
      this.config = config;
      this.members = members;
      this.then = then;
      this.progress = compared.computeIfAbsent(pass(), _ -> new Progress());
    }

    void next() {
      if (progress.cursor == END && !progress.secondPass && !tryBeginSecondPass()) {
        then.accept(false);
        return;
      }
      cursor = progress.cursor;
      secondPass = progress.secondPass;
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
                      .setCountsBlocks(true)
                      .setEntriesMax(OBJECTS_PER_PAGE))
              .build();
      ports.askAll(members, _ -> list, ports.times().memberCallNs(), this::onPages);
    }

    private Pass pass() {
      return new Pass(
          config.set(), record.getRestoredEpoch(), members.stream().map(Member::id).toList());
    }

    private boolean tryBeginSecondPass() {
      VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(record.getVolume()));
      progress.headSets.removeIf(
          set -> volume == null || GoneObjects.isGivenUp(volume, set) || hasHadFirstPass(set));
      if (!progress.headSets.isEmpty()) {
        LOG.info(
            "restored set {} lacks segments, and waits for the first pieces of their files in the sets {}",
            config.set(),
            progress.headSets);
        return false;
      }
      progress.secondPass = true;
      progress.cursor = progress.beforePostponed;
      return true;
    }

    private void onCompared(long last) {
      if (secondPass == progress.secondPass) {
        progress.cursor = Math.max(progress.cursor, last);
      }
      next();
    }

    private void onPages(Map<Integer, Reply> replies) {
      ListSetInodesReply inodes = inodes(cursor);
      TreeMap<Long, ObjectState> objects = new TreeMap<>();
      Set<Long> written = new TreeSet<>();
      Token logged = Convert.token(record.getBackupToken());
      FoundBlocks blocks = new FoundBlocks(ports.level());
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
          objects.merge(object.getInode(), object, RestoredObjects::witness);
          blocks.add(object);
          if (logged.isOlderThan(Convert.token(object.getNewestToken()))) {
            written.add(object.getInode());
          }
        }
      }
      List<Long> doubted = doubted(objects, written, inodes.getRowsList(), last);
      GoneObjects gone = new GoneObjects(namespace, secondPass);
      AdoptObjects.Builder found =
          compare(objects.headMap(last, true), inodes.getRowsList(), gone, last);
      found.getItemsBuilderList().forEach(blocks::addTo);
      log(found.addAllDoubted(doubted), gone, blocks, last);
    }

    /** The names go first: once a file is empty in the log, nothing shows that it had bytes. */
    private void log(AdoptObjects.Builder found, GoneObjects gone, FoundBlocks blocks, long last) {
      if (!gone.postponed.isEmpty()) {
        progress.beforePostponed =
            Math.min(progress.beforePostponed, gone.postponed.firstKey() - 1);
        progress.headSets.addAll(gone.postponed.values());
      }
      // Also for a snapshot that was made while the set was closed.
      gone.items.forEach(item -> found.addDoubted(item.getInode()));
      AdoptObjects adopt = found.build();
      Runnable correct = () -> correct(adopt, blocks, () -> delete(gone, () -> onCompared(last)));
      lost.remove(record, gone.losses, reply -> goOn(reply, () -> adopt(adopt, correct)));
    }

    /**
     * The objects up to {@code last} that may differ from what the backup's snapshots expect (P34).
     *
     * @param written those of which any member has a token that the backup does not know
     */
    private List<Long> doubted(
        Map<Long, ObjectState> objects,
        Set<Long> written,
        List<ListSetInodesReply.Row> rows,
        long last) {
      if (!record.hasBackupToken() || Boolean.FALSE.equals(ports.catalogue(this::hasSnapshots))) {
        return List.of();
      }
      return rows.stream()
          .map(ListSetInodesReply.Row::getAttributes)
          .filter(known -> known.getInode() <= last)
          .filter(known ->
              written.contains(known.getInode()) || !isWhole(known, objects.get(known.getInode())))
          .map(Attributes::getInode)
          .toList();
    }

    private boolean hasSnapshots(Catalogue catalogue) {
      return catalogue.snapshots(record.getVolume()).getSnapshotsList().stream()
          .anyMatch(snapshot -> !snapshot.getRestored());
    }

    private boolean isWhole(Attributes known, ObjectState object) {
      if (SnapshotSurvival.mayBeHalfCopied(record, known)) {
        return false;
      }
      return object == null
          ? known.getSize() == 0
          : !object.getTombstone() && !object.getHalfRepaired() && size(object) == known.getSize();
    }

    private void adopt(AdoptObjects adopt, Runnable next) {
      if (adopt.getItemsCount() == 0 && adopt.getDoubtedCount() == 0) {
        next.run();
        return;
      }
      ports.log(
          LogOperation.newBuilder().setAdoptObjects(adopt),
          logged -> {
            recallNames(adopt);
            goOn(logged, next);
          });
    }

    private void correct(AdoptObjects adopted, FoundBlocks blocks, Runnable next) {
      RefreshInodes report = ports.read(state -> blocks.corrections(state, namespace, adopted));
      if (report == null || report.getUpdatesCount() + report.getClosedCount() == 0) {
        next.run();
        return;
      }
      AdoptObjects.Builder counted = AdoptObjects.newBuilder();
      report.getUpdatesList().forEach(each -> counted.addItemsBuilder().setInode(each.getInode()));
      ports.log(
          LogOperation.newBuilder().setMutation(Request.newBuilder().setRefreshInodes(report)),
          logged -> {
            recallNames(counted.build());
            goOn(logged, next);
          });
    }

    private void delete(GoneObjects gone, Runnable next) {
      ports.read(state -> {
        gone.onAdopted(state);
        return gone;
      });
      lost.remove(record, gone.losses, reply -> goOn(reply, () -> collect(gone, next)));
    }

    private void collect(GoneObjects gone, Runnable next) {
      missing += gone.deleted.size();
      if (gone.deleted.isEmpty()) {
        next.run();
        return;
      }
      ports.log(
          LogOperation.newBuilder()
              .setCollectInodes(CollectInodes.newBuilder().addAllItems(gone.deleted)),
          logged -> goOn(logged, next));
    }

    private void goOn(Reply logged, Runnable step) {
      if (Replies.isOk(logged)) {
        step.run();
      } else if (Replies.code(logged) == ErrorCode.BUSY) {
        next();
      } else {
        then.accept(false);
      }
    }

    /** Running mounts may have cached the backup's sizes, or that there is no lost+found (P14). */
    private void recallNames(AdoptObjects adopted) {
      Set<Long> directories =
          ports.read(state -> {
            Set<Long> changed = new TreeSet<>();
            VolumeRecord volume = new Catalogue(state).volume(record.getVolume());
            if (volume != null) {
              changed.add(volume.getRoot());
            }
            for (AdoptObjects.Item item : adopted.getItemsList()) {
              changed.addAll(namespace.covering(state, item.getInode()));
              if (item.hasLabel()) {
                changed.addAll(namespace.covering(state, item.getLabel().getFile()));
              }
            }
            return changed;
          });
      if (directories != null) {
        lockd.recallNames(0, directories, ports.times().operationNs(), _ -> {});
      }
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
    private AdoptObjects.Builder compare(
        Map<Long, ObjectState> objects,
        List<ListSetInodesReply.Row> rows,
        GoneObjects gone,
        long last) {
      AdoptObjects.Builder adopt = AdoptObjects.newBuilder().setSet(config.set());

      for (ListSetInodesReply.Row row : rows) {
        long inode = row.getAttributes().getInode();
        if (inode > last) {
          break;
        }
        ObjectState object = objects.remove(inode);
        if (GoneObjects.isMissing(row.getAttributes(), object, record.hasFallbackEpoch())) {
          int judged = gone.items.size();
          ports.read(state -> {
            gone.add(state, row, object != null && object.getTombstone());
            return gone;
          });
          adopt.addAllItems(gone.items.subList(judged, gone.items.size()));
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
            && !isOfOtherSet(object)
            && (object.getExists()
                || object.hasLabel()
                || size(object) > 0
                || object.getTombstone())) {
          RareBranch.RESTORE_FINDS_NAMELESS_FILE.reach();
          nameless += object.getTombstone() || object.getLabel().getOffset() > 0 ? 0 : 1;
          adopt.addItems(
              isHeadless(object, objects, last) ? item(object).clearLabel() : item(object));
        }
      }
      return adopt;
    }

    /**
     * Whether this is a segment whose file has neither an inode nor a head. It becomes a file of
     * its own, since only the head could tell the size of the whole.
     */
    private boolean isHeadless(ObjectState object, Map<Long, ObjectState> nameless, long last) {
      PieceLabel label = object.getLabel();
      if (label.getOffset() == 0
          || ports.read(state -> namespace.attributes(state, label.getFile())) != null) {
        return false;
      }
      ObjectState head = nameless.get(label.getFile());
      return label.getFileSet() == config.set()
          ? label.getFile() <= last && (head == null || head.getTombstone())
          : ports.set(label.getFileSet()) != null && hasHadFirstPass(label.getFileSet());
    }

    /** Two forked logs have given out this number (P31). The other file must keep its size. */
    private boolean isOfOtherSet(ObjectState object) {
      Attributes known = ports.read(state -> namespace.attributes(state, object.getInode()));
      boolean taken = known != null && known.getSet() != config.set();
      if (taken) {
        LOG.warn(
            "restored set {}: object {} gets no name, because another file has its number",
            config.set(),
            object.getInode());
      }
      return taken;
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
      // A snapshot keeps the head of a deleted file without its layout.
      return known != null
          && known.getNlink() > 0
          && (told.getChanges() > known.getLayout().getChanges()
              || told.getFloor() != known.getLayout().getFloor()
              || told.hasTail() != known.getLayout().hasTail()
              || !known.getLayout().getCutsList().containsAll(told.getCutsList()));
    }

    private static long size(ObjectState object) {
      return object.hasSettledSize() ? object.getSettledSize() : object.getSize();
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
