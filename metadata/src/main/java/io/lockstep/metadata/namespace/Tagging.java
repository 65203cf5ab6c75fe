package io.lockstep.metadata.namespace;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.AccountRecord;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.posix.AccountIds.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;

/**
 * Gives the inodes below a directory with a limit the tag of its account, and guards its border
 * (P50). A tag is <em>valid</em> while that account exists. Tags are never used again, so removing
 * a limit changes no inode.
 *
 * <p>A walk spreads a new tag from the top down, in steps. Each directory with a valid tag either
 * has only entries with valid tags, or is in the walk's queue. When no walk runs, each inode with
 * one name has the tag of its path. A file with names on both sides of a border counts inside.
 *
 * <p>The tags in a snapshot mean nothing, so a walk keeps no rows for snapshots, and a revert ends
 * with new tags.
 *
 * <p>Confined to one {@link Change}.
 */
final class Tagging {
  static final String BORDER = "this would cross the border of a directory with a quota";

  /** Setting a limit and ending a revert each read all of them in one operation. */
  static final int DIRECTORIES_MAX = 4096;

  private final LongFunction<Inode> inodes;
  private final Rows rows;
  private final KvTransaction state;
  private final long volume;
  private final Ledger ledger;

  /**
   * @param inodes gives those of the change, which saves them
   */
  Tagging(KvTransaction state, long volume, Ledger ledger, LongFunction<Inode> inodes) {
    this.inodes = inodes;
    this.rows = new Rows(state);
    this.state = state;
    this.volume = volume;
    this.ledger = ledger;
  }

  private boolean isUnused() {
    return ledger.record().getDirectories() == 0;
  }

  /** The directory that has the limit of this tag; 0 = the tag is not valid. */
  private long topOf(long tag) {
    return tag == 0 || isUnused()
        ? 0
        : ledger.accounts().record(Kind.DIRECTORY.account(tag)).getDirectory();
  }

  boolean hasLimit(Inode directory) {
    return topOf(directory.tag()) == directory.id();
  }

  /** The directory whose limit holds for the entries of this one; 0 = none. */
  long topAt(Inode directory) {
    return topOf(tagAt(directory));
  }

  /** The valid tag for the entries of this directory, even if no walk has reached it; 0 = none. */
  long tagAt(Inode directory) {
    Inode here = directory;
    while (topOf(here.tag()) == 0) {
      long above = ledger.record().getWalking() ? rows.parent(here.id()) : here.id();
      if (above == here.id()) {
        return 0;
      }
      here = inodes.apply(above);
    }
    return here.tag();
  }

  /** The accounts of all directories with limits. */
  List<AccountRow> directories() {
    return ledger.accounts().rows(Kind.DIRECTORY.account(0), DIRECTORIES_MAX);
  }

  // ---- the border

  boolean allowsMove(Inode from, Inode to) {
    return isUnused() || from.id() == to.id() || tagAt(from) == tagAt(to);
  }

  /** A temporary file that counts in no directory may enter any. */
  boolean allowsLink(Inode file, Inode directory) {
    if (isUnused()) {
      return true;
    }
    if (topOf(file.tag()) != 0) {
      return file.tag() == tagAt(directory);
    }
    Rows.Link name = rows.firstLink(file.id());
    return name == null || allowsMove(inodes.apply(name.directory()), directory);
  }

  // ---- changes of names

  /** The walk may have passed this place already. */
  void onEntered(Inode directory, Inode child) {
    if (!isUnused()) {
      maybeTag(child, tagAt(directory));
    }
  }

  /** A file that is left with one name counts where that name is. */
  void onNameLost(Inode inode) {
    if (!isUnused() && !inode.isDirectory() && inode.nlink() == 1) {
      Inode parent = inodes.apply(rows.parent(inode.id()));
      inode.change().setTag(tagAt(parent));
    }
  }

