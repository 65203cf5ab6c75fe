package io.lockstep.fs.fuse;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.posix.InodeFlags;
import java.nio.ByteBuffer;

/**
 * Serves the ioctls of lsattr and chattr. The kernel only passes the flags on: it neither keeps nor
 * enforces them (P28).
 *
 * <pre>
 *   fuse_ioctl_out  result 4 | unused 12 | flags 4, or fsxattr
 *   fsxattr         flags 4 | extent size 4 | extents 4 | project 4 | extent size of copies 4 | pad 8
 * </pre>
 *
 * <p>Immutable.
 */
final class FlagOperations {
  /** An fsxattr has both flags one bit lower. */
  private static final int FSXATTR_SHIFT = 1;

  private static final int HEADER_BYTES = 16;

  private final Vfs vfs;
  private final KernelCaches caches;

  FlagOperations(Vfs vfs, KernelCaches caches) {
    this.vfs = vfs;
    this.caches = caches;
  }

  /** Puts the answer into the request's data, and returns its size. */
  int get(FuseRequest request) throws Outcome {
    int bits = vfs.attributes(caches.inode(request.node())).getFlags();
    int shown = request.ioctlCommand() == KernelRequest.GETFLAGS ? bits : bits >> FSXATTR_SHIFT;
    return emptyAnswer(request).putInt(HEADER_BYTES, shown).position();
  }

  /** The same for a change. */
  int set(FuseRequest request) throws Outcome {
    InodeFlags asked = decode(request);
    long inode = caches.inode(request.node());
    if (!asked.equals(InodeFlags.of(vfs.attributes(inode)))) {
      if (!asked.areSupported()) {
        throw new Outcome(ErrorCode.NOT_SUPPORTED, "flags " + asked.bits() + " cannot be stored");
      }
      // The kernel asks for no capability if it has just read these very flags. But another mount
      // may have set others since.
      if (!request.rights().hasEverywhere(CallerRights.CAP_LINUX_IMMUTABLE)) {
        throw new Outcome(ErrorCode.NOT_PERMITTED, "changing flags needs CAP_LINUX_IMMUTABLE");
      }
      caches.fetchStores(request.node());
      vfs.setAttributes(CallerRights.ROOT, inode, new AttributeChange().flags(asked));
    }
    return emptyAnswer(request).position();
  }

  private static InodeFlags decode(FuseRequest request) throws Outcome {
    if (request.ioctlCommand() == KernelRequest.SETFLAGS) {
      return new InodeFlags(request.ioctlWord(0));
    }
    if ((request.ioctlWord(1) | request.ioctlWord(3) | request.ioctlWord(4)) != 0) {
      throw new Outcome(ErrorCode.NOT_SUPPORTED, "there are no projects or extent sizes");
    }
    return new InodeFlags(request.ioctlWord(0) << FSXATTR_SHIFT);
  }

  private static ByteBuffer emptyAnswer(FuseRequest request) {
    int sizeBytes = HEADER_BYTES + request.ioctlAnswerBytes();
    return request.data(sizeBytes).put(new byte[sizeBytes]);
  }
}
