package io.lockstep.wire.posix;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Token;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.Timestamp;

/**
 * Executes chmod, chown, utimens, truncate, setfacl, setcap and chattr.
 *
 * <p>Tokens fence size and times: if a holder with a newer token has changed them, the request is
 * refused with STALE_TOKEN.
 *
 * <p>Confined to one mutation.
 */
public final class AttributeUpdate {
  private static final int NO_ID = -1;
  private static final int CAPABILITY_BYTES_MAX = 24;
  private static final int SPECIAL_BITS = Inodes.SETUID | Inodes.SETGID;

  private final Attributes.Builder inode;
  private final SetAttributes asked;
  private final Caller caller;

  public AttributeUpdate(Attributes.Builder inode, SetAttributes asked) {
    this.inode = inode;
    this.asked = asked;
    this.caller = asked.getCaller();
  }

  /** OK if the caller may make the change. */
  public ErrorCode check() {
    ErrorCode code = checkValues();
    if (code.isOk()) {
      code = checkFlags();
    }
    if (code.isOk()) {
      code = checkAcls();
    }
    if (code.isOk()) {
      code = checkRights();
    }
    boolean stale = changesContent() && token().isOlderThan(Convert.token(inode.getSizeToken()));
    return code.isOk() && (stale || asked.getLeaseEnded()) ? ErrorCode.STALE_TOKEN : code;
  }

  /** Makes the change, which has passed {@link #check}. Returns false if it sets nothing. */
  public boolean apply(Timestamp now) {
    if (!changesAnything()) {
      return false;
    }
    // The mode is set first, because it depends on the old owner and group.
    setMode();
    setAcls();
    setCapability();
    setOwner();
    setSize(now);
    setTimes(now);
    if (asked.hasFlags()) {
      inode.setFlags(asked.getFlags());
    }
    Inodes.changedAt(inode, now);
    return true;
  }

  private Token token() {
    return Convert.token(asked.getToken());
  }

  /** Whether the request comes from the holder of the exclusive lease. */
  private boolean changesContent() {
    return asked.hasToken() || asked.hasSize();
  }

  private boolean changesTimes() {
    return asked.hasAtime() || asked.hasMtime() || asked.getAtimeNow() || asked.getMtimeNow();
  }

  private boolean changesOwner() {
    return asked.hasUid() || asked.hasGid();
  }

  private boolean changesAnything() {
    return asked.hasMode()
        || changesOwner()
        || asked.hasSize()
        || changesTimes()
        || changesAcls()
        || asked.hasCapability()
        || asked.hasFlags();
  }

  private ErrorCode checkFlags() {
    if (asked.hasFlags()) {
      boolean carries =
          inode.getType() == FileType.REGULAR || inode.getType() == FileType.DIRECTORY;
      if (!carries || !new InodeFlags(asked.getFlags()).areSupported()) {
        return ErrorCode.NOT_SUPPORTED;
      }
    }
    return !changesAnything() || InodeFlags.of(inode).allow(asked)
        ? ErrorCode.OK
        : ErrorCode.PROTECTED;
  }

  private boolean changesAcls() {
    return asked.hasAccessAcl() || asked.hasDefaultAcl();
  }

  private ErrorCode checkAcls() {
    if (changesAcls() && inode.getType() == FileType.SYMLINK) {
      return ErrorCode.NOT_SUPPORTED;
    }
    if (!asked.getDefaultAcl().isEmpty() && inode.getType() != FileType.DIRECTORY) {
      return ErrorCode.ACCESS_DENIED;
    }
    ErrorCode code = Acl.check(asked.getAccessAcl());
    return code.isOk() ? Acl.check(asked.getDefaultAcl()) : code;
  }

  private ErrorCode checkValues() {
    if (asked.hasSize()) {
      ErrorCode code = checkSize();
      if (!code.isOk()) {
        return code;
      }
    }
    boolean noId =
        (asked.hasUid() && asked.getUid() == NO_ID) || (asked.hasGid() && asked.getGid() == NO_ID);
    boolean twoTimes =
        (asked.hasAtime() && asked.getAtimeNow()) || (asked.hasMtime() && asked.getMtimeNow());
    boolean badTime =
        !Timestamps.isValid(asked.getAtime()) || !Timestamps.isValid(asked.getMtime());
    if (noId || twoTimes || badTime || asked.getCapability().size() > CAPABILITY_BYTES_MAX) {
      return ErrorCode.INVALID_ARGUMENT;
    }
    boolean linkMode = asked.hasMode() && inode.getType() == FileType.SYMLINK;
    return linkMode ? ErrorCode.NOT_SUPPORTED : ErrorCode.OK;
  }

  private ErrorCode checkSize() {
    if (inode.getType() == FileType.DIRECTORY) {
      return ErrorCode.IS_DIRECTORY;
    }
    if (inode.getType() != FileType.REGULAR || asked.getSize() < 0 || asked.getAllocated() < 0) {
      return ErrorCode.INVALID_ARGUMENT;
    }
    long max = asked.hasLayout() ? Limits.LARGE_FILE_BYTES_MAX : Limits.FILE_BYTES_MAX;
    return asked.getSize() > max ? ErrorCode.FILE_TOO_BIG : ErrorCode.OK;
  }

