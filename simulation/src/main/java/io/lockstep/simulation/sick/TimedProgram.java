package io.lockstep.simulation.sick;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.wire.message.Caller;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Saves files, and reads and overwrites those of all mounts. Confined to the simulation and its
 * fibers.
 */
final class TimedProgram {
  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final int[] SIZES = {100, 4 << 10, 20 << 10, 140 << 10};

  /** A synced file. Each later write repeats its bytes. */
  record Saved(long inode, long set, long createdNs, ByteString bytes) {}

  private interface Call<T> {
    T run() throws Outcome;
  }

  private interface Action {
    void run() throws Outcome;
  }

  private final MountNode mount;
  private final Files files;
  private final String name;
  private final Random random;
  private final List<Saved> saved;
  private OperationLog.Slot slot;
  private String call = "";
  private long callNs;

  /**
   * @param saved shared by the programs that use each other's files
   */
  TimedProgram(MountNode mount, String name, Random random, List<Saved> saved) {
    this.mount = mount;
    this.files = mount.vfs().files();
    this.name = name;
    this.random = random;
    this.saved = saved;
  }

  /**
   * @param mayFail whether its machine is cut off, so that others may take its files
   */
  void runWhile(BooleanSupplier goesOn, boolean mayFail) {
    slot = mount.vfs().operations().enlist(() -> false);
    while (goesOn.getAsBoolean()) {
      try {
        step();
      } catch (Outcome e) {
        Check.that(mayFail, "%s gets %s: %s", name, e.code(), e.getMessage());
      }
      mount.fibers().sleep(1 + random.nextLong(TimeUnit.SECONDS.toNanos(4)));
    }
    mount.vfs().operations().retire(slot);
  }

  void checkWait(long seconds) {
    Check.that(
        call.isEmpty() || nowNs() - callNs <= TimeUnit.SECONDS.toNanos(seconds),
        "%s waits for over %d s on a healthy machine: %s",
        name,
        seconds,
        call);
  }

  private void step() throws Outcome {
    if (saved.isEmpty() || random.nextInt(3) == 0) {
      create();
      return;
    }
    use(
        saved.get(saved.size() - 1 - random.nextInt(Math.min(saved.size(), 6))),
        random.nextBoolean());
  }

  /** Reads each file that was saved so far, in place of other work. */
  void readAll() {
    slot = mount.vfs().operations().enlist(() -> false);
    try {
      for (Saved file : List.copyOf(saved)) {
        use(file, /* writes= */ false);
      }
    } catch (Outcome e) {
      throw Check.unreachable("%s gets %s: %s", name, e.code(), e.getMessage());
    }
    mount.vfs().operations().retire(slot);
  }

  private void use(Saved file, boolean writes) throws Outcome {
    long handle =
        ask(
            "open of " + file.inode,
            () -> files.open(ROOT, file.inode, writes ? OpenMode.READ_WRITE : OpenMode.READ));
    try {
      if (writes) {
        save(handle, file.bytes);
      } else {
        ByteBuffer found = ByteBuffer.allocate(file.bytes.size() + 1);
        int count = ask("read", () -> files.read(handle, 0, found));
        Check.that(
            ByteString.copyFrom(found.array(), 0, count).equals(file.bytes),
            "%s reads wrong bytes from %d",
            name,
            file.inode);
      }
    } finally {
      run("close", () -> files.release(handle));
    }
  }

  private void create() throws Outcome {
    long beganNs = nowNs();
    byte[] noise = new byte[SIZES[random.nextInt(SIZES.length)]];
    random.nextBytes(noise);
    ByteString bytes = ByteString.copyFrom(noise);
    ByteString entry = ByteString.copyFromUtf8(name + "-" + beganNs);
    Files.Created made =
        ask(
            "create",
            () ->
                files.create(ROOT, mount.vfs().options().root(), entry, 0644, OpenMode.READ_WRITE));
    try {
      save(made.handle(), bytes);
      saved.add(
          new Saved(made.attributes().getInode(), made.attributes().getSet(), beganNs, bytes));
    } finally {
      run("close", () -> files.release(made.handle()));
    }
  }

  private void save(long handle, ByteString bytes) throws Outcome {
    run(
        "write of " + bytes.size() + " bytes",
        () -> files.write(handle, 0, ByteBuffer.wrap(bytes.toByteArray()), /* sync= */ false));
    run("fsync", () -> files.fsync(handle, /* times= */ true));
  }

  private void run(String what, Action action) throws Outcome {
    ask(
        what,
        () -> {
          action.run();
          return true;
        });
  }

  private <T> T ask(String what, Call<T> body) throws Outcome {
    call = what;
    callNs = nowNs();
    slot.begin(OperationLog.Kind.WRITE, 0, 0, mount.host().nowNs());
    try {
      return body.run();
    } finally {
      call = "";
      mount.host().time().note(name, what + " took " + (nowNs() - callNs) / 1_000_000 + " ms");
    }
  }

  private long nowNs() {
    return mount.host().time().nowNs();
  }
}
