package io.lockstep.simulation.outage;

import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.check.LockHistory;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.wire.message.Timestamp;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.Consumer;

/**
 * Changes one file through one descriptor, perhaps under a lock. Confined to the simulation and its
 * fibers.
 */
final class FileJob implements Job {
  /** So many pairs of lock requests earn a delegation (P21). */
  private static final int DELEGATION_PAIRS = 10;

  enum Style {
    UNLOCKED,
    DELETED,
    LOCKED,
    /** A lock on another file guards this one. */
    GUARDED
  }

  private final String name;
  private final MountNode owner;
  private final Style style;
  private final LockHistory locks;
  private final boolean direct;

  /** Whether it only writes, so that an outage finds a full buffer. */
  private final boolean plain;

  private final boolean keepsLock;
  private Causes causes;
  private FileStates model;
  private ProgramLock.Shape shape;
  private long inode;
  private long handle;
  private long lockHandle;
  private boolean working = true;
  private boolean hasMissedBytes;
  private Optional<Timestamp> chosenTime = Optional.empty();

  FileJob(String name, MountNode owner, Style style, LockHistory locks, Random random) {
    this.name = name;
    this.owner = owner;
    this.style = style;
    this.locks = locks;
    this.direct = random.nextInt(6) == 0;
    this.plain = random.nextBoolean();
    this.keepsLock = random.nextBoolean();
  }

  @Override
  public MountNode owner() {
    return owner;
  }

  private boolean hasLock() {
    return style == Style.LOCKED || style == Style.GUARDED;
  }

  @Override
  public void prepare(HardMountProgram program, long directory) throws Outcome {
    causes = program.causes;
    handle =
        program.create(directory, name, new OpenMode(true, true, true, false, direct)).handle();
    inode = program.files.inode(handle);
    model = new FileStates(name, owner, inode);
    lockHandle =
        style == Style.GUARDED
            ? program.create(directory, name + ".lock", OpenMode.READ_WRITE).handle()
            : handle;
    shape =
        new ProgramLock.Shape(
            program.files.inode(lockHandle),
            program.chance.nextInt(4) == 0,
            0,
            program.chance.nextInt(4) > 0);
    if (style == Style.DELETED) {
      program.vfs.unlink(HardMountProgram.ROOT, directory, HardMountProgram.bytes(name));
    }
    program.note("is inode " + inode + ", " + style + (direct ? ", direct" : ""));
    sync(program);
  }

  @Override
  public void work(HardMountProgram program) throws Outcome {
    ProgramLock lock = new ProgramLock(program, shape, lockHandle, locks);
    try {
      int pairs = hasLock() && program.chance.nextBoolean() ? DELEGATION_PAIRS : 0;
      while (pairs-- > 0 && lock.tryTake(false)) {
        lock.release();
      }
      while (program.awaitStep()) {
        if (!model.isContested() && !hasMissedBytes) {
          step(program, lock);
        }
      }
      if (lock.isHeld()) {
        lock.prove();
      }
      read(program);
      sync(program);
      Check.that(
          !hasMissedBytes,
          "%s has read inode %d without its own changes, and gets no error",
          program.name,
          inode);
    } catch (Outcome e) {
      model.onFailed();
      program.onFailed(
          e,
          style == Style.DELETED
              ? List.of(Causes.Scope.WORK, Causes.Scope.DELETED_FILES)
              : List.of(Causes.Scope.WORK, this));
      checkLockStays(program, lock);
    }
    lock.close();
    working = false;
    program.files.release(handle);
    if (lockHandle != handle) {
      program.files.release(lockHandle);
    }
  }

  /** A lost lock fails each read. Any other cause fails only the one that is under way. */
  private void checkLockStays(HardMountProgram program, ProgramLock lock) {
    for (int left = 2; style == Style.GUARDED && lock.isHeld() && left > 0; left--) {
      try {
        lock.prove();
        return;
      } catch (Outcome e) {
        program.onFailed(
            e, left > 1 ? List.of(Causes.Scope.WORK) : List.of(Causes.Scope.LOCKS, shape));
      }
    }
  }

  private void step(HardMountProgram program, ProgramLock lock) throws Outcome {
    if ((hasLock() && !lock.isHeld() && !lock.tryTake(false)) || model.isContested()) {
      return;
    }
    switch (program.chance.nextInt(plain ? 60 : 14)) {
      case 0 -> sync(program);
      case 1 -> {
        program.run("flush of inode " + inode, () -> program.files.flush(handle));
        model.onSent();
      }
      case 2 -> read(program);
      case 3 -> lock.prove();
      case 4 -> setTime(program);
      default -> change(program);
    }
    if (lock.isHeld() && !keepsLock && program.chance.nextInt(4) > 0) {
      lock.release();
    }
  }

