package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.ChangeRow;
import io.lockstep.wire.message.ChangedInode;
import io.lockstep.wire.message.ListChanges;
import io.lockstep.wire.message.ListChangesReply;
import io.lockstep.wire.message.SnapshotRecord;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Lists the entries and inodes that differ between a snapshot, the base, and a later one, the
 * target. Unlike {@link SnapshotDiff}, it follows inodes and not paths, so a moved tree is two
 * entries.
 *
 * <p>An inode is <i>old</i> if it has a path in the base. Its number does not tell: a mount
 * reserves numbers ahead, and a revert brings directories back. Each change of an old inode has
 * left a kept row between the snapshots ({@link SnapshotRowVersions}). Those rows are only
 * candidates, and the two snapshots decide. A cursor is the key of a row, so it stays valid while
 * other snapshots come and go.
 *
 * <p>Confined to one query.
 */
public final class ChangeList {
  private static final int PAGE_BYTES_MAX = 128 << 10;

  private final KvReader state;
  private final SnapshotView base;
  private final SnapshotView target;
  private final InodePaths inBase;
  private final InodePaths inTarget;
  private final List<Long> between;
  private final Set<Long> listed = new HashSet<>();

  /**
   * @param snapshots of the volume, oldest first
   * @param baseId 0 = no inode is old
   */
  public ChangeList(KvReader state, List<SnapshotRecord> snapshots, long baseId, long targetId) {
    this.state = state;
    this.base = new SnapshotView(state, snapshots, baseId);
    this.target = new SnapshotView(state, snapshots, targetId);
    this.inBase = new InodePaths(base);
    this.inTarget = new InodePaths(target);
    this.between =
        SnapshotRowVersions.ids(snapshots).stream()
            .filter(id -> id >= baseId && id < targetId)
            .toList();
  }

  /** Judges up to {@code keysMax} candidates. */
  public ListChangesReply page(ListChanges asked, int keysMax) throws Outcome {
    List<byte[]> keys = candidates(asked, keysMax);
    ListChangesReply.Builder page = ListChangesReply.newBuilder();
    int done = 0;
    for (int bytes = 0; done < keys.size() && bytes < PAGE_BYTES_MAX; done++) {
      byte[] key = keys.get(done);
      ChangeRow.Builder found =
          switch (asked.getKind()) {
            case ENTRIES -> changedEntry(key);
            case INODES -> changedInode(key);
            default -> entryOfTarget(asked.getDirectory(), ByteString.copyFrom(key));
          };
      if (found != null) {
        ChangeRow row = found.setCursor(ByteString.copyFrom(Keys.after(key))).build();
        page.addRows(row);
        bytes += row.getSerializedSize();
      }
    }
    if (done < keys.size() || done == keysMax) {
      page.setCursor(ByteString.copyFrom(Keys.after(keys.get(done - 1))));
    }
    return page.build();
  }

  private List<byte[]> candidates(ListChanges asked, int max) throws Outcome {
    byte[] cursor = asked.getCursor().toByteArray();
    return switch (asked.getKind()) {
      case ENTRIES ->
          SnapshotView.keptKeys(
                  state, between, cursor.length == 0 ? Keys.of(KeyLayout.NAME) : cursor, max)
              .stream()
              .filter(key -> key[0] == KeyLayout.NAME)
              .toList();
      case INODES -> SnapshotView.keptKeys(state, between, cursor, max);
      case DIRECTORY -> SnapshotDiff.names(target, asked.getDirectory(), asked.getCursor(), max);
      case UNRECOGNIZED -> throw new Outcome(ErrorCode.BAD_REQUEST, "an unknown kind of changes");
    };
  }

  private ChangeRow.Builder entryOfTarget(long directory, ByteString name) throws Outcome {
    return ChangeRow.newBuilder().setName(name).setTarget(describe(entry(target, directory, name)));
  }

