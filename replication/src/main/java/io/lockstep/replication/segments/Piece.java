package io.lockstep.replication.segments;

import io.lockstep.core.Outcome;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.reads.FileReads;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.message.AllocateObject;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.Segment;
import java.nio.ByteBuffer;
import java.util.function.Consumer;

/** The object of one inode, at its own offsets. The methods block the thread of their caller. */
public interface Piece {
  /** Finds the pieces of a mount. Each {@code open} is ended by one {@code close}. */
  interface Table {
    Piece open(Segment segment);

    void close(Segment segment);

    /** A number that rises when a replica set has reopened, and its losses are counted (P3). */
    long reopenings();
  }

  /** The bytes that a write has taken from its quotas. */
  interface Charge {
    Charge NONE = () -> {};

    /** The write has ended, so its file counts the blocks from now on. */
    void end();
  }

  FileWrites file();

  FileReads reads();

  /**
   * The same piece, for the parts of an operation that owns its lease, and starts them on the
   * agent.
   */
  Piece under(Consumer<LockOp<?>> owner);

  /** Takes the blocks that a write adds from the quota, or throws QUOTA_EXCEEDED. -1 is the end. */
  Charge charge(long offset, int length) throws Outcome;

  /** What this mount knows to be left of the tightest quota. Huge without one. Never blocks. */
  long quotaRoomBytes();

  /** Writes at most one payload, and returns where. An offset of -1 appends. */
  long write(long offset, ByteBuffer bytes, Durability durability, Descriptor.Begun begun)
      throws Outcome;

  long seek(long offset, boolean hole) throws Outcome;

  void allocate(AllocateObject what, Descriptor.Begun begun) throws Outcome;

  /** Throws if the quota or the disks of the volume cannot take so many more bytes. */
  void checkRoom(long volume, long bytes) throws Outcome;

  <T> T perform(LockOp<T> op) throws Outcome;
}