  /** A limit ends with its directory. */
  void onDead(Inode inode) {
    if (inode.isDirectory() && hasLimit(inode)) {
      ledger.setLimits(Kind.DIRECTORY.account(inode.tag()), AccountRecord.getDefaultInstance());
    }
  }

  // ---- limits

  /** Gives a directory without a limit its account, and begins the walk. */
  void begin(Inode directory, long maxFiles, long maxBytes) {
    long tag = nextTag();
    ledger.setLimits(
        Kind.DIRECTORY.account(tag),
        AccountRecord.newBuilder()
            .setDirectory(directory.id())
            .setMaxFiles(maxFiles)
            .setMaxBytes(maxBytes)
            .build());
    ledger.put(ledger.record().toBuilder().setTagsVersion(tag));
    tag(directory, tag);
  }

  /**
   * A revert may have put this directory inside another limit, which holds once its own is gone.
   */
  void onLimitsChanged(Inode directory) {
    onEntered(inodes.apply(rows.parent(directory.id())), directory);
  }

  /** A revert has brought back old or half-spread tags, so all of them lose their meaning. */
  void beginAnew() {
    for (AccountRow row : isUnused() ? List.<AccountRow>of() : directories()) {
      ledger.setLimits(row.getAccount(), AccountRecord.getDefaultInstance());
      Inode directory = inodes.apply(row.getDirectory());
      if (directory != null && !directory.isDead()) {
        begin(directory, row.getMaxFiles(), row.getMaxBytes());
      }
    }
  }

  private long nextTag() {
    byte[] key = Keys.of(KeyLayout.LAST_TAG);
    long tag = Keys.numberOr0(state.get(key)) + 1;
    state.put(key, Keys.numbers(tag));
    return tag;
  }

  // ---- the walk

  private void maybeTag(Inode inode, long tag) {
    if (tag != 0 && inode.tag() != tag && topOf(inode.tag()) == 0) {
      tag(inode, tag);
    }
  }

  private void tag(Inode inode, long tag) {
    inode.change().setTag(tag);
    if (inode.isDirectory() && inode.entries() > 0) {
      state.put(KeyLayout.untagged(volume, inode.id()), Keys.numbers(0));
      if (!ledger.record().getWalking()) {
        ledger.put(ledger.record().toBuilder().setWalking(true));
      }
    }
  }

  /** One step: tags the entries of some directories of the queue. */
  void walk(int rowsMax) {
    List<Long> queue = new ArrayList<>();
    state.scan(
        KeyLayout.allUntagged(volume),
        (key, _) -> queue.add(Keys.number(key, Keys.SECOND_ID)) && queue.size() < rowsMax);
    int rowsLeft = rowsMax;
    for (long directory : queue) {
      if (rowsLeft > 0) {
        rowsLeft -= Math.max(1, walkIn(directory, rowsLeft));
      }
    }
    if (queue.isEmpty()) {
      ledger.put(ledger.record().toBuilder().setWalking(false).setTagsVersion(nextTag()));
    }
  }

  /** Returns how many entries it has read. */
  private int walkIn(long id, int rowsMax) {
    byte[] queued = KeyLayout.untagged(volume, id);
    Inode directory = inodes.apply(id);
    List<Dentry> entries = new ArrayList<>();
    if (directory != null && topOf(directory.tag()) != 0) {
      state.scan(
          KeyLayout.position(id, Keys.number(state.get(queued), 0)),
          Keys.endOf(KeyLayout.positions(id)),
          (key, value) -> entries.add(Dentry.ofPosition(key, value)) && entries.size() < rowsMax);
      entries.forEach(entry -> maybeTag(inodes.apply(entry.inode()), directory.tag()));
    }
    if (entries.size() == rowsMax) {
      state.put(queued, Keys.numbers(entries.get(rowsMax - 1).position() + 1));
    } else {
      state.delete(queued);
    }
    return entries.size();
  }
}
