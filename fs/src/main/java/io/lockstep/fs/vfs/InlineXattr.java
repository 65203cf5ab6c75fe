package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.SetAttributes;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The extended attributes that are part of {@link Attributes}. The kernel asks for them all the
 * time, and so leases cover them. Immutable.
 */
public enum InlineXattr {
  /** Who may use the inode. */
  ACCESS_ACL("system.posix_acl_access"),
  /** What new inodes in a directory inherit. */
  DEFAULT_ACL("system.posix_acl_default"),
  /** What a program may do that is started from the file. */
  CAPABILITY("security.capability");

  final ByteString key;

  InlineXattr(String name) {
    this.key = ByteString.copyFromUtf8(name);
  }

  /** Null for any other name. */
  public static @Nullable InlineXattr named(ByteString name) {
    return Arrays.stream(values()).filter(each -> each.key.equals(name)).findAny().orElse(null);
  }

  /** Empty if the inode has none. */
  ByteString in(Attributes inode) {
    return switch (this) {
      case ACCESS_ACL -> inode.getAccessAcl();
      case DEFAULT_ACL -> inode.getDefaultAcl();
      case CAPABILITY -> inode.getCapability();
    };
  }

  void set(SetAttributes.Builder change, ByteString value) {
    switch (this) {
      case ACCESS_ACL -> change.setAccessAcl(value);
      case DEFAULT_ACL -> change.setDefaultAcl(value);
      case CAPABILITY -> change.setCapability(value);
    }
  }
}
