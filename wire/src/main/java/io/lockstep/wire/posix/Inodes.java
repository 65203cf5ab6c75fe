package io.lockstep.wire.posix;

import com.google.protobuf.ByteString;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.AttributesOrBuilder;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.MarkRead;
import io.lockstep.wire.message.ModeAndOwner;
import io.lockstep.wire.message.SetAttributesOrBuilder;
import io.lockstep.wire.message.Timestamp;

/** Computes the attributes of new inodes, and of directories whose entries change. Immutable. */
public final class Inodes {
  public static final int SETUID = 04000;
  public static final int SETGID = 02000;
  public static final int STICKY = 01000;
  public static final int MODE_MASK = 07777;
  static final int PERMISSIONS = 0777;

  private static final int GROUP_EXECUTE = 010;

  /** As on Linux, mkdir(2) ignores setuid and setgid. setgid is inherited from the parent. */
  private static final int DIRECTORY_MODE_MASK = 01777;

  private static final int SYMLINK_MODE = 0777;
  private static final long DAY_NS = 86_400_000_000_000L;

  /** A longer target would take too much room in listings and caches. */
  private static final int SHOWN_TARGET_BYTES_MAX = 255;

  private Inodes() {}

  /** Whether some user may run this file. */
  public static boolean isExecutable(Attributes file) {
    return file.getType() == FileType.REGULAR && (file.getMode() & 0111) != 0;
  }

  /** A new inode of root, without permissions. A directory has the size of one block. */
  public static Attributes.Builder empty(long inode, long volume, FileType type, Timestamp now) {
    return Attributes.newBuilder()
        .setInode(inode)
        .setVolume(volume)
        .setType(type)
        .setNlink(type == FileType.DIRECTORY ? 2 : 1)
        .setSize(type == FileType.DIRECTORY ? Limits.BLOCK_BYTES : 0)
        .setAtime(now)
        .setMtime(now)
        .setCtime(now);
  }

  /**
   * Gives an {@link #empty} inode what its creator has asked for, and what it inherits.
   *
   * @param set the replica set, if it is a regular file
   */
  public static void fill(
      Attributes.Builder made, CreateInode asked, AttributesOrBuilder parent, long set) {
    made.setUid(asked.getCaller().getUid())
        .setGid(groupOfNew(asked.getCaller(), parent))
        .setTag(parent.getTag())
        .setMode(modeOf(asked, parent));
    if (asked.getType() != FileType.SYMLINK) {
      restrict(made, parent.getDefaultAcl(), asked.getCaller().getUmask());
    }
    switch (asked.getType()) {
      case REGULAR -> made.setSet(set);
      case SYMLINK -> made.setSize(asked.getSymlinkTarget().size());
      case CHARACTER_DEVICE, BLOCK_DEVICE -> made.setRdev(asked.getRdev());
      default -> {}
    }
  }

  /** Adds what spares a mount its questions for extended attributes and the target of a link. */
  public static void describe(Attributes.Builder inode, int xattrBytes, ByteString target) {
    inode.setXattrBytes(xattrBytes);
    if (target.size() <= SHOWN_TARGET_BYTES_MAX) {
      inode.setSymlinkTarget(target);
    }
  }

  /** Whether the inode is known to have no extended attributes, beside ACLs and capabilities. */
  public static boolean lacksXattrs(Attributes inode) {
    return inode.hasXattrBytes() && inode.getXattrBytes() == 0;
  }

  /** The inode whose attributes or extended attributes this change sets; 0 = none. */
  public static long changedBy(ApplyChanges.Change change) {
    return switch (change.getBodyCase()) {
      case SET_ATTRIBUTES -> change.getSetAttributes().getInode();
      case SET_XATTR -> change.getSetXattr().getInode();
      case REMOVE_XATTR -> change.getRemoveXattr().getInode();
      case CREATE_INODE, REMOVE_ENTRY, GIVE_BACK, CAUGHT_UP, BODY_NOT_SET -> 0;
    };
  }

  public static ModeAndOwner modeAndOwner(Attributes inode) {
    return ModeAndOwner.newBuilder()
        .setMode(inode.getMode())
        .setUid(inode.getUid())
        .setGid(inode.getGid())
        .build();
  }

  /** Gives an {@link #empty} inode its time of birth, if the cluster stores those (P19). */
  public static void maybeSetBirth(Attributes.Builder made, int level) {
    if (level >= FeatureLevel.THIRD) {
      made.setBirth(made.getCtime());
    }
  }

