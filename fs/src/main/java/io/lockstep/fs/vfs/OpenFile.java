package io.lockstep.fs.vfs;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateInode;
import org.jspecify.annotations.Nullable;

/**
 * What a handle of a regular file stands for. Immutable.
 *
 * @param set the replica set of the file; 0 in a snapshot
 * @param creation null unless this handle has created the file without the master (P18)
 */
public record OpenFile(
    long inode,
    long set,
    FileContent content,
    Descriptor descriptor,
    OpenMode mode,
    @Nullable Creation creation) {
  /** How and when a file was created. */
  public record Creation(Attributes attributes, CreateInode asked, long atNs) {}

  OpenFile createdAs(Creation created) {
    return new OpenFile(inode, set, content, descriptor, mode, created);
  }

  /**
   * Whether it writes with O_DIRECT, and was open at a loss. Its fsync then never succeeds again
   * (P45): such programs take a write that has returned for stored, and only repeat the fsync. qemu
   * would go on to write tables that rely on lost ones.
   */
  public boolean hasLostDirectWrites() {
    return mode.direct() && mode.write() && descriptor.wasOpenAtLoss(content.losses());
  }

  /** Asks for the content of a file. */
  interface Question<T> {
    T ask() throws Outcome;
  }

  /**
   * Fails if a lock that was taken through this descriptor is lost. Fails each time, not only once:
   * the kernel may swallow the first error, because it belongs to a read-ahead.
   */
  void checkLocks() throws Outcome {
    check(descriptor.begin());
  }

  /**
   * Does something for which the application may rely on a lock. A mount that was suspended may
   * learn only meanwhile that the lock is lost.
   */
  <T> T underLocks(Question<T> question) throws Outcome {
    Descriptor.Begun begun = descriptor.begin();
    check(begun);
    T answer = question.ask();
    check(begun);
    return answer;
  }

  private static void check(Descriptor.Begun begun) throws Outcome {
    if (!begun.hasItsLocks()) {
      throw new Outcome(ErrorCode.IO_ERROR, "a lock of this descriptor was lost");
    }
  }
}
