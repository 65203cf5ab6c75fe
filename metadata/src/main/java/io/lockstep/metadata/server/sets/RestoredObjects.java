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
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdoptObjects;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.ListSetInodes;
import io.lockstep.wire.message.ListSetInodesReply;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.ObjectState;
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
 * Compares the objects of a restored replica set with the names, and logs what differs. Only
 * segments that were cut off, or have no object, are deleted. Confined to the master agent.
 */
final class RestoredObjects {
  private static final Logger LOG = LoggerFactory.getLogger(RestoredObjects.class);
  private static final int OBJECTS_PER_PAGE = 512;
  private static final int MISSING_LOGGED_MAX = 10_000;

  /** Behind all inodes. */
  private static final long END = Long.MAX_VALUE;

  /** The comparison of these members. Immutable. */
  private record Pass(long set, long restoredEpoch, List<Integer> members) {}

  /** Up to which inode each pass has logged its findings. A set stays closed between two tries. */
  private final Map<Pass, Long> compared = new HashMap<>();

  private final MasterContext ports;
  private final Namespace namespace;
  private final Lockd lockd;
  private final ReplicaSets.SettleAll settler;

  RestoredObjects(
      MasterContext ports, Namespace namespace, Lockd lockd, ReplicaSets.SettleAll settler) {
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
                      .setCountsBlocks(true)
                      .setEntriesMax(OBJECTS_PER_PAGE))
              .build();
      ports.askAll(members, member -> list, ports.times().memberCallNs(), this::onPages);
    }

    private Pass pass() {
      return new Pass(
          config.set(), record.getRestoredEpoch(), members.stream().map(Member::id).toList());
    }

    private void onCompared(long last) {
      compared.merge(pass(), last, Math::max);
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
      AdoptObjects.Builder found = compare(objects.headMap(last, true), inodes.getRowsList(), last);
      found.getItemsBuilderList().forEach(blocks::addTo);
      adopt(found.addAllDoubted(doubted).build(), blocks, last);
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

    private void adopt(AdoptObjects adopt, FoundBlocks blocks, long last) {
      if (adopt.getItemsCount() == 0 && adopt.getDoubtedCount() == 0) {
        correct(adopt, blocks, last);
        return;
      }
      ports.log(
          LogOperation.newBuilder().setAdoptObjects(adopt),
          logged -> {
            recallNames(adopt);
            goOn(logged, () -> correct(adopt, blocks, last));
          });
    }

    private void correct(AdoptObjects adopted, FoundBlocks blocks, long last) {
      RefreshInodes report = ports.read(state -> blocks.corrections(state, namespace, adopted));
      if (report == null || report.getUpdatesCount() + report.getClosedCount() == 0) {
        onCompared(last);
        return;
      }
      ports.log(
          LogOperation.newBuilder().setMutation(Request.newBuilder().setRefreshInodes(report)),
          logged -> {
            AdoptObjects.Builder counted = AdoptObjects.newBuilder();
            report
                .getUpdatesList()
                .forEach(each -> counted.addItemsBuilder().setInode(each.getInode()));
            recallNames(counted.build());
            goOn(logged, () -> onCompared(last));
          });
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
        lockd.recallNames(0, directories, ports.times().operationNs(), code -> {});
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
        Map<Long, ObjectState> objects, List<ListSetInodesReply.Row> rows, long last) {
      AdoptObjects.Builder adopt = AdoptObjects.newBuilder().setSet(config.set());

      for (ListSetInodesReply.Row row : rows) {
        long inode = row.getAttributes().getInode();
        if (inode > last) {
          break;
        }
        ObjectState object = objects.remove(inode);
        if (object == null && isUnwrittenSegment(row.getAttributes())) {
          continue;
        }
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
            && !isOfOtherSet(object)
            && (object.getExists()
                || object.hasLabel()
                || size(object) > 0
                || object.getTombstone())) {
          RareBranch.RESTORE_FINDS_NAMELESS_FILE.reach();
          nameless += object.getTombstone() || object.getLabel().getOffset() > 0 ? 0 : 1;
          adopt.addItems(item(object));
        }
      }
      return adopt;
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

    /**
     * A set that was given up can get new segments before it is compared. Their writers wait for
     * the set to open, and would write to objects that belong to no file if these were dropped.
     */
    private static boolean isUnwrittenSegment(Attributes known) {
      return known.getSegment() && known.getSize() == 0;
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
