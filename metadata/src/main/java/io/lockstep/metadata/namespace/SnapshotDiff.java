package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DiffSnapshots;
import io.lockstep.wire.message.DiffSnapshotsReply;
import io.lockstep.wire.message.DiffSnapshotsReply.Row;
import io.lockstep.wire.message.DirectoryPair;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.SnapshotRecord;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;

/**
 * Finds the paths that differ between two snapshots, in a time that grows with the changes.
 *
 * <p>A directory is <i>common</i> if it has the same path in both. Each change in a common
 * directory has left a kept row between the snapshots ({@link SnapshotRowVersions}). Other
 * directories are new, gone or moved. The caller descends into those, so that a cursor is only one
 * key. Confined to one query.
 */
public final class SnapshotDiff {
  /** In place of a snapshot: the present state. */
  public static final long PRESENT = Long.MAX_VALUE;

  private static final int PAGE_BYTES_MAX = 256 << 10;
  private static final ByteString SLASH = ByteString.copyFromUtf8("/");

  private final KvReader state;
  private final KvReader from;
  private final KvReader to;
  private final boolean toPresent;
  private final List<Long> between;
  private final Map<Long, Optional<ByteString>> commonPaths = new HashMap<>();
  private final DiffSnapshotsReply.Builder page = DiffSnapshotsReply.newBuilder();
  private int pageBytes;

  /**
   * @param snapshots of the volume, oldest first
   */
  public SnapshotDiff(KvReader state, List<SnapshotRecord> snapshots, long fromId, long toId) {
    this.state = state;
    this.from = new SnapshotView(state, snapshots, fromId);
    this.to = new SnapshotView(state, snapshots, toId);
    this.toPresent = toId == PRESENT;
    this.between =
        SnapshotRowVersions.ids(snapshots).stream()
            .filter(id -> id >= Math.min(fromId, toId) && id < Math.max(fromId, toId))
            .toList();
  }

  /** Whether an inode has changed. A write under a clock that is behind changes only the token. */
  public static boolean differ(Attributes one, Attributes other) {
    return !one.toBuilder()
        .clearAtime()
        .clearAllocated()
        .clearTag()
        .build()
        .equals(other.toBuilder().clearAtime().clearAllocated().clearTag().build());
  }

  /** Judges up to {@code keysMax} candidates. */
  public DiffSnapshotsReply page(DiffSnapshots asked, int keysMax) {
    List<byte[]> keys =
        asked.hasBelow()
            ? names(asked.getBelow(), asked.getCursor(), keysMax)
            : SnapshotView.keptKeys(state, between, asked.getCursor().toByteArray(), keysMax);
    int done = 0;
    for (; done < keys.size() && pageBytes < PAGE_BYTES_MAX; done++) {
      if (asked.hasBelow()) {
        compareEntry(asked.getBelow(), ByteString.copyFrom(keys.get(done)));
      } else {
        compareKept(keys.get(done));
      }
    }
    if (done < keys.size() || done == keysMax) {
      page.setCursor(ByteString.copyFrom(Keys.after(keys.get(done - 1))));
    }
    return page.build();
  }

  private List<byte[]> names(DirectoryPair pair, ByteString first, int max) {
    TreeSet<byte[]> names = new TreeSet<>(Arrays::compareUnsigned);
    names.addAll(names(from, pair.getFrom(), first, max));
    names.addAll(names(to, pair.getTo(), first, max));
    return names.stream().limit(max).toList();
  }

  /** Up to {@code max} names of a directory, from {@code first} on. */
  static List<byte[]> names(KvReader view, long directory, ByteString first, int max) {
    List<byte[]> names = new ArrayList<>();
    view.scan(
        KeyLayout.name(directory, first),
        Keys.endOf(KeyLayout.names(directory)),
        (key, _) -> names.add(KeyLayout.nameIn(key).toByteArray()) && names.size() < max);
    return names;
  }

  private void compareEntry(DirectoryPair pair, ByteString name) {
    addEntry(SLASH.concat(name), entry(from, pair.getFrom(), name), entry(to, pair.getTo(), name));
  }

  private void compareKept(byte[] key) {
    long id = Keys.number(key, Keys.FIRST_ID);
    if (key[0] == KeyLayout.NAME) {
      ByteString name = KeyLayout.nameIn(key);
      long before = entry(from, id, name);
      long after = entry(to, id, name);
      if (before != after) {
        commonPath(id, name).ifPresent(path -> addEntry(path, before, after));
      }
    } else if (key[0] == KeyLayout.INODE) {
      compareInode(id, true);
    } else if (key[0] == KeyLayout.OBJECT && toPresent) {
      // A mount may write this file, and tell the master only later.
      compareInode(id, false);
    }
  }

  /** Adds each path that names the inode in both snapshots, if it is {@code changed} as said. */
  private void compareInode(long id, boolean changed) {
    Inode before = new Rows(from).inode(id);
    Inode after = new Rows(to).inode(id);
    if (before == null
        || after == null
        || before.isSegment()
        || differ(before.attributes(), after.attributes()) != changed) {
      return;
    }
    Row.Builder row = Row.newBuilder().setFrom(before.attributes()).setTo(after.attributes());
    if (before.isVolumeRoot()) {
      add(row.setPath(SLASH));
    }
    from.scan(
        KeyLayout.links(id),
        (link, _) -> {
          if (to.get(link) != null) {
            commonPath(Keys.number(link, Keys.SECOND_ID), KeyLayout.nameInLink(link))
                .ifPresent(path -> add(row.setPath(path)));
          }
          return true;
        });
  }

  /** The inode of an entry; 0 = none. */
  private static long entry(KvReader view, long directory, ByteString name) {
    Dentry found = new Rows(view).dentry(directory, name);
    return found == null ? 0 : found.inode();
  }

  private void addEntry(ByteString path, long before, long after) {
    Row.Builder row = Row.newBuilder().setPath(path);
    if (before != 0) {
      row.setFrom(new Rows(from).inode(before).attributes());
    }
    if (after != 0) {
      row.setTo(new Rows(to).inode(after).attributes());
    }
    if (row.getFrom().getType() == FileType.DIRECTORY) {
      row.getBelowBuilder().setFrom(before);
    }
    if (row.getTo().getType() == FileType.DIRECTORY) {
      row.getBelowBuilder().setTo(after);
    }
    add(row);
  }

  private void add(Row.Builder row) {
    Row built = row.build();
    page.addRows(built);
    pageBytes += built.getSerializedSize();
  }

  /** The path of an entry, if its directory is common. */
  private Optional<ByteString> commonPath(long directory, ByteString name) {
    return commonPaths
        .computeIfAbsent(directory, this::findCommonPath)
        .map(path -> path.concat(SLASH).concat(name));
  }

  private Optional<ByteString> findCommonPath(long directory) {
    Rows rows = new Rows(from);
    ByteString path = ByteString.EMPTY;
    long here = directory;
    for (Rows.Link link = rows.firstLink(here); link != null; link = rows.firstLink(here)) {
      if (entry(to, link.directory(), link.name()) != here) {
        return Optional.empty();
      }
      path = SLASH.concat(link.name()).concat(path);
      here = link.directory();
    }
    Inode top = rows.inode(here);
    return top != null && top.isVolumeRoot() ? Optional.of(path) : Optional.empty();
  }
}
