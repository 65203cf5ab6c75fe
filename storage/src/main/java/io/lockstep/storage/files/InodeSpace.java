package io.lockstep.storage.files;

import static io.lockstep.linux.FileCalls.FILES;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.linux.FileCalls;
import io.lockstep.linux.LibC;
import io.lockstep.wire.message.DiskInodes;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import jnr.ffi.Memory;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;
import ru.serce.jnrfuse.struct.Statvfs;

/**
 * Tells how many more files a disk can hold. Keeps a reserve of inodes, because RocksDB and each
 * start of the daemon make files. Repairs may use half of it, so that a write that only some
 * members had room for can be settled. Immutable.
 */
public final class InodeSpace {
  private static final long RESERVE_MIN = 64;
  private static final long RESERVE_MAX = 4096;

  /** On 64-bit Linux, with the spare words that {@link Statvfs} may leave out. */
  private static final int STATVFS_BYTES = 112;

  /** What the disk says. A total of 0 means no limit, as on Btrfs. */
  private record Count(long total, long free) {
    static final Count UNLIMITED = new Count(0, 0);

    long reserve() {
      return Math.clamp(total / 100, RESERVE_MIN, RESERVE_MAX);
    }
  }

  public static final InodeSpace UNLIMITED = new InodeSpace(() -> Count.UNLIMITED, "");

  private final Supplier<Count> probe;
  private final String disk;

  private InodeSpace(Supplier<Count> probe, String disk) {
    this.probe = probe;
    this.disk = disk;
  }

  public static InodeSpace of(Path directory, FileStore store) {
    if (!LibC.reaches(directory)) {
      return new InodeSpace(() -> simulated(store), "");
    }
    // Bound here, so that a daemon without the calls stops at its start.
    FileCalls calls = FILES;
    return new InodeSpace(() -> statvfs(calls, directory), disk(directory));
  }

  /** Names a filesystem by the running kernel and its device there. Copied images share a UUID. */
  public static String disk(Path directory) {
    try {
      return Files.readAllLines(Path.of("/proc/sys/kernel/random/boot_id")).getFirst()
          + "/"
          + Files.getAttribute(directory, "unix:dev");
    } catch (IOException _) {
      return "";
    }
  }

  /** If the disk does not answer, the creation of the file fails with its own reason. */
  private static Count statvfs(FileCalls calls, Path directory) {
    Pointer memory = Memory.allocate(Runtime.getSystemRuntime(), STATVFS_BYTES);
    Statvfs found = Statvfs.of(memory);
    boolean counts = calls.statvfs(directory.toString(), memory) == 0 && found.f_files.get() > 0;
    return counts ? new Count(found.f_files.get(), found.f_favail.get()) : Count.UNLIMITED;
  }

  private static Count simulated(FileStore store) {
    try {
      return new Count(
          (long) store.getAttribute("totalInodes"), (long) store.getAttribute("freeInodes"));
    } catch (IOException | UnsupportedOperationException _) {
      return Count.UNLIMITED;
    }
  }

  /** The same disk, with so many fewer free inodes. */
  public InodeSpace without(LongSupplier promised) {
    return new InodeSpace(
        () -> {
          Count now = probe.get();
          return new Count(now.total, Math.max(0, now.free - promised.getAsLong()));
        },
        disk);
  }

  public boolean hasRoom(int files) {
    Count now = probe.get();
    return now.total == 0 || now.free >= now.reserve() + files;
  }

  /** How many inodes must become free before so many new files fit. */
  public long lacking(long files) {
    Count now = probe.get();
    return now.total == 0 ? 0 : Math.max(0, now.reserve() + files - now.free);
  }

  /** All inodes, and those that clients may still use. */
  public DiskInodes available() {
    Count now = probe.get();
    return DiskInodes.newBuilder()
        .setDisk(disk)
        .setTotal(now.total)
        .setFree(Math.max(0, now.free - now.reserve()))
        .build();
  }

  /** NO_SPACE if so many new files would touch the reserve. */
  public void checkRoom(int files) throws Outcome {
    Count now = probe.get();
    check(now, now.reserve() + files);
  }

  /** NO_SPACE if a repair may not make another file. */
  public void checkRoomForRepair() throws Outcome {
    Count now = probe.get();
    check(now, now.reserve() / 2);
  }

  private static void check(Count now, long neededFree) throws Outcome {
    if (now.total > 0 && now.free < neededFree) {
      throw new Outcome(
          ErrorCode.NO_SPACE,
          "the disk of this member has too few free inodes: " + now.free + " of " + now.total);
    }
  }
}
