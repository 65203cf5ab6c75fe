package io.lockstep.wire.posix;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;

/** Says which extended attributes exist, and who may change them. Immutable. */
public final class XattrRules {
  private static final ByteString USER = ByteString.copyFromUtf8("user.");
  private static final ByteString TRUSTED = ByteString.copyFromUtf8("trusted.");
  private static final ByteString SECURITY = ByteString.copyFromUtf8("security.");

  private XattrRules() {}

  public static boolean isSecurity(ByteString name) {
    return name.startsWith(SECURITY);
  }

  public static ErrorCode checkName(ByteString name) {
    if (name.isEmpty() || name.size() > Limits.XATTR_NAME_BYTES_MAX) {
      return ErrorCode.OUT_OF_RANGE;
    }
    if (EntryNames.contains(name, '\0')) {
      return ErrorCode.BAD_REQUEST;
    }
    for (ByteString prefix : new ByteString[] {USER, TRUSTED, SECURITY}) {
      if (name.startsWith(prefix)) {
        return name.size() > prefix.size() ? ErrorCode.OK : ErrorCode.INVALID_ARGUMENT;
      }
    }
    return ErrorCode.NOT_SUPPORTED;
  }

  public static ErrorCode checkMayChange(Attributes inode, ByteString name, Caller caller) {
    if (!InodeFlags.of(inode).allowChange()) {
      return ErrorCode.PROTECTED;
    }
    if (!name.startsWith(USER)) {
      return Rights.isRoot(caller) ? ErrorCode.OK : ErrorCode.NOT_PERMITTED;
    }
    boolean directory = inode.getType() == FileType.DIRECTORY;
    boolean sticky = directory && (inode.getMode() & Inodes.STICKY) != 0;
    boolean carriesUser = inode.getType() == FileType.REGULAR || directory;
    boolean allowed = carriesUser && (!sticky || Rights.isOwner(caller, inode));
    return allowed ? ErrorCode.OK : ErrorCode.NOT_PERMITTED;
  }
}
