package io.lockstep.fs.kernel;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.kernel.Write.Route;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.posix.Rights;
import java.nio.ByteBuffer;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Executes the kernel's requests that change the bytes of an open file. A file loses setuid and
 * setgid before the change. Its capabilities are checked afterwards, when the lease shows them.
 * Immutable.
 */
public final class KernelWrites {
  /** What a mount notes of changes for its successor (P17). By default, nothing. */
  public interface Notes {
    /**
     * Whether an earlier process has appended these bytes for this request. If not, the caller
     * does.
     */
    default boolean wasAppended(ByteBuffer bytes, boolean sync) throws Outcome {
      return false;
    }

    /** A write, flush or fsync has succeeded. */
    default void onWritten() {}

    /** A truncation or an fallocate may have changed the bytes of this file. */
    default void onChanged(long inode) {}
  }

  // The modes of fallocate(2).
  public static final int KEEP_SIZE = 1;
  public static final int PUNCH_HOLE = 2;
  public static final int ZERO_RANGE = 0x10;

  private final Vfs vfs;
  private final KernelCaches caches;
  private final Notes notes;

  public KernelWrites(Vfs vfs, KernelCaches caches, Notes notes) {
    this.vfs = vfs;
    this.caches = caches;
    this.notes = notes;
  }

  /**
   * Opens a file for this thread of a program, and returns the handle.
   *
   * @param user the uid in whose share the handle counts
   * @param lost gives the bits that the file loses if it is truncated; null = the caller keeps them
   */
  public long open(
      int thread, int user, long node, OpenMode mode, @Nullable ToIntFunction<Attributes> lost)
      throws Outcome {
    if (lost == null || !mode.truncate()) {
      return caches.open(thread, user, Caller.getDefaultInstance(), node, mode);
    }
    vfs.privileges().drop(caches.inode(node), lost);
    return caches.open(thread, user, Rights.NOBODY, node, mode);
  }

  /**
   * Stores the bytes and then runs {@code answer}. Returns where the first one went.
   *
   * @param lost gives the bits that the file loses; null = the writer keeps them
   */
  public long write(
      Write write,
      ByteBuffer bytes,
      Durability durability,
      @Nullable ToIntFunction<Attributes> lost,
      Runnable answer)
      throws Outcome {
    long[] offset = new long[1];
    boolean mayAppend = caches.mayBeUnmarkedAppend(write);
    caches.write(
        write, bytes, () -> offset[0] = store(write, mayAppend, bytes, durability, lost), answer);
    return offset[0];
  }

  private long store(
      Write write,
      boolean mayAppend,
      ByteBuffer bytes,
      Durability durability,
      @Nullable ToIntFunction<Attributes> lost)
      throws Outcome {
    OpenFile file = vfs.files().get(write.handle());
    if (lost != null) {
      vfs.privileges().drop(file, lost);
    }
    long offset = write.bytes().offset();
    if (!write.append() && !mayAppend) {
      overwrite(write, bytes, durability);
    } else if (!notes.wasAppended(bytes, durability != Durability.RECEIVED)) {
      offset =
          mayAppend ? storeAtKnownEnd(write, bytes, durability) : append(write, bytes, durability);
    }
    if (write.route() != Route.MAPPING) {
      vfs.privileges().dropCapability(file);
    }
    notes.onWritten();
    return offset;
  }

  /**
   * A request does not show RWF_APPEND, and has the end that the kernel knows for its offset. The
   * flag matters only if the file ends elsewhere, so only then is /proc asked for it.
   */
  private long storeAtKnownEnd(Write write, ByteBuffer bytes, Durability durability)
      throws Outcome {
    long offset = write.bytes().offset();
    if (vfs.files().tryWriteAtEnd(write.handle(), offset, bytes, durability)) {
      return offset;
    }
    return Sender.isAppending(write.thread())
        ? append(write, bytes, durability)
        : overwrite(write, bytes, durability);
  }

  private long overwrite(Write write, ByteBuffer bytes, Durability durability) throws Outcome {
    boolean mapped = write.route() == Route.MAPPING;
    return vfs.files().write(write.handle(), write.bytes().offset(), bytes, durability, mapped);
  }

  private long append(Write write, ByteBuffer bytes, Durability durability) throws Outcome {
    return write.route() == Route.PAGES
        ? vfs.files().appendPaged(write.handle(), write.bytes(), bytes, durability)
        : vfs.files().write(write.handle(), Files.APPEND, bytes, durability, /* mapped= */ false);
  }

  /** fallocate(2); {@code lost} gives the bits that the file loses. */
  public void allocate(
      long handle, int mode, long offset, long length, ToIntFunction<Attributes> lost)
      throws Outcome {
    if ((mode & ~(KEEP_SIZE | PUNCH_HOLE | ZERO_RANGE)) != 0) {
      throw new Outcome(ErrorCode.NOT_SUPPORTED, "fallocate mode " + mode);
    }
    OpenFile file = vfs.files().get(handle);
    vfs.privileges().drop(file, lost);
    boolean keep = (mode & KEEP_SIZE) != 0;
    boolean punch = (mode & PUNCH_HOLE) != 0;
    caches.allocate(handle, offset, length, keep, punch, (mode & ZERO_RANGE) != 0);
    notes.onChanged(file.inode());
    vfs.privileges().dropCapability(file);
  }
}
