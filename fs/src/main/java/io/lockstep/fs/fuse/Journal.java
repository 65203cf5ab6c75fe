package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.kernel.HeldNodes;
import io.lockstep.fs.kernel.KernelWrites;
import io.lockstep.wire.message.LockHolder;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Notes what another process needs to go on with this mount (P17). The default methods note
 * nothing, for a mount that ends with its process. Methods about a request are called on its
 * thread, before the kernel has the answer. Safe for threads.
 */
public interface Journal extends KernelWrites.Notes, HeldNodes.Notes {
  Journal NONE = new Journal() {};

  /** The room that one request needs. */
  int REQUEST_BYTES = FuseRequest.BYTES_MAX;

  /**
   * A connection that an earlier process has served. Immutable.
   *
   * @param device the descriptor of /dev/fuse
   * @param number the kernel's number of the connection
   * @param init the kernel's first request
   * @param requests so many of the next slots hold a request already
   * @param syncDevice is being served already
   */
  record Connection(
      int device, long number, ByteString init, int requests, Optional<SyncDevice> syncDevice) {}

  /** The memory in which one thread receives its requests. Confined to that thread. */
  interface Slot {
    long address();

    /**
     * Whether the slot now holds a request of an earlier process, so that the kernel must not be
     * asked.
     */
    default boolean takeInherited() {
      return false;
    }

    /** Runs the code that serves the request in this slot. */
    default void serve(Runnable code) {
      code.run();
    }

    void close();
  }

  default Slot takeSlot() {
    ThreadBuffer buffer = new ThreadBuffer(REQUEST_BYTES);
    return new Slot() {
      @Override
      public long address() {
        return buffer.address();
      }

      @Override
      public void close() {
        buffer.close();
      }
    };
  }

  /** The memory for the {@link SyncDevice} of a new mount. */
  default ByteBuffer syncNotes() {
    return ByteBuffer.allocateDirect(SyncDevice.NOTES_BYTES);
  }

  /** Another thread will answer the request, and then run the result. */
  default Runnable onDeferred() {
    return () -> {};
  }

  default void onOpened(long handle) throws Outcome {}

  /** By any thread. */
  default void onLockHolder(long handle, LockHolder holder) {}

  default void onDirectoryOpened(long handle, long inode) {}
}
