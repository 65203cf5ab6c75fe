package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.AttributeUpdate;
import io.lockstep.wire.posix.InodeFlags;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.Rights;
import org.jspecify.annotations.Nullable;

/**
 * Collects what chmod, chown, utimens and truncate change, for one call. A field that is null stays
 * as it is. Confined to the thread that makes it.
 */
public final class AttributeChange {
  private @Nullable Integer mode;
  private @Nullable Integer uid;
  private @Nullable Integer gid;
  private @Nullable Long size;
  private @Nullable Timestamp atime;
  private @Nullable Timestamp mtime;
  private boolean atimeNow;
  private boolean mtimeNow;
  private @Nullable InodeFlags flags;
  private @Nullable InlineXattr xattr;
  private ByteString xattrValue = ByteString.EMPTY;

  public AttributeChange mode(int value) {
    mode = value;
    return this;
  }

  public AttributeChange uid(int value) {
    uid = value;
    return this;
  }

  public AttributeChange gid(int value) {
    gid = value;
    return this;
  }

  public AttributeChange size(long value) {
    size = value;
    return this;
  }

  public AttributeChange atime(Timestamp value) {
    atime = value;
    return this;
  }

  public AttributeChange mtime(Timestamp value) {
    mtime = value;
    return this;
  }

  public AttributeChange atimeNow() {
    atimeNow = true;
    return this;
  }

  public AttributeChange mtimeNow() {
    mtimeNow = true;
    return this;
  }

  public AttributeChange flags(InodeFlags value) {
    flags = value;
    return this;
  }

  /** An empty value removes it. */
  AttributeChange xattr(InlineXattr which, ByteString value) {
    xattr = which;
    xattrValue = value;
    return this;
  }

  /** Whether a program has chosen the new mtime. */
  public boolean choosesMtime() {
    return mtime != null && !mtimeNow;
  }

  /** Null if the size stays. */
  public @Nullable Long newSize() {
    return size;
  }

  /** Whether it changes size, times or flags, which the holder of a file's lease keeps. */
  boolean belongsToHolder() {
    return size != null || atime != null || mtime != null || atimeNow || mtimeNow || flags != null;
  }

  boolean setsOnlyTimes() {
    return size == null
        && flags == null
        && mode == null
        && uid == null
        && gid == null
        && xattr == null;
  }

  /**
   * Whether it is a chmod, chown or setfacl that the caller may do, and that sets what the file has
   * already. Programs such as tar and cp do that to each file.
   */
  boolean changesOnlyCtime(Attributes file, Caller caller) {
    if (belongsToHolder()
        || !Rights.isOwner(caller, file)
        || (file.getMode() & PermissionBits.PRIVILEGES) != 0) {
      return false;
    }
    Attributes.Builder after = file.toBuilder();
    AttributeUpdate update =
        new AttributeUpdate(after, message(file.getInode()).setCaller(caller).build());
    return update.check().isOk()
        && update.apply(file.getCtime())
        && after.clearCtime().build().equals(file.toBuilder().clearCtime().build());
  }

  /**
   * Whether it may give the file something that a write removes.
   *
   * @param known null if the attributes are not cached
   */
  boolean setsPrivileges(@Nullable Attributes known) {
    return xattr == InlineXattr.ACCESS_ACL
        ? known == null || (known.getMode() & Inodes.SETGID) != 0
        : Inodes.maySetPrivileges(message(0));
  }

  SetAttributes.Builder message(long inode) {
    SetAttributes.Builder set =
        SetAttributes.newBuilder().setInode(inode).setAtimeNow(atimeNow).setMtimeNow(mtimeNow);
    if (mode != null) {
      set.setMode(mode);
    }
    if (uid != null) {
      set.setUid(uid);
    }
    if (gid != null) {
      set.setGid(gid);
    }
    if (size != null) {
      set.setSize(size);
    }
    if (atime != null) {
      set.setAtime(atime);
    }
    if (mtime != null) {
      set.setMtime(mtime);
    }
    if (flags != null) {
      set.setFlags(flags.bits());
    }
    if (xattr != null) {
      xattr.set(set, xattrValue);
    }
    return set;
  }

  boolean setsOwner() {
    return uid != null || gid != null;
  }
}
