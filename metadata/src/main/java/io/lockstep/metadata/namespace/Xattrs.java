package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.GetXattr;
import io.lockstep.wire.message.GetXattrReply;
import io.lockstep.wire.message.ListXattr;
import io.lockstep.wire.message.ListXattrReply;
import io.lockstep.wire.message.RemoveXattr;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetXattr;
import io.lockstep.wire.posix.XattrRules;

/**
 * Reads and changes extended attributes: {@code user.} on files and directories, {@code trusted.}
 * and {@code security.} on everything. ACLs and capabilities are part of the attributes instead.
 * Immutable.
 */
final class Xattrs {
  /** Limits names and values of one inode together: more than ext4, and still a small batch. */
  static final int XATTR_BYTES_MAX = 1 << 20;

  private Xattrs() {}

  static Reply get(KvReader state, GetXattr asked) {
    Inode inode = new Rows(state).inode(asked.getInode());
    ErrorCode code = inode == null ? ErrorCode.NOT_FOUND : XattrRules.checkName(asked.getName());
    if (!code.isOk()) {
      return CommonReplies.refused(code);
    }
    byte[] value = state.get(KeyLayout.xattr(inode.id(), asked.getName()));
    if (value == null) {
      return CommonReplies.refused(ErrorCode.NO_ATTRIBUTE);
    }
    return Reply.newBuilder()
        .setGetXattr(GetXattrReply.newBuilder().setValue(ByteString.copyFrom(value)))
        .build();
  }

  static Reply list(KvReader state, ListXattr asked) {
    if (new Rows(state).inode(asked.getInode()) == null) {
      return CommonReplies.refused(ErrorCode.NOT_FOUND);
    }
    ListXattrReply.Builder reply = ListXattrReply.newBuilder();
    byte[] prefix = KeyLayout.xattrs(asked.getInode());
    state.scan(
        prefix,
        (key, _) -> {
          reply.addNames(KeyLayout.nameIn(key));
          return true;
        });
    return Reply.newBuilder().setListXattr(reply).build();
  }

  static Reply set(Change change, SetXattr asked) {
    ByteString name = asked.getName();
    Inode inode = change.inode(asked.getInode());
    Setting setting = judge(change.transaction(), inode, asked);
    if (!setting.code.isOk()) {
      return CommonReplies.refused(setting.code);
    }
    byte[] key = KeyLayout.xattr(inode.id(), name);
    change.transaction().put(key, asked.getValue().toByteArray());
    inode.addXattrBytes(setting.moreNameBytes, setting.moreBytes);
    // A smaller value must never raise the usage.
    if (setting.moreBytes >= 0 && change.level() >= FeatureLevel.SIXTH) {
      inode.chargeXattrs();
    }
    if (XattrRules.isSecurity(name) && change.level() >= FeatureLevel.THIRD) {
      inode.change().setSecurityXattrs(true);
    }
    inode.changedAt(change.now());
    return CommonReplies.attributes(change.rows().shown(inode));
  }

  /** See {@link Namespace#xattrGrowth}. */
  static long growth(KvReader state, SetXattr asked) {
    Inode inode = new Rows(state).inode(asked.getInode());
    Setting setting = judge(state, inode, asked);
    return setting.code.isOk() && setting.moreBytes > 0
        ? inode.xattrBytes() + setting.moreBytes - inode.xattrCharge()
        : 0;
  }

  /** Whether an attribute may be set, and what that adds. Immutable. */
  private record Setting(ErrorCode code, int moreNameBytes, int moreBytes) {}

  private static Setting judge(KvReader state, Inode inode, SetXattr asked) {
    ByteString name = asked.getName();
    ErrorCode code = inode == null ? ErrorCode.NOT_FOUND : XattrRules.checkName(name);
    if (code.isOk() && asked.getValue().size() > Limits.XATTR_VALUE_BYTES_MAX) {
      code = ErrorCode.ARGUMENTS_TOO_LONG;
    }
    if (code.isOk()) {
      code = XattrRules.checkMayChange(inode.attributes(), name, asked.getCaller());
    }
    if (!code.isOk()) {
      return new Setting(code, 0, 0);
    }
    byte[] old = state.get(KeyLayout.xattr(inode.id(), name));
    int moreNameBytes = old == null ? name.size() + 1 : 0;
    int moreBytes = moreNameBytes + asked.getValue().size() - (old == null ? 0 : old.length);
    if (old != null && asked.getCreate()) {
      code = ErrorCode.EXISTS;
    } else if (old == null && asked.getReplace()) {
      code = ErrorCode.NO_ATTRIBUTE;
    } else if (inode.xattrNameBytes() + moreNameBytes > Limits.XATTR_LIST_BYTES_MAX
        || inode.xattrBytes() + moreBytes > XATTR_BYTES_MAX) {
      code = ErrorCode.NO_SPACE;
    }
    return new Setting(code, moreNameBytes, moreBytes);
  }

  static Reply remove(Change change, RemoveXattr asked) {
    ByteString name = asked.getName();
    Inode inode = change.inode(asked.getInode());
    ErrorCode code = inode == null ? ErrorCode.NOT_FOUND : XattrRules.checkName(name);
    if (code.isOk()) {
      code = XattrRules.checkMayChange(inode.attributes(), name, asked.getCaller());
    }
    if (!code.isOk()) {
      return CommonReplies.refused(code);
    }
    byte[] key = KeyLayout.xattr(inode.id(), name);
    byte[] old = change.transaction().get(key);
    if (old == null) {
      return CommonReplies.refused(ErrorCode.NO_ATTRIBUTE);
    }
    change.transaction().delete(key);
    inode.addXattrBytes(-name.size() - 1, -name.size() - 1 - old.length);
    inode.changedAt(change.now());
    return CommonReplies.attributes(change.rows().shown(inode));
  }
}
