package io.lockstep.simulation.work;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.check.History;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.FileType;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.Random;

/**
 * One application thread on one mount: repeats randomly chosen work until the workload is done.
 * Confined to its fiber.
 */
public final class Application {
  public static final Caller CALLER = Caller.getDefaultInstance();

  private static final long PAUSE_NS_MAX = 40_000_000;
  private static final long LONG_PAUSE_NS_MAX = 3_000_000_000L;
  private static final long RETRY_NS = 300_000_000;

  /** One kind of work. */
  interface Work {
    /** Does one operation, or a few that belong together. */
    void step();

    /** Whether its checks allow a call to fail without a fault. */
    default boolean mayBeKilled() {
      return true;
    }

    /** Closes what is open. No step follows. */
    void end();
  }

  public final MountNode mount;
  final Progress progress;
  final History history;
  final VirtualTime time;
  public final Random chance;

  /** The name in the history. All applications of one run of a mount share it and die together. */
  final String client;

  /** Whether a new name, or a change of attributes, may be lost until the next fsync (P18). */
  final boolean namesBehind;

  /** Whether its truncations also set the mode, and so wait for the log (I15). */
  final boolean logsTruncations;

  private final String name;
  private final Vfs vfs;

  /** Empty if calls have deadlines. */
  private Optional<HardMountCalls> calls = Optional.empty();

  private int syncedWrites;

  Application(Run run, Progress progress, MountNode mount, String name) {
    this.progress = progress;
    this.history = run.history();
    this.mount = mount;
    this.time = mount.host().time();
    this.name = name;
    this.vfs = mount.vfs();
    this.client = mount.host().name() + "#" + mount.run();
    this.chance = run.chance().stream(name);
    this.namesBehind = run.variants().hasNamesBehind();
    this.logsTruncations = run.chance().oneIn("entries of truncations", 2);
  }

  String name() {
    return name;
  }

  public Vfs vfs() {
    return vfs;
  }

  long root() {
    return vfs.options().root();
  }

  public static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  /** Opens a file in the root of the volume and creates it if necessary. Null if that fails. */
  Files.Created open(String name) {
    return open(name, OpenMode.READ_WRITE);
  }

  Files.Created open(String name, OpenMode mode) {
    try {
      return vfs.files().create(CALLER, root(), bytes(name), 0644, mode);
    } catch (Outcome e) {
      fail("open of " + name, e);
      return null;
    }
  }

  /**
   * Creates a file ahead of the faults if they could take a new name back. Otherwise the
   * applications race to create it.
   */
  void secureName(String file) {
    if (namesBehind) {
      try {
        vfs.makeNode(CALLER, root(), bytes(file), FileType.REGULAR, 0644, 0);
      } catch (Outcome e) {
        Check.that(e.code() == ErrorCode.EXISTS, "nothing is wrong yet: %s", e);
      }
    }
  }

  /**
   * As {@link Files#write}, on the way that a request of the kernel takes. Synced writes have
   * O_DSYNC and O_SYNC in turn.
   */
  long write(long handle, long offset, ByteBuffer bytes, boolean sync) throws Outcome {
    Durability durability = Durability.RECEIVED;
    if (sync) {
      durability = syncedWrites++ % 2 == 0 ? Durability.DATA : Durability.DATA_AND_TIMES;
    }
    return mount.kernel(() -> {}).write(handle, offset, bytes, durability);
  }

  /** Runs all that this application does, on its fiber. */
  void live(Runnable task) {
    if (vfs != null && vfs.waits().isHard()) {
      calls = Optional.of(new HardMountCalls(vfs, progress, chance));
    }
    try {
      task.run();
    } finally {
      calls.ifPresent(HardMountCalls::close);
    }
  }

  /** Does random steps until the workload is done, then closes everything. */
  void run(Work... works) {
    while (!progress.isDone()) {
      Work work = works[chance.nextInt(works.length)];
      progress.onBegin();
      calls.ifPresent(each -> each.begin(work.mayBeKilled()));
      work.step();
      calls.ifPresent(each -> each.begin(false));
      progress.onEnd();
      long pauseNsMax = chance.nextInt(5) == 0 ? LONG_PAUSE_NS_MAX : PAUSE_NS_MAX;
      sleep(1 + (long) (chance.nextDouble() * pauseNsMax));
    }
    for (Work work : works) {
      work.end();
    }
  }

  public void sleep(long durationNs) {
    mount.fibers().sleep(durationNs);
  }

  /** Whether the last call was given up, so that no program gets its result. */
  boolean isKilled() {
    return calls.map(HardMountCalls::isKilled).orElse(false);
  }

  /** Counts and notes a failed operation, then pauses. */
  void fail(String what, Outcome failure) {
    progress.onFailure();
    time.note(name, what + " failed: " + failure.code() + " " + failure.getMessage());
    calls.ifPresent(each -> each.onFailed(what, failure));
    sleep(RETRY_NS);
  }

  void note(String what) {
    time.note(name, what);
  }
}
