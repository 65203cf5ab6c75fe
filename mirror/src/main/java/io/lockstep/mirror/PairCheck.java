package io.lockstep.mirror;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.snapshots.SnapshotChanges;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangeRow;
import io.lockstep.wire.message.ChangedInode;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import java.util.List;
import java.util.SortedSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Compares the two snapshots of a pair by path: attributes, links, and hashes of the bytes. It asks
 * for no difference between snapshots, so it also finds the mistakes of those answers. The first
 * difference ends it with CORRUPT. Confined to the walking thread, except for the tasks that it
 * gives to the task group.
 */
final class PairCheck implements ChangeWalk.Visitor {
  private record Field(String name, Function<Attributes, Object> value) {}

  private static final List<Field> FIELDS =
      List.of(
          new Field("mode", Attributes::getMode),
          new Field("owner", Attributes::getUid),
          new Field("group", Attributes::getGid),
          new Field("number of links", Attributes::getNlink),
          new Field("size", inode -> inode.getType() == FileType.REGULAR ? inode.getSize() : 0),
          new Field("modification time", Attributes::getMtime),
          new Field("ACL", inode -> List.of(inode.getAccessAcl(), inode.getDefaultAcl())),
          new Field("set of capabilities", Attributes::getCapability),
          new Field("set of flags", Attributes::getFlags));

  private final VolumeTree source;
  private final VolumeTree mirror;
  private final TaskGroup tasks;
  private final WalkCheckpoints checkpoints;
  private final ChangeWalk walk;

  PairCheck(
      VolumeTree source,
      VolumeTree mirror,
      TaskGroup tasks,
      LinkPacer link,
      WalkCheckpoints checkpoints) {
    this.source = source;
    this.mirror = mirror;
    this.tasks = tasks;
    this.checkpoints = checkpoints;
    this.walk = new ChangeWalk(source, 0, mirror, tasks, link, checkpoints);
  }

  /** Goes on from the last checkpoint to the end. */
  void run() throws Outcome {
    walk.walkAll(this);
    tasks.finish();
    // Last, because a surplus directory would otherwise show only as a number of links.
    TaskGroup.run(VolumeTree.SLASH, () -> compare(source.top(), mirror.attributes(mirror.root())));
  }

  @Override
  public ChangeWalk.@Nullable Directory visit(
      ChangeWalk.@Nullable Directory in, ChangeRow row, long offset) throws Outcome {
    ChangedInode original = row.getTarget();
    Attributes wanted = original.getAttributes();
    boolean first = walk.path().equals(original.getTargetPath());
    checkpoints.countFile();
    if (wanted.getType() == FileType.DIRECTORY) {
      return new ChangeWalk.Directory(original, find(in, row), false);
    }
    if (!first) {
      tasks.start(walk.path(), 0, () -> compareLink(original, find(in, row)));
    } else if (wanted.getSize() > FileCopy.MIB) {
      long inode = find(in, row);
      for (long at = offset; at < wanted.getSize(); at = compareBytes(wanted, inode, at)) {
        walk.mark(at);
      }
    } else {
      tasks.start(
          walk.path(),
          0,
          () -> {
            long inode = find(in, row);
            for (long at = 0; wanted.getType() == FileType.REGULAR && at < wanted.getSize(); ) {
              at = compareBytes(wanted, inode, at);
            }
          });
    }
    return null;
  }

  @Override
  public void onSurplus(ChangeWalk.Directory in, DirectoryEntry entry) throws Outcome {
    throw new Outcome(ErrorCode.CORRUPT, "only the mirror has it");
  }

  /** Returns the mirror's inode of this name, if all but its bytes or entries is equal. */
  private long find(ChangeWalk.Directory in, ChangeRow row) throws Outcome {
    Attributes found = mirror.lookup(in.inode(), row.getName());
    if (found == null) {
      throw new Outcome(ErrorCode.CORRUPT, "the mirror lacks it");
    }
    compare(row.getTarget(), found);
    return found.getInode();
  }

  private void compare(ChangedInode original, Attributes found) throws Outcome {
    require(mirror.isOfKind(found, original), "type, device or link target");
    for (Field field : FIELDS) {
      Object wanted = field.value.apply(original.getAttributes());
      require(field.value.apply(found).equals(wanted), field.name);
    }
    require(
        mirror.xattrs(found.getInode()).equals(source.xattrs(original)),
        "set of extended attributes");
  }

  /** With equal numbers of links, this proves that the same names belong together. */
  private void compareLink(ChangedInode original, long inode) throws Outcome {
    long other = 0;
    try {
      other = mirror.resolve(original.getTargetPath()).getInode();
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NOT_FOUND && e.code() != ErrorCode.NOT_DIRECTORY) {
        throw e;
      }
    }
    require(other == inode, "set of hard links");
  }

  /** Compares one step, and returns its end. */
  private long compareBytes(Attributes original, long inode, long offset) throws Outcome {
    SnapshotChanges.Digests wanted;
    try {
      wanted = source.digests(original.getInode(), offset, original.getSize());
    } catch (Outcome e) {
      throw new Outcome(e.code(), "the source cannot read its own file: " + e.getMessage());
    }
    SortedSet<Long> differing;
    try {
      differing = mirror.differing(inode, offset, wanted);
    } catch (Outcome e) {
      throw new Outcome(e.code(), "the mirror cannot read its own file: " + e.getMessage());
    }
    if (!differing.isEmpty()) {
      throw new Outcome(
          ErrorCode.CORRUPT, "the mirror has other bytes in the MiB at " + differing.first());
    }
    checkpoints.countBytes(wanted.end() - offset);
    return wanted.end();
  }

  private static void require(boolean equal, String what) throws Outcome {
    if (!equal) {
      throw new Outcome(ErrorCode.CORRUPT, "the mirror has another " + what);
    }
  }
}