  /** The part of {@link #check} that depends on the caller. */
  public ErrorCode checkRights() {
    if (caller.hasAllowedFor()) {
      return Rights.isOwner(caller, inode) ? ErrorCode.OK : ErrorCode.NOT_PERMITTED;
    }
    if (Rights.isRoot(caller)) {
      return ErrorCode.OK;
    }
    boolean owner = Rights.isOwner(caller, inode);
    if (asked.hasCapability() || asked.hasFlags() || (changesAcls() && !owner)) {
      return ErrorCode.NOT_PERMITTED;
    }
    boolean uidKept = !asked.hasUid() || (owner && asked.getUid() == inode.getUid());
    if (!uidKept || !mayChangeGroup(owner) || !mayChangeMode(owner)) {
      return ErrorCode.NOT_PERMITTED;
    }
    return owner ? ErrorCode.OK : checkTimesOfOthers();
  }

  private boolean mayChangeGroup(boolean owner) {
    int gid = asked.getGid();
    return !asked.hasGid() || (owner && (gid == inode.getGid() || Rights.isInGroup(caller, gid)));
  }

  /**
   * When a file is written, the kernel clears setuid and setgid in the name of the writer. So every
   * caller may clear these two bits.
   */
  private boolean mayChangeMode(boolean owner) {
    int mode = asked.getMode();
    boolean onlyClears =
        (mode & inode.getMode()) == mode && ((mode ^ inode.getMode()) & ~SPECIAL_BITS) == 0;
    return !asked.hasMode() || owner || onlyClears;
  }

  /**
   * Callers other than the owner may only set both times to now, and need write permission for it.
   * A truncation brings its own times.
   */
  private ErrorCode checkTimesOfOthers() {
    if (!changesTimes() || asked.hasSize()) {
      return ErrorCode.OK;
    }
    boolean touch = asked.getAtimeNow() && asked.getMtimeNow();
    if (!touch) {
      return ErrorCode.NOT_PERMITTED;
    }
    return Rights.mayWrite(caller, inode) ? ErrorCode.OK : ErrorCode.ACCESS_DENIED;
  }

  private void setMode() {
    if (asked.hasMode() || !asked.getAccessAcl().isEmpty()) {
      int mode =
          asked.hasMode()
              ? asked.getMode() & Inodes.MODE_MASK
              : (inode.getMode() & ~Inodes.PERMISSIONS) | new Acl(asked.getAccessAcl()).mode();
      int gid = asked.hasGid() ? asked.getGid() : inode.getGid();
      inode.setMode(isForeignGroup(gid) ? mode & ~Inodes.SETGID : mode);
    } else if (changesOwner() && inode.getType() != FileType.DIRECTORY) {
      boolean foreign = isForeignGroup(inode.getGid());
      Inodes.clearSetuid(inode);
      if (foreign) {
        inode.setMode(inode.getMode() & ~Inodes.SETGID);
      }
    } else if (asked.hasSize() && !Rights.isRoot(caller)) {
      Inodes.clearSetuid(inode);
    }
  }

  private void setAcls() {
    ByteString access = asked.hasAccessAcl() ? asked.getAccessAcl() : inode.getAccessAcl();
    inode.setAccessAcl(access.isEmpty() ? access : new Acl(access).withMode(inode.getMode()));
    if (asked.hasDefaultAcl()) {
      inode.setDefaultAcl(asked.getDefaultAcl());
    }
  }

  /**
   * The kernel removes them before a program's chown or truncation, if it knows of them. They must
   * outlast the owner and size that overlayfs sets on a copy.
   */
  private void setCapability() {
    if (asked.hasCapability()) {
      inode.setCapability(asked.getCapability());
    } else if (asked.hasSize() && asked.getSize() != inode.getSize()) {
      inode.clearCapability();
    }
  }

  private boolean isForeignGroup(int gid) {
    return !Rights.isRoot(caller) && !Rights.isInGroup(caller, gid);
  }

  private void setOwner() {
    if (asked.hasUid()) {
      inode.setUid(asked.getUid());
    }
    if (asked.hasGid()) {
      inode.setGid(asked.getGid());
    }
  }

  private void setSize(Timestamp now) {
    if (asked.hasSize()) {
      inode.setSize(asked.getSize()).setMtime(now);
      if (asked.hasAllocated()) {
        inode.setAllocated(asked.getAllocated());
      } else {
        inode.clearAllocated();
      }
    }
    if (changesContent() && inode.getType() == FileType.REGULAR) {
      WriterTokens.set(inode, asked.getToken(), asked.getToken());
    }
  }

  private void setTimes(Timestamp now) {
    if (asked.hasAtime() || asked.getAtimeNow()) {
      inode.setAtime(asked.getAtimeNow() ? now : Timestamps.inRange(asked.getAtime()));
    }
    if (asked.hasMtime() || asked.getMtimeNow()) {
      inode.setMtime(asked.getMtimeNow() ? now : Timestamps.inRange(asked.getMtime()));
    }
  }
}