  private ChangeRow.@Nullable Builder changedEntry(byte[] key) throws Outcome {
    long id = Keys.number(key, Keys.FIRST_ID);
    ByteString name = KeyLayout.nameIn(key);
    Inode directory = new Rows(base).inode(id);
    if (directory == null || !directory.isDirectory() || !inBase.has(id)) {
      return null;
    }
    Inode before = entry(base, id, name);
    Inode after = entry(target, id, name);
    if (idOf(before) == idOf(after) || replaces(after, before)) {
      return null;
    }
    ChangeRow.Builder row =
        ChangeRow.newBuilder()
            .setDirectory(describe(inTarget.has(id) ? new Rows(target).inode(id) : directory))
            .setName(name);
    if (before != null) {
      row.setBase(describe(before));
    }
    return after == null ? row : row.setTarget(describe(after));
  }

  /**
   * Whether a new file counts as the vanished one whose name it has. A revert renumbers the files
   * that it restores, but their objects still share blocks.
   */
  private boolean replaces(@Nullable Inode after, @Nullable Inode before) {
    return isLoneFile(before)
        && isLoneFile(after)
        && !inTarget.has(before.id())
        && !inBase.has(after.id());
  }

  private static boolean isLoneFile(@Nullable Inode inode) {
    return inode != null && inode.isRegular() && inode.nlink() == 1;
  }

  /** The row of the inode that owns this key. The key of its attributes is asked first. */
  private ChangeRow.@Nullable Builder changedInode(byte[] key) throws Outcome {
    Inode owner = new Rows(base).inode(Keys.number(key, Keys.FIRST_ID));
    Inode before = owner == null ? null : new Rows(base).fileOf(owner);
    if (before == null
        || before.isSegment()
        || listed.contains(before.id())
        || !inBase.has(before.id())) {
      return null;
    }
    Inode after = successor(before);
    if (after == null) {
      return null;
    }
    boolean changed = SnapshotDiff.differ(before.attributes(), after.attributes());
    boolean ownKey = Arrays.equals(key, KeyLayout.inode(before.id()));
    if (ownKey ? !changed : changed || !differs(key, owner)) {
      return null;
    }
    listed.add(before.id());
    ByteString from = inBase.path(before.id());
    ByteString to = inTarget.path(after.id());
    return ChangeRow.newBuilder()
        .setBase(describe(before, from, to))
        .setTarget(describe(after, from, to));
  }

  /** What an old inode is in the target; null if it is gone. */
  private @Nullable Inode successor(Inode before) {
    if (inTarget.has(before.id())) {
      return new Rows(target).inode(before.id());
    }
    Rows.Link link = new Rows(base).firstLink(before.id());
    Inode after = entry(target, link.directory(), link.name());
    return replaces(after, before) ? after : null;
  }

  /** Finds the changes that leave the attributes as they were, as under a clock that is behind. */
  private boolean differs(byte[] key, Inode owner) {
    return key[0] == KeyLayout.OBJECT
        ? base.objectOf(owner.attributes()) != target.objectOf(owner.attributes())
        : !Arrays.equals(base.get(key), target.get(key));
  }

  private static @Nullable Inode entry(KvReader view, long directory, ByteString name) {
    Dentry found = new Rows(view).dentry(directory, name);
    return found == null ? null : new Rows(view).inode(found.inode());
  }

  private static long idOf(@Nullable Inode inode) {
    return inode == null ? 0 : inode.id();
  }

  private ChangedInode.Builder describe(Inode inode) throws Outcome {
    return describe(inode, inBase.path(inode.id()), inTarget.path(inode.id()));
  }

  private static ChangedInode.Builder describe(Inode inode, ByteString from, ByteString to) {
    return ChangedInode.newBuilder()
        .setAttributes(inode.attributes())
        .setBasePath(from)
        .setTargetPath(to)
        .setSymlinkTarget(inode.symlinkTarget())
        .setHasXattrs(inode.xattrNameBytes() > 0);
  }
}