  /** The default list of the directory takes the place of the umask. */
  private static void restrict(Attributes.Builder made, ByteString defaults, int umask) {
    if (defaults.isEmpty()) {
      made.setMode(made.getMode() & ~(umask & PERMISSIONS));
      return;
    }
    Acl acl = new Acl(defaults);
    int mode = made.getMode() & (acl.mode() | ~PERMISSIONS);
    made.setMode(mode).setAccessAcl(acl.withMode(mode));
    if (made.getType() == FileType.DIRECTORY) {
      made.setDefaultAcl(defaults);
    }
  }

  static int groupOfNew(Caller caller, AttributesOrBuilder parent) {
    return passesGroupOn(parent) ? parent.getGid() : caller.getGid();
  }

  private static boolean passesGroupOn(AttributesOrBuilder parent) {
    return (parent.getMode() & SETGID) != 0;
  }

  private static int modeOf(CreateInode asked, AttributesOrBuilder parent) {
    if (asked.getType() == FileType.SYMLINK) {
      return SYMLINK_MODE;
    }
    if (asked.getType() == FileType.DIRECTORY) {
      return (asked.getMode() & DIRECTORY_MODE_MASK) | (parent.getMode() & SETGID);
    }
    int mode = asked.getMode() & MODE_MASK;
    int both = SETGID | GROUP_EXECUTE;
    boolean foreign =
        passesGroupOn(parent)
            && !Rights.isRoot(asked.getCaller())
            && !Rights.isInGroup(asked.getCaller(), parent.getGid());
    return foreign && (mode & both) == both ? mode & ~SETGID : mode;
  }

  /**
   * A directory has gained or lost an entry.
   *
   * @param by 1 or -1
   */
  public static void countEntry(
      Attributes.Builder directory, FileType entry, int by, Timestamp now) {
    changedAt(directory.setMtime(now), now);
    if (entry == FileType.DIRECTORY) {
      directory.setNlink(directory.getNlink() + by);
    }
  }

  /**
   * Sets ctime to now. If the ctime is ahead of now, it rises by a nanosecond, so that programs
   * which compare ctimes notice the change. The caller replaces one that is far ahead ({@link
   * ChangeTimes}).
   */
  public static void changedAt(Attributes.Builder inode, Timestamp now) {
    long before = Convert.nanos(inode.getCtime());
    inode.setCtime(Convert.nanos(now) >= before ? now : Convert.timestamp(before + 1));
  }

  /** The rule of relatime: a read counts if it is the first since a change, or within a day. */
  public static boolean isAtimeDue(AttributesOrBuilder inode, long wallTimeNs) {
    long changedNs = Math.max(Convert.nanos(inode.getMtime()), Convert.nanos(inode.getCtime()));
    return Convert.nanos(inode.getAtime()) <= Math.max(changedNs, wallTimeNs - DAY_NS);
  }

  /** Whether an earlier read moves the access time. Not if a program may have set it since. */
  public static boolean movesAtime(AttributesOrBuilder inode, MarkRead.Read read) {
    long readNs = Convert.nanos(read.getTime());
    boolean untouched =
        Convert.nanos(inode.getCtime()) <= readNs
            || (read.hasAtime() && read.getAtime().equals(inode.getAtime()));
    return untouched && isAtimeDue(inode, readNs);
  }

  /** The attributes after an earlier read. */
  public static Attributes afterRead(Attributes inode, MarkRead.Read read) {
    return movesAtime(inode, read) ? inode.toBuilder().setAtime(read.getTime()).build() : inode;
  }

  /** Clears setuid, and setgid if the group may execute: due on a write, a truncate or a chown. */
  public static void clearSetuid(Attributes.Builder inode) {
    inode.setMode(inode.getMode() & ~privileges(inode.getMode()));
  }

  /**
   * The bits of a mode that a write by any user removes. Setgid without group execute stays if the
   * writer is in the group.
   */
  public static int privileges(int mode) {
    return mode & ((mode & GROUP_EXECUTE) != 0 ? SETUID | SETGID : SETUID);
  }

  /** Whether a mount may read all of this file before a program asks (P20). */
  public static boolean isSmallFile(Attributes file) {
    long size = file.getSize();
    return file.getType() == FileType.REGULAR
        && !file.hasLayout()
        && size > 0
        && size <= Limits.AHEAD_FILE_BYTES_MAX;
  }

  /** Whether a write by some user removes a bit of this mode. */
  public static boolean hasSetId(int mode) {
    return (mode & (SETUID | SETGID)) != 0;
  }

  /** Whether a change may give a file what a write removes. A list may let the group execute. */
  public static boolean maySetPrivileges(SetAttributesOrBuilder change) {
    return hasSetId(change.getMode()) || !change.getCapability().isEmpty() || change.hasAccessAcl();
  }
}
