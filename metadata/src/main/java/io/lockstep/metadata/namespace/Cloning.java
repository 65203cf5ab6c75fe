package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.AdvanceClone;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.CloneRecord.Phase;
import io.lockstep.wire.message.CloneReply;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.KeptObjectRecord;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.Layouts;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Fills a new volume with the files of a snapshot, in steps of the log (P16). The new volume has no
 * session meanwhile. The volume of the snapshot may be in use, and is only read.
 *
 * <pre>
 * PREPARING   the master has the storage daemons make the replicas
 * COPYING     each inode gets a twin with its attributes and bytes; a table notes the pair
 * NAMING      each entry of a directory is repeated between the twins, so hard links stay
 * FORGETTING  the table is deleted -> DONE
 * </pre>
 *
 * <p>The first two phases need the daemons, and may end in FAILED. The caller then deletes the new
 * volume. Each try to copy a file has a new twin, so a late message of an earlier try changes
 * nothing that counts.
 *
 * <p>Confined to one operation of the log.
 */
public final class Cloning {
  /** Of large files, in one step. */
  private static final int COPIES_MAX = 16;

  private final KvTransaction state;
  private final CloneRecord.Builder clone;
  private final SnapshotView view;
  private final Inode formerRoot;
  private final Timestamp now;

  /** The copies that this step has begun. */
  private final List<FileCopy> copies = new ArrayList<>();

  private Map<Long, Long> twinSets = Map.of();
  private int rowsLeft;

  /**
   * @param root of the volume of the snapshot
   */
  Cloning(KvTransaction state, CloneRecord clone, SnapshotView view, long root, Timestamp now) {
    this.state = state;
    this.clone = clone.toBuilder();
    this.view = view;
    this.formerRoot = new Rows(view).inode(root);
    this.now = now;
  }

  /** Whether the clone has begun and not ended. */
  public static boolean isUnderWay(CloneRecord clone) {
    Phase phase = clone.getPhase();
    return phase != Phase.NONE && phase != Phase.DONE && phase != Phase.FAILED;
  }

  /**
   * Does one step for a volume with several replica sets.
   *
   * @param sets by the set of a file, that of its twin
   */
  public CloneReply step(AdvanceClone step, Map<Long, Long> sets) {
    twinSets = sets;
    return step(step);
  }

  /** Does one step. The caller stores the new record in the same transaction. */
  public CloneReply step(AdvanceClone step) {
    rowsLeft = Math.max(1, step.getRowsMax());
    switch (clone.getPhase()) {
      case PREPARING -> prepare(step);
      case COPYING -> copy(step);
      case NAMING -> name();
      case FORGETTING -> forget();
      default -> {
        // It has ended, and this step is late.
      }
    }
    SnapshotObjects.lossAmong(copies, view).ifPresent(this::fail);
    return CloneReply.newBuilder().setClone(clone).addAllCopies(copies).build();
  }

  // ---- the phases

  private void prepare(AdvanceClone step) {
    if (step.getFailure().isEmpty()) {
      become(Phase.COPYING);
      // No inode of a volume is older than its root.
      continueAt(KeyLayout.inode(formerRoot.id()));
    } else {
      fail(step.getFailure());
    }
  }

  private void copy(AdvanceClone step) {
    if (step.hasFailed() && counts(step.getFailed())) {
      Rows former = new Rows(view);
      String path = former.path(former.inode(step.getFailed().getFile())).toStringUtf8();
      fail(path + " cannot be copied: " + step.getFailure());
      return;
    }
    List<Inode> inodes = nextInodes();
    for (FileCopy copy : step.getWholeList()) {
      if (counts(copy)) {
        complete(new Rows(view).inode(copy.getFile()), copy.getTo());
      }
    }
    CopyBudget budget = new CopyBudget(COPIES_MAX, step.getBatches());
    for (Inode former : inodes) {
      if (lacksTwin(former)) {
        begin(former, budget);
      }
      // The cursor never passes a file without a whole copy, so the next step tries it again.
      if (copies.isEmpty()) {
        continueAt(KeyLayout.inode(former.id() + 1));
      }
      if (budget.isSpent() || rowsLeft <= 0) {
        return;
      }
    }
    if (inodes.isEmpty()) {
      clone.setRoot(twin(formerRoot.id()).getObject());
      become(Phase.NAMING);
    }
  }

  /** The cursor is the key of a position in a directory of the snapshot. */
  private void name() {
    byte[] cursor = cursor();
    long first = cursor.length == 0 ? 0 : Keys.number(cursor, Keys.FIRST_ID);
    List<Long> formers = withTwins(first);
    for (long directory : formers) {
      byte[] all = KeyLayout.positions(directory);
      List<Dentry> entries = new ArrayList<>();
      view.scan(
          directory == first ? cursor : all,
          Keys.endOf(all),
          (key, value) -> entries.add(Dentry.ofPosition(key, value)) && entries.size() < rowsLeft);
      for (Dentry entry : entries) {
        repeat(directory, entry);
        continueAt(Keys.after(KeyLayout.position(directory, entry.position())));
      }
      rowsLeft -= entries.size();
      if (rowsLeft == 0) {
        return;
      }
      continueAt(KeyLayout.positions(directory + 1));
    }
    if (formers.isEmpty()) {
      become(Phase.FORGETTING);
    }
  }