  private void change(HardMountProgram program) throws Outcome {
    chosenTime = Optional.empty();
    model.begin(program.chance, plain).make(program, handle);
    model.onReturned();
    if (direct) {
      model.onSent();
    }
  }

  private void setTime(HardMountProgram program) throws Outcome {
    Timestamp time =
        Timestamp.newBuilder().setSeconds(1 + program.chance.nextInt(1_000_000)).build();
    chosenTime = Optional.of(time);
    program.run(
        "utimens of inode " + inode,
        () ->
            program.vfs.setAttributes(
                HardMountProgram.ROOT, inode, handle, new AttributeChange().mtime(time)));
  }

  /** A read reports no loss, so only the last fsync can tell whether it was right. */
  private void read(HardMountProgram program) throws Outcome {
    hasMissedBytes |= !model.isCurrent(program.read(handle));
  }

  private void sync(HardMountProgram program) throws Outcome {
    program.run("fsync of inode " + inode, () -> program.files.fsync(handle, true));
    model.onSent();
  }

  @Override
  public Look beginLook() {
    Consumer<byte[]> check = model.beginRead();
    return (reader, directory) -> {
      if (style == Style.DELETED) {
        return "";
      }
      byte[] found = reader.readFile(reader.lookup(directory, name).getInode());
      check.accept(found);
      return FileModel.describe(found);
    };
  }

  @Override
  public void intrude(HardMountProgram intruder) throws Outcome {
    if (hasLock() && intruder.chance.nextInt(5) > 0) {
      takeLock(intruder, intruder.chance.nextInt(4) > 0);
    } else if (style != Style.DELETED) {
      changeAsIntruder(intruder);
    }
  }

  private void changeAsIntruder(HardMountProgram intruder) throws Outcome {
    long own = intruder.open(inode, OpenMode.READ_WRITE);
    List.of(causes, intruder.causes).forEach(each -> each.add(this, intruder.nowNs()));
    try {
      model.beginForeignChange(intruder.chance).make(intruder, own);
      intruder.run("fsync of inode " + inode, () -> intruder.files.fsync(own, false));
      model.onSeenByIntruder(intruder.read(own));
      if (intruder.chance.nextInt(4) == 0) {
        intruder.outages.silence(intruder.mount);
      }
    } catch (Outcome e) {
      model.onFailed();
      intruder.onFailed(e, List.of(Causes.Scope.WORK, this));
    }
    intruder.files.release(own);
  }

  private void takeLock(HardMountProgram intruder, boolean conflicts) throws Outcome {
    long own = intruder.open(shape.inode(), OpenMode.READ_WRITE);
    ProgramLock lock =
        new ProgramLock(
            intruder, conflicts ? shape.rival(intruder.chance) : shape.neighbour(), own, locks);
    long startNs = intruder.nowNs();
    // A request that fails may have been granted.
    boolean granted = true;
    try {
      intruder.mayWaitWhile(() -> conflicts && working && !intruder.outages.isSilent(owner));
      granted = lock.tryTake(!conflicts || intruder.chance.nextInt(4) > 0);
      if (granted && conflicts) {
        model.onForeignLock();
        model.onSeenByIntruder(intruder.readFile(inode));
      }
      intruder.sleepUpTo(intruder.chance.nextBoolean() ? 10 : 8_000);
      lock.prove();
    } catch (Outcome e) {
      intruder.onFailed(e, List.of(Causes.Scope.WORK));
    }
    if (granted && conflicts) {
      causes.add(shape, startNs);
      List.of(causes, intruder.causes).forEach(each -> each.add(Causes.Scope.WORK, startNs));
    }
    lock.close();
    intruder.files.release(own);
  }

  @Override
  public void judge(HardMountProgram reader) throws Outcome {
    if (style == Style.DELETED) {
      return;
    }
    model.judge(reader.readFile(inode));
    if (model.isUndisturbed() && chosenTime.isPresent()) {
      Check.that(
          reader.vfs.attributes(inode).getMtime().equals(chosenTime.get()),
          "inode %d has lost the mtime that its program has set",
          inode);
    }
  }
}
