package io.lockstep.fs.handover;

import static io.lockstep.linux.MountCalls.MOUNTS;

import com.kenai.jffi.MemoryIO;
import io.lockstep.fs.fuse.Journal;
import io.lockstep.fs.fuse.KernelRequest;
import io.lockstep.fs.fuse.Mount;
import java.nio.ByteBuffer;

/**
 * The part of the state memory into which the kernel copies a request. The kernel never sends a
 * request twice, so a successor finds it only here. The notes say what makes a repetition harmless.
 *
 * <pre>
 *   one page of notes | the request
 * </pre>
 *
 * <p>Confined to the thread that has taken it.
 */
final class RequestSlot {
  private static final int PAGE_BYTES = 4096;
  static final int BYTES = PAGE_BYTES + Journal.REQUEST_BYTES;

  /**
   * So many slots keep all their pages. If a process is killed while the kernel copies a request to
   * a page that is missing, that request fails.
   */
  private static final int RESIDENT = 32;

  private static final int MADV_REMOVE = 9;

  /** How many processes have begun to serve the request. */
  final Word tries;

  /** Where the bytes of an append end; 0 = no member can have them. */
  final Word appendEnd;

  /** The number of the last change that was sent to the master; 0 = none. */
  final Word sequence;

  /** The origin of the session of that change. */
  final Word origin;

  /** The checksum of that change. */
  final Word checksum;

  final int index;
  final KernelRequest request;
  private final Word unique;

  RequestSlot(int index, ByteBuffer memory) {
    this.index = index;
    this.tries = new Word(memory, 0);
    this.appendEnd = new Word(memory, 1);
    this.sequence = new Word(memory, 2);
    this.origin = new Word(memory, 3);
    this.checksum = new Word(memory, 4);
    this.request = new KernelRequest(memory.slice(PAGE_BYTES, Journal.REQUEST_BYTES));
    this.unique = new Word(request.bytes(), 1);
  }

  long address() {
    return MemoryIO.getInstance().getDirectBufferAddress(request.bytes());
  }

  boolean isEmpty() {
    return unique.get() == 0;
  }

  /** Removes the request, and only then its notes. */
  void clear() {
    unique.set(0);
    tries.set(0);
    appendEnd.set(0);
    sequence.set(0);
  }

  /** Makes the slot ready for its first request. */
  void prepare() {
    clear();
    for (int at = 0; index < RESIDENT && at < Journal.REQUEST_BYTES; at += PAGE_BYTES) {
      request.bytes().put(at, (byte) 0);
    }
  }

  /** The slot is no longer used: gives its pages back, but none that it shares with a neighbour. */
  void retire() {
    if (index >= RESIDENT) {
      long from = address() + Math.floorMod(-address(), Mount.pageBytes());
      long end = address() + Journal.REQUEST_BYTES;
      MOUNTS.madvise(from, end - end % Mount.pageBytes() - from, MADV_REMOVE);
    }
  }
}
