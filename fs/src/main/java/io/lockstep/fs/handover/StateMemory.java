package io.lockstep.fs.handover;

import static io.lockstep.linux.FailedCall.check;
import static io.lockstep.linux.MountCalls.MOUNTS;

import io.lockstep.fs.fuse.KilledMount;
import io.lockstep.fs.fuse.SyncDevice;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * The memory that outlives the process of a mount: a memfd, of which only the pages in use take
 * room.
 *
 * <pre>
 *   one page of words | 512 x {@link RequestSlot} | {@link EntryLog} | {@link ShortcutNotes} |
 *   the notes of the {@link SyncDevice}
 * </pre>
 *
 * <p>Immutable; its parts say who writes them.
 */
final class StateMemory {
  /** One for each thread that a mount may have. */
  static final int SLOTS = 512;

  /** "LSMOUNT" and the version 1. */
  private static final long FORMAT = 0x4C534D4F554E5401L;

  private static final int HEADER_BYTES = 4096;
  private static final int LOG_OFFSET = HEADER_BYTES + SLOTS * RequestSlot.BYTES;
  private static final int LOG_BYTES = 512 << 20;
  private static final int SHORTCUTS_OFFSET = LOG_OFFSET + LOG_BYTES;
  private static final int SYNC_OFFSET = SHORTCUTS_OFFSET + ShortcutNotes.BYTES;

  private final int descriptor;
  private final ByteBuffer memory;

  private StateMemory(int descriptor) throws IOException {
    this.descriptor = descriptor;
    Path path = Path.of("/proc/self/fd/" + descriptor);
    if (!Files.readSymbolicLink(path).toString().startsWith("/memfd:")) {
      throw new IOException("descriptor " + descriptor + " is not the state memory of a mount");
    }
    try (FileChannel file =
        FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      this.memory =
          file.map(FileChannel.MapMode.READ_WRITE, 0, SYNC_OFFSET + SyncDevice.NOTES_BYTES);
    }
  }

  static StateMemory create() throws IOException {
    int descriptor =
        check(
            MOUNTS.memfd_create(KilledMount.STATE_MEMORY, 0),
            "no memory for the state of the mount");
    StateMemory created = new StateMemory(descriptor);
    created.format().set(FORMAT);
    return created;
  }

  static StateMemory inherit(int descriptor) throws IOException {
    StateMemory found = new StateMemory(descriptor);
    if (found.format().get() != FORMAT) {
      throw new IOException(
          "the state of the mount has format %x, expected %x: unmount, then mount again"
              .formatted(found.format().get(), FORMAT));
    }
    return found;
  }

  int descriptor() {
    return descriptor;
  }

  Word format() {
    return new Word(memory, 0);
  }

  /** The random number by which the master knows this mount. */
  Word mount() {
    return new Word(memory, 1);
  }

  /** How many processes have written here before the current one. */
  Word predecessors() {
    return new Word(memory, 2);
  }

  /** The pid of the only process that may write here. */
  Word server() {
    return new Word(memory, 3);
  }

  /**
   * The pid of a process that waits for the server to end. That process sets it, and a server that
   * refuses clears it.
   */
  Word successor() {
    return new Word(memory, 4);
  }

  /** The origin of the session that holds the noted locks. */
  Word origin() {
    return new Word(memory, 5);
  }

  Word volume() {
    return new Word(memory, 6);
  }

  /** The inode of the mounted directory, which may have another name by now. */
  Word root() {
    return new Word(memory, 7);
  }

  /** The kernel's number of the connection. */
  Word connection() {
    return new Word(memory, 8);
  }

  RequestSlot slot(int index) {
    return new RequestSlot(
        index, memory.slice(HEADER_BYTES + index * RequestSlot.BYTES, RequestSlot.BYTES));
  }

  /** All zeros if no earlier process has taken a shortcut. */
  ByteBuffer shortcuts() {
    return memory.slice(SHORTCUTS_OFFSET, ShortcutNotes.BYTES);
  }

  /** All zeros if the mount has no such device. */
  ByteBuffer syncNotes() {
    return memory.slice(SYNC_OFFSET, SyncDevice.NOTES_BYTES);
  }

  ByteBuffer log() {
    return memory.slice(LOG_OFFSET, LOG_BYTES);
  }
}
