package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.QueuedXattrs;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FormerTimes;
import io.lockstep.wire.message.GetXattr;
import io.lockstep.wire.message.GetXattrReply;
import io.lockstep.wire.message.RemoveXattr;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.SetXattr;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.AttributeUpdate;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.XattrRules;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a change of attributes or extended attributes must succeed, and works out its
 * result, so that {@link WriteBehind} can answer it (P18). Immutable.
 */
record AttributesBehind(MasterCalls master, Contents contents, WriteBehind behind) {
  /**
   * Sets mode, owner or times. Returns the attributes after that, or null.
   *
   * @param asked no size, and no times of a regular file
   */
  @Nullable Attributes trySet(SetAttributes asked) throws Outcome {
    return behind.tryUpdate(
        asked.getInode(),
        Request.newBuilder().setSetAttributes(asked),
        (inode, change, now) -> {
          change.setSetAttributes(asked);
          return tryApply(inode, asked, now);
        });
  }

  /** The same for nothing but the times of a regular file, if no writer holds newer ones. */
  @Nullable Attributes trySetFileTimes(SetAttributes asked) throws Outcome {
    if (master.level() < FeatureLevel.SEVENTH) {
      return null;
    }
    return behind.tryUpdate(
        asked.getInode(),
        Request.newBuilder().setSetAttributes(asked),
        (file, change, now) -> {
          FormerTimes.Builder former =
              FormerTimes.newBuilder()
                  .setAtime(file.getAtime())
                  .setMtime(file.getMtime())
                  .setSizeToken(file.getSizeToken());
          change.setSetAttributes(asked.toBuilder().setFormerTimes(former));
          return !file.hasLayout()
              && contents.leavesTimesTo(file.build())
              && tryApply(file, asked, now);
        });
  }

  private static boolean tryApply(Attributes.Builder inode, SetAttributes asked, Timestamp now) {
    AttributeUpdate update = new AttributeUpdate(inode, asked);
    boolean allowed = update.check().isOk();
    if (allowed) {
      update.apply(now);
    }
    return allowed;
  }

  /** Under a quota, only the master knows whether the attribute fits (P47). */
  boolean trySet(SetXattr asked) throws Outcome {
    ByteString name = asked.getName();
    WriteBehind.Update update =
        (inode, change, now) -> {
          if (!mayChange(inode, name, asked.getCaller())
              || !tryNoteFormer(inode, name, change)
              || (change.hasFormerXattr() ? asked.getCreate() : asked.getReplace())) {
            return false;
          }
          int bytes = bytesWithout(inode, name, change) + name.size() + 1 + asked.getValue().size();
          change.setSetXattr(asked);
          inode.setSecurityXattrs(inode.getSecurityXattrs() || XattrRules.isSecurity(name));
          Inodes.changedAt(inode.setXattrBytes(bytes), now);
          return bytes <= Limits.XATTR_LIST_BYTES_MAX;
        };
    return !contents.hasQuota()
        && behind.tryUpdate(asked.getInode(), Request.newBuilder().setSetXattr(asked), update)
            != null;
  }

  boolean tryRemove(RemoveXattr asked) throws Outcome {
    ByteString name = asked.getName();
    WriteBehind.Update update =
        (inode, change, now) -> {
          if (!mayChange(inode, name, asked.getCaller()) || !tryNoteFormer(inode, name, change)) {
            return false;
          }
          change.setRemoveXattr(asked);
          Inodes.changedAt(inode.setXattrBytes(bytesWithout(inode, name, change)), now);
          return change.hasFormerXattr();
        };
    return behind.tryUpdate(asked.getInode(), Request.newBuilder().setRemoveXattr(asked), update)
        != null;
  }

  /** The master tells the size of the extended attributes from feature level 7 on. */
  private static boolean mayChange(Attributes.Builder inode, ByteString name, Caller caller) {
    return inode.hasXattrBytes()
        && XattrRules.checkName(name).isOk()
        && XattrRules.checkMayChange(inode.build(), name, caller).isOk();
  }

  /** If the change is late, it must not replace what another mount has set meanwhile (P32). */
  private boolean tryNoteFormer(
      Attributes.Builder inode, ByteString name, ApplyChanges.Change.Builder change) {
    Reply former = read(inode, name);
    if (Replies.isOk(former)) {
      change.setFormerXattr(former.getGetXattr().getValue());
    }
    return Replies.isOk(former) || Replies.code(former) == ErrorCode.NO_ATTRIBUTE;
  }

  private static int bytesWithout(
      Attributes.Builder inode, ByteString name, ApplyChanges.Change.Builder change) {
    int former = change.hasFormerXattr() ? name.size() + 1 + change.getFormerXattr().size() : 0;
    return inode.getXattrBytes() - former;
  }

  /** A question costs no log entry, and the delegation keeps its answer right. */
  private Reply read(Attributes.Builder inode, ByteString name) {
    QueuedXattrs queued = behind.queuedXattrs(inode.getInode());
    if (queued.sizeBytes() == inode.getXattrBytes()) {
      // The inode has no others.
      ByteString value = queued.values().get(name);
      return value == null
          ? Replies.failure(ErrorCode.NO_ATTRIBUTE, "no such extended attribute")
          : Reply.newBuilder().setGetXattr(GetXattrReply.newBuilder().setValue(value)).build();
    }
    GetXattr.Builder get = GetXattr.newBuilder().setInode(inode.getInode()).setName(name);
    try {
      return master.askAny(Request.newBuilder().setGetXattr(get).build());
    } catch (Outcome e) {
      // Nothing has changed yet, so the outcome of the change is not in doubt.
      return Replies.failure(e.code(), "the master does not answer");
    }
  }
}
