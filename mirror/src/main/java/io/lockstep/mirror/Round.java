package io.lockstep.mirror;

import static io.lockstep.mirror.VolumeTree.ROOT;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangeRow;
import io.lockstep.wire.message.ChangedInode;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.ListChanges;
import io.lockstep.wire.message.MirrorPosition;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Makes the mirror's live tree equal to a snapshot of the source, the target (P51).
 *
 * <pre>
 * DETACH  each changed entry loses its old inode, which waits in the {@link StagingArea}
 * ATTACH  each changed entry gets its inode; new ones are made, filled and finished
 * CLEAR   the staging area is deleted
 * UPDATE  old inodes get their changed bytes and attributes -> COMMIT
 * </pre>
 *
 * <p>An old inode's counterpart has the same path in the mirror's base. Without a base, ATTACH
 * walks the whole target, and compares what it finds in the live tree. That serves the first copy,
 * a resync, and also the work that is repeated after a crash.
 *
 * <p>Confined to the walking thread, except for the tasks that it gives to the task group.
 */
final class Round {
  /** The snapshots with equal trees that a round starts from. Immutable. */
  record Base(VolumeTree source, VolumeTree mirror) {}

  /** Begins the pieces of a file. */
  private interface Bytes {
    void copy(FileCopy file, FileCopy.Flow flow) throws Outcome;
  }

  private static final int REMEMBERED_MAX = 1 << 16;

  private final VolumeTree target;
  private final @Nullable Base base;
  private final VolumeTree live;
  private final TaskGroup tasks;
  private final LinkPacer link;
  private final WalkCheckpoints checkpoints;
  private final TreeWriter writer;
  private final ChangeWalk walk;

  /** The source may list an inode twice. Two tasks must not work on it at the same time. */
  private final Set<Long> updated = new HashSet<>();

  private StagingArea staging;
  private ChangeWalk.@Nullable Directory lastOld;

  Round(
      VolumeTree target,
      @Nullable Base base,
      VolumeTree live,
      TaskGroup tasks,
      LinkPacer link,
      WalkCheckpoints checkpoints) {
    this.target = target;
    this.base = base;
    this.live = live;
    this.tasks = tasks;
    this.link = link;
    this.checkpoints = checkpoints;
    this.writer = new TreeWriter(live, target);
    int baseSlot = base == null ? 0 : base.source.slot();
    this.walk = new ChangeWalk(target, baseSlot, live, tasks, link, checkpoints);
  }

  /** Goes on from the last checkpoint until the live tree is complete and synced. */
  void run() throws Outcome {
    MirrorPosition start = checkpoints.last();
    if (start.getPhaseValue() <= MirrorPosition.Phase.CLEAR_VALUE) {
      staging = new StagingArea(live, writer, start.getStaging());
    }
    for (int phase = start.getPhaseValue(); phase < MirrorPosition.Phase.COMMIT_VALUE; phase++) {
      run(MirrorPosition.Phase.forNumber(phase));
      checkpoints.take(checkpoints.phase().setPhaseValue(phase + 1));
    }
  }

  private void run(MirrorPosition.Phase phase) throws Outcome {
    switch (phase) {
      case DETACH -> {
        if (base != null) {
          walk.walk(ListChanges.Kind.ENTRIES, this::detach);
        }
      }
      case ATTACH -> {
        if (base != null) {
          walk.walk(ListChanges.Kind.ENTRIES, new Attaching());
        } else {
          walk.walkAll(new Attaching());
        }
      }
      case CLEAR -> staging.clear(tasks, () -> walk.mark(0));
      case UPDATE -> {
        if (base != null) {
          walk.walk(ListChanges.Kind.INODES, this::update);
        }
        tasks.finish();
        ChangedInode top = target.top();
        TaskGroup.run(
            VolumeTree.SLASH,
            () -> writer.finish(live.root(), top, top.getAttributes().getFlags(), false));
      }
      default -> throw Check.unreachable("a round has no work in %s", phase);
    }
  }

  // ---- old inodes

  private Attributes counterpart(ChangedInode old) throws Outcome {
    Attributes found = base.mirror.resolve(old.getBasePath());
    if (found.getType() != old.getAttributes().getType()) {
      throw new Outcome(ErrorCode.EXISTS, "the mirror's base has a " + found.getType() + " here");
    }
    return found;
  }

