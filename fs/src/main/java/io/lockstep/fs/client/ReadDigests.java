package io.lockstep.fs.client;

import com.google.protobuf.ByteString;
import io.lockstep.core.Checksums;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.snapshots.SnapshotChanges;
import io.lockstep.fs.snapshots.SnapshotChanges.Digests;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Caller;
import java.nio.ByteBuffer;
import java.util.SortedMap;
import java.util.TreeMap;

/** Computes the digests of a file from ordinary reads, where no member can. Immutable. */
record ReadDigests(Vfs vfs) implements SnapshotChanges.Reader {
  private static final int UNIT = Limits.DIGEST_BYTES;

  /** The most that one step reads. */
  private static final int STEP_BYTES = 16 * UNIT;

  @Override
  public Digests read(long file, long offset, long asked) throws Outcome {
    long end =
        SnapshotTree.contains(file) ? asked : Math.min(asked, vfs.attributes(file).getSize());
    SortedMap<Long, ByteString> found = new TreeMap<>();
    Files files = vfs.files();
    long handle = files.open(Caller.getDefaultInstance(), file, OpenMode.READ);
    try {
      long at = end - offset > UNIT ? firstUnitWithData(handle, offset, end) : offset;
      for (long stop = Math.min(end, at + STEP_BYTES); at < stop; at += UNIT) {
        ByteBuffer bytes = ByteBuffer.allocate((int) Math.min(UNIT, end - at));
        while (bytes.hasRemaining()) {
          int count = files.read(handle, at + bytes.position(), bytes.slice());
          if (count == 0) {
            throw new Outcome(ErrorCode.IO_ERROR, "inode " + file + " was cut during a read");
          }
          bytes.position(bytes.position() + count);
        }
        if (!Checksums.areZeros(bytes.array())) {
          found.put(at, ByteString.copyFrom(Checksums.sha256(bytes.array())));
        }
      }
      return new Digests(found, Math.min(at, end));
    } finally {
      files.release(handle);
    }
  }

  private long firstUnitWithData(long handle, long offset, long end) throws Outcome {
    try {
      long data = vfs.files().seek(handle, offset, /* hole= */ false);
      return data - data % UNIT;
    } catch (Outcome e) {
      if (e.code() == ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS) {
        return end;
      }
      throw e;
    }
  }
}
