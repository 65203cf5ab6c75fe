package io.lockstep.wire.posix;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;

/** Checks names of directory entries: any bytes but '/' and NUL. Immutable. */
public final class EntryNames {
  public static final ByteString SELF = ByteString.copyFromUtf8(".");
  public static final ByteString PARENT = ByteString.copyFromUtf8("..");

  private EntryNames() {}

  /** Whether it is "." or "..": every directory has them, and no request can change them. */
  public static boolean isSpecial(ByteString name) {
    return name.equals(SELF) || name.equals(PARENT);
  }

  /** Returns OK, NAME_TOO_LONG, or BAD_REQUEST for a name that no path can contain. */
  public static ErrorCode check(ByteString name) {
    if (name.isEmpty() || contains(name, '/') || contains(name, '\0')) {
      return ErrorCode.BAD_REQUEST;
    }
    return name.size() > Limits.NAME_BYTES_MAX ? ErrorCode.NAME_TOO_LONG : ErrorCode.OK;
  }

  public static boolean contains(ByteString bytes, char wanted) {
    for (int i = 0; i < bytes.size(); i++) {
      if (bytes.byteAt(i) == wanted) {
        return true;
      }
    }
    return false;
  }
}