  /** The directory of a changed entry, without its flags. The rows of one come together. */
  private long directoryOf(ChangeRow row) throws Outcome {
    if (lastOld == null || !lastOld.original().equals(row.getDirectory())) {
      long inode = counterpart(row.getDirectory()).getInode();
      writer.unflag(inode);
      lastOld = new ChangeWalk.Directory(row.getDirectory(), inode, false);
    }
    return lastOld.inode();
  }

  private ChangeWalk.@Nullable Directory detach(
      ChangeWalk.@Nullable Directory in, ChangeRow row, long offset) throws Outcome {
    if (row.hasBase()) {
      long directory = directoryOf(row);
      tasks.start(walk.path(), 0, () -> detach(directory, row.getName(), row.getBase()));
    }
    return null;
  }

  /** Nothing is attached before this phase is logged as done, so a name is old or absent. */
  private void detach(long directory, ByteString name, ChangedInode old) throws Outcome {
    Attributes found = live.lookup(directory, name);
    if (found == null) {
      return;
    }
    if (old.getTargetPath().isEmpty()) {
      staging.discard(directory, name, found.getInode(), found.getType());
    } else {
      staging.detach(directory, name, found.getInode(), old.getAttributes().getInode());
    }
  }

  private void reattach(long directory, ByteString name, ChangedInode old) throws Outcome {
    if (live.lookup(directory, name) == null
        && !staging.tryAttach(old.getAttributes().getInode(), directory, name)) {
      long inode = counterpart(old).getInode();
      writer.unflag(inode);
      live.vfs().link(ROOT, inode, directory, name);
    }
  }

  private ChangeWalk.@Nullable Directory update(
      ChangeWalk.@Nullable Directory in, ChangeRow row, long offset) throws Outcome {
    Attributes before = row.getBase().getAttributes();
    Attributes after = row.getTarget().getAttributes();
    if (updated.size() == REMEMBERED_MAX) {
      checkpoints.take(checkpoints.last().toBuilder());
      updated.clear();
    }
    if (updated.add(after.getInode())) {
      long old = base.source.number(before.getInode());
      Bytes bytes = (file, flow) -> file.update(old, before.getSize(), offset, flow);
      boolean written = !before.getMtime().equals(after.getMtime());
      handle(
          after,
          written,
          flow -> {
            long inode = counterpart(row.getBase()).getInode();
            writer.unflag(inode);
            complete(inode, row.getTarget(), after.getFlags(), false, bytes, flow);
          });
    }
    return null;
  }

  // ---- new inodes

  /** Attaches the rows of old directories, and of the new ones below them. */
  private final class Attaching implements ChangeWalk.Visitor {
    @Override
    public ChangeWalk.@Nullable Directory visit(
        ChangeWalk.@Nullable Directory in, ChangeRow row, long offset) throws Outcome {
      if (!row.hasTarget()) {
        return null;
      }
      ChangedInode original = row.getTarget();
      Attributes wanted = original.getAttributes();
      long directory = in == null ? directoryOf(row) : in.inode();
      boolean absent = in != null && in.created();
      if (!original.getBasePath().isEmpty()) {
        tasks.start(walk.path(), 0, () -> reattach(directory, row.getName(), original));
      } else if (wanted.getType() == FileType.DIRECTORY) {
        Placed placed = place(directory, row.getName(), original, absent);
        return new ChangeWalk.Directory(original, placed.inode.getInode(), placed.created);
      } else if (wanted.getNlink() == 1) {
        handle(
            wanted,
            true,
            flow -> {
              Placed placed = place(directory, row.getName(), original, absent);
              fill(placed, original, wanted.getFlags(), offset, flow);
            });
      } else {
        Placed placed = placeLink(directory, row.getName(), original);
        if (walk.path().equals(original.getTargetPath())) {
          handle(wanted, true, flow -> fill(placed, original, 0, offset, flow));
        }
      }
      return null;
    }

    @Override
    public void onSurplus(ChangeWalk.Directory in, DirectoryEntry entry) throws Outcome {
      if (!staging.contains(entry.getInode())) {
        staging.discard(in.inode(), entry.getName(), entry.getInode(), entry.getType());
      }
    }