  private void forget() {
    long first = clone.getCursor().isEmpty() ? 0 : Keys.number(cursor(), Keys.SECOND_ID);
    List<Long> formers = withTwins(first);
    for (long former : formers) {
      state.delete(key(former));
      continueAt(key(former));
    }
    if (formers.isEmpty()) {
      become(Phase.DONE);
    }
  }

  // ---- twins

  /** The inodes from the cursor on, perhaps also those of other volumes. */
  private List<Inode> nextInodes() {
    List<Inode> inodes = new ArrayList<>();
    view.scan(
        cursor(),
        KeyLayout.inode(clone.getSnapshot()),
        (_, value) -> inodes.add(Inode.decode(value)) && inodes.size() < rowsLeft);
    return inodes;
  }

  private long setOfTwin(Inode former) {
    return twinSets.getOrDefault(former.set(), clone.getNewSet());
  }

  private boolean lacksTwin(Inode former) {
    if (former.volume() != formerRoot.volume() || !new Rows(view).isNamed(former)) {
      return false;
    }
    KeptObjectRecord twin = twin(former.id());
    return twin == null || !twin.getWhole();
  }

  /** Makes a twin, and gives up that of the try before. */
  private void begin(Inode former, CopyBudget budget) {
    KeptObjectRecord before = twin(former.id());
    if (before != null) {
      SnapshotObjects.release(state, before, now);
    }
    long twin = SnapshotObjects.make(state, former, clone.getNewVolume(), setOfTwin(former), now);
    long source = view.objectOf(former.attributes());
    if (!former.isRegular() || (former.size() == 0 && !former.hasLayout())) {
      complete(former, twin);
      return;
    }
    put(former.id(), twin, false);
    FileCopy.Builder copy =
        FileCopy.newBuilder()
            .setFile(former.id())
            .setFrom(source)
            .setTo(twin)
            .setSet(former.set())
            .setSize(former.size());
    if (former.hasLayout()) {
      copy.setLabel(Layouts.label(twin, setOfTwin(former), 0, former.layout()));
    }
    copies.add(copy.build());
    budget.take(copy.build(), xattrBytes(former));
  }

  private long xattrBytes(Inode former) {
    long[] bytes = {0};
    view.scan(
        KeyLayout.xattrs(former.id()),
        (key, value) -> {
          bytes[0] += key.length + value.length;
          return true;
        });
    return bytes[0];
  }

  /**
   * Whether the result of a try counts. A file is written only after the log has moved its bytes of
   * the snapshot to another object. So if the source is still the same, nobody has written it.
   */
  private boolean counts(FileCopy copy) {
    KeptObjectRecord begun = twin(copy.getFile());
    if (begun == null || begun.getWhole()) {
      return false;
    }
    long source = view.objectOf(new Rows(view).inode(copy.getFile()).attributes());
    // The copy may have been given up, or its source written or deleted while it was copied.
    return begun.getObject() == copy.getTo() && source == copy.getFrom();
  }

  /** Gives a twin everything but its names. The xattrs of one inode are limited. */
  private void complete(Inode former, long id) {
    Change change = new Change(state, now);
    Inode twin = change.inode(id);
    twin.becomeLike(former);
    twin.change().setVolume(clone.getNewVolume());
    if (former.isRegular()) {
      twin.change().setSet(setOfTwin(former));
      state.put(KeyLayout.setIndex(setOfTwin(former), id), KeyLayout.NOTHING);
    }
    change.save();
    view.scan(
        KeyLayout.xattrs(former.id()),
        (key, value) -> {
          state.put(KeyLayout.xattr(id, KeyLayout.nameIn(key)), value);
          rowsLeft--;
          return true;
        });
    put(former.id(), id, true);
  }

  /** The twins have their counts of links and entries already. */
  private void repeat(long directory, Dentry former) {
    long file = twin(former.inode()).getObject();
    new Dentry(former.name(), file, former.type(), former.position())
        .put(state, twin(directory).getObject());
  }

  // ---- the table

  private KeptObjectRecord twin(long former) {
    return SnapshotRowVersions.decodeObject(state.get(key(former)));
  }

  /**
   * The inodes of the snapshot that have a twin, from {@code first} on, as many as a step takes.
   */
  private List<Long> withTwins(long first) {
    List<Long> formers = new ArrayList<>();
    state.scan(
        key(first),
        Keys.endOf(KeyLayout.twins(clone.getNewVolume())),
        (key, _) -> formers.add(Keys.number(key, Keys.SECOND_ID)) && formers.size() < rowsLeft);
    return formers;
  }

  private void put(long former, long twin, boolean whole) {
    KeptObjectRecord row = KeptObjectRecord.newBuilder().setObject(twin).setWhole(whole).build();
    state.put(key(former), row.toByteArray());
  }

  private byte[] key(long former) {
    return KeyLayout.twin(clone.getNewVolume(), former);
  }

  // ---- the record

  private byte[] cursor() {
    return clone.getCursor().toByteArray();
  }

  private void continueAt(byte[] key) {
    clone.setCursor(ByteString.copyFrom(key));
  }

  private void fail(String why) {
    copies.clear();
    clone.setFailure(why);
    become(Phase.FAILED);
  }

  private void become(Phase next) {
    clone.setPhase(next).clearCursor();
  }
}
