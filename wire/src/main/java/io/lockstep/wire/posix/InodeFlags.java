package io.lockstep.wire.posix;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.AttributesOrBuilder;
import io.lockstep.wire.message.SetAttributes;

/**
 * The flags of chattr(1) that an inode has, and what they allow (P28). They hold for every caller,
 * also for root. Immutable.
 *
 * @param bits with the values of Linux, as they are stored
 */
public record InodeFlags(int bits) {
  public static final int IMMUTABLE = 0x10;
  public static final int APPEND_ONLY = 0x20;
  public static final InodeFlags NONE = new InodeFlags(0);

  public static InodeFlags of(AttributesOrBuilder inode) {
    return inode.getFlags() == 0 ? NONE : new InodeFlags(inode.getFlags());
  }

  /** Fails with PROTECTED unless the flags have allowed a call. */
  public static void require(boolean allowed) throws Outcome {
    if (!allowed) {
      throw new Outcome(ErrorCode.PROTECTED, "it is immutable or append-only");
    }
  }

  public boolean areSupported() {
    return (bits & ~(IMMUTABLE | APPEND_ONLY)) == 0;
  }

  /** Whether what the inode has may change: its bytes, entries, names and attributes. */
  public boolean allowChange() {
    return bits == 0;
  }

  /** Whether a directory may gain entries, or a file may grow at its end and reserve space. */
  public boolean allowGrowth() {
    return (bits & IMMUTABLE) == 0;
  }

  /** Whether a file may be written, given whether the bytes that it has would stay. */
  public boolean allowWrite(boolean keepsBytes) {
    return keepsBytes ? allowGrowth() : allowChange();
  }

  /** Whether this directory may lose an entry, whose inode has the given flags. */
  public boolean allowRemoval(InodeFlags entry) {
    return allowChange() && entry.allowChange();
  }

  /** Whether a request that changes some attribute may be executed. */
  boolean allow(SetAttributes asked) {
    // The holder of the lease has judged a new size, and the members may have it already.
    if (allowChange() || asked.hasSize() || asked.hasLayout()) {
      return true;
    }
    if (asked.hasMode()
        || asked.hasUid()
        || asked.hasGid()
        || asked.hasAccessAcl()
        || asked.hasDefaultAcl()
        || !asked.getCapability().isEmpty()
        || asked.hasAtime()
        || asked.hasMtime()
        || asked.getAtimeNow() != asked.getMtimeNow()) {
      return false;
    }
    // Like touch(1), an append moves the times. It also removes capabilities.
    if (asked.getMtimeNow() || asked.hasCapability()) {
      return allowGrowth();
    }
    // As on ext4, no other flag changes while an inode stays immutable.
    return (bits & asked.getFlags() & IMMUTABLE) == 0 || asked.getFlags() == bits;
  }
}