    @Override
    public void onLeft(ChangeWalk.Directory left) {
      int flags = left.original().getAttributes().getFlags();
      checkpoints.countFile();
      tasks.postpone(
          left.original().getTargetPath(),
          () -> writer.finish(left.inode(), left.original(), flags, left.created()));
    }
  }

  /** An inode of the live tree, without flags. */
  private record Placed(Attributes inode, boolean created) {}

  /** Keeps the inode that has the name if it can become a copy of the original. */
  private Placed place(long directory, ByteString name, ChangedInode original, boolean absent)
      throws Outcome {
    Attributes found = absent ? null : live.lookup(directory, name);
    if (found != null
        && live.isOfKind(found, original)
        && (found.getType() == FileType.DIRECTORY || found.getNlink() == 1)) {
      writer.unflag(found.getInode());
      return new Placed(found, false);
    }
    discard(directory, name, found);
    return new Placed(writer.create(directory, name, original), true);
  }

  /** The same for one of several names. The first one that is visited decides on the inode. */
  private Placed placeLink(long directory, ByteString name, ChangedInode original) throws Outcome {
    Attributes found = live.lookup(directory, name);
    long linked = staging.linked(original.getAttributes().getInode());
    if (linked != 0) {
      if (found == null || found.getInode() != linked) {
        discard(directory, name, found);
        found = live.vfs().link(ROOT, linked, directory, name);
      }
      return new Placed(found, false);
    }
    if (found != null && live.isOfKind(found, original)) {
      writer.unflag(found.getInode());
      if (staging.tryClaim(found.getInode(), original.getAttributes())) {
        return new Placed(found, false);
      }
    }
    discard(directory, name, found);
    Attributes created = writer.create(directory, name, original);
    Check.that(
        staging.tryClaim(created.getInode(), original.getAttributes()), "a new inode is claimed");
    return new Placed(created, true);
  }

  private void discard(long directory, ByteString name, @Nullable Attributes found) throws Outcome {
    if (found != null) {
      staging.discard(directory, name, found.getInode(), found.getType());
    }
  }

  private void fill(Placed placed, ChangedInode original, int flags, long offset, Pieces flow)
      throws Outcome {
    Bytes bytes =
        placed.created
            ? (file, pieces) -> file.fill(0, pieces)
            : (file, pieces) -> file.mend(placed.inode.getSize(), offset, pieces);
    complete(placed.inode.getInode(), original, flags, placed.created, bytes, flow);
  }

  // ---- who does the work

  /** The work on one inode. */
  private interface Job {
    void run(Pieces flow) throws Outcome;
  }

  /** One task handles a small file. The walking thread splits a large one into many. */
  private void handle(Attributes file, boolean written, Job job) throws Outcome {
    boolean regular = file.getType() == FileType.REGULAR;
    if (regular && file.getSize() > FileCopy.MIB) {
      job.run(new Pieces(walk.path()));
    } else {
      long sizeBytes = regular && written ? file.getSize() : 0;
      tasks.start(walk.path(), sizeBytes, () -> job.run(new Pieces(null)));
    }
  }

  private void complete(
      long inode, ChangedInode original, int flags, boolean created, Bytes bytes, Pieces flow)
      throws Outcome {
    Attributes wanted = original.getAttributes();
    FileCopy file = new FileCopy(target, live, link, checkpoints::countBytes, wanted, inode);
    if (wanted.getType() == FileType.REGULAR) {
      bytes.copy(file, flow);
    }
    flow.then(() -> {
      file.close();
      writer.finish(inode, original, flags, created);
      checkpoints.countFile();
    });
  }

  /** Gives the pieces of a large file to the task group, and runs those of a small one at once. */
  private final class Pieces implements FileCopy.Flow {
    /** Null for a small file. */
    private final @Nullable ByteString path;

    Pieces(@Nullable ByteString path) {
      this.path = path;
    }

    @Override
    public void mark(long offset) throws Outcome {
      if (path != null) {
        walk.mark(offset);
      }
    }

    @Override
    public void start(long sizeBytes, TaskGroup.Task piece) throws Outcome {
      if (path == null) {
        piece.run();
      } else {
        tasks.start(path, sizeBytes, piece);
      }
    }

    void then(TaskGroup.Task last) throws Outcome {
      if (path == null) {
        last.run();
      } else {
        tasks.postpone(path, last);
      }
    }
  }
}
