package io.lockstep.simulation.outage;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * One thread on one mount, whose calls wait without a deadline. Confined to the simulation and its
 * fibers.
 */
final class HardMountProgram {
  static final Caller ROOT = Caller.getDefaultInstance();
  private static final int READ_BYTES = 64 << 10;
  private static final long BUSY_PAUSE_NS_MAX = 30_000_000;
  private static final long SLOW_PAUSE_NS_MAX = 14_000_000_000L;

  interface Question<T> {
    T ask() throws Outcome;
  }

  interface Action {
    void run() throws Outcome;
  }

  final MountNode mount;
  final Vfs vfs;
  final Files files;
  final String name;
  final Random chance;
  final Causes causes;
  final Outages outages;
  private final OperationLog.Slot slot;
  private String call = "";
  private boolean truncating;
  private boolean calling;
  private long callNs;
  private BooleanSupplier blocked = () -> false;
  private CompletableFuture<Void> phaseEnd;
  private int stepsLeft = 80;
  private long pauseNsMax;

  HardMountProgram(MountNode mount, String role, Random chance, Causes causes, Outages outages) {
    this.mount = mount;
    this.vfs = mount.vfs();
    this.files = vfs.files();
    this.name = mount.host().name() + "." + role;
    this.chance = chance;
    this.causes = causes;
    this.outages = outages;
    this.slot = vfs.operations().enlist(() -> false);
    this.phaseEnd = outages.nextChange();
    this.pauseNsMax = BUSY_PAUSE_NS_MAX << chance.nextInt(2);
  }

  void end() {
    vfs.operations().retire(slot);
  }

  <T> T ask(String what, Question<T> question) throws Outcome {
    call = what;
    truncating = false;
    callNs = nowNs();
    calling = true;
    slot.begin(OperationLog.Kind.WRITE, 0, 0, vfs.clock().nowNs());
    note(what);
    try {
      return question.ask();
    } finally {
      calling = false;
      blocked = () -> false;
      if (nowNs() - callNs > BUSY_PAUSE_NS_MAX) {
        note(what + " returns");
      }
    }
  }

  void run(String what, Action action) throws Outcome {
    ask(
        what,
        () -> {
          action.run();
          return true;
        });
  }

  /** The present call is a truncation, which gets EIO behind a dropped creation (P32). */
  void onTruncating() {
    truncating = true;
  }

  /** The next call may wait for as long as this holds. */
  void mayWaitWhile(BooleanSupplier reason) {
    blocked = reason;
  }

  void checkWait() {
    if (blocked.getAsBoolean()) {
      callNs = nowNs();
    }
    Check.that(!calling || !outages.isOverdue(mount, callNs), "%s waits too long: %s", name, call);
  }

  /** The last call has failed. That needs a cause for one of these subjects. */
  void onFailed(Outcome failure, List<Object> subjects) {
    List<Object> all = new ArrayList<>(subjects);
    if (truncating && failure.code() == ErrorCode.IO_ERROR) {
      all.add(Causes.Scope.REMOVALS);
    }
    causes.onHarm(
        name + " gets " + failure.code() + " (" + failure.getMessage() + "): " + call, all);
  }

  /**
   * Pauses, and returns whether another step follows. A program takes only a few steps after each
   * beginning and end of an outage, so that a long one costs little.
   */
  boolean awaitStep() {
    while (true) {
      if (phaseEnd.isDone()) {
        phaseEnd = outages.nextChange();
        stepsLeft = chance.nextInt(6);
        pauseNsMax =
            outages.areOver() || chance.nextBoolean()
                ? BUSY_PAUSE_NS_MAX << chance.nextInt(6)
                : SLOW_PAUSE_NS_MAX;
      }
      if (stepsLeft-- > 0) {
        mount.fibers().await(phaseEnd, 1 + chance.nextLong(pauseNsMax));
        return true;
      }
      if (outages.areOver()) {
        return false;
      }
      await(phaseEnd);
    }
  }

  <T> T await(CompletableFuture<T> future) {
    Check.that(mount.fibers().await(future, TimeUnit.DAYS.toNanos(1)), "%s hangs", name);
    return future.join();
  }

  void sleepUpTo(int ms) {
    mount.fibers().sleep(1 + chance.nextLong(TimeUnit.MILLISECONDS.toNanos(ms)));
  }

  Attributes lookup(long directory, String entry) throws Outcome {
    return ask("lookup of " + entry, () -> vfs.lookup(directory, bytes(entry)));
  }

  Optional<Attributes> find(long directory, String entry) throws Outcome {
    try {
      return Optional.of(lookup(directory, entry));
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      return Optional.empty();
    }
  }

  Files.Created create(long directory, String entry, OpenMode mode) throws Outcome {
    return ask(
        "creation of " + entry, () -> files.create(ROOT, directory, bytes(entry), 0644, mode));
  }

  long open(long inode, OpenMode mode) throws Outcome {
    return ask("open of inode " + inode, () -> files.open(ROOT, inode, mode));
  }

  byte[] read(long handle) throws Outcome {
    ByteBuffer bytes = ByteBuffer.allocate(READ_BYTES);
    int count = ask("read of inode " + files.inode(handle), () -> files.read(handle, 0, bytes));
    return Arrays.copyOf(bytes.array(), count);
  }

  byte[] readFile(long inode) throws Outcome {
    long handle = open(inode, OpenMode.READ);
    try {
      return read(handle);
    } finally {
      files.release(handle);
    }
  }

  /** The inodes by their names. */
  Map<String, Long> list(long directory) throws Outcome {
    Map<String, Long> names = new TreeMap<>();
    long handle = vfs.directories().open(directory);
    try {
      run(
          "listing of inode " + directory,
          () ->
              vfs.directories()
                  .read(
                      handle,
                      2,
                      chance.nextBoolean(),
                      (entry, inode, _, _, _) -> names.put(entry.toStringUtf8(), inode) == null));
    } finally {
      vfs.directories().release(handle);
    }
    return names;
  }

  static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  long nowNs() {
    return mount.host().time().nowNs();
  }

  void note(String what) {
    mount.host().time().note(name, what);
  }
}
