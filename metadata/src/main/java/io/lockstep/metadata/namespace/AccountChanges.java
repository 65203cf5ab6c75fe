package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AccountRecord;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetQuota;
import io.lockstep.wire.posix.AccountIds.Kind;
import io.lockstep.wire.posix.Timestamps;
import java.util.List;

/**
 * Sets the limits of users, groups and directories, and does the steps that follow from that (P50).
 * The volume must be a whole tree, so no revert may be under way. Confined to one operation of the
 * log.
 */
public final class AccountChanges {
  private static final long ID_MAX = 0xffff_fffeL;
  private static final int CLEARED_AT_ONCE_MAX = 4096;

  private final Change change;
  private final Ledger ledger;
  private final Tagging tagging;

  public AccountChanges(KvTransaction state, long volume, long nowNs) {
    this.change = new Change(state, Timestamps.ofWall(nowNs));
    this.ledger = change.ledger(volume);
    this.tagging = change.tagging(volume);
  }

  /** One step of about {@code rowsMax} rows, if any work is left. */
  public void advance(int rowsMax) {
    if (!ledger.isKept()) {
      ledger.tryClear(rowsMax);
    } else if (ledger.record().getWalking()) {
      tagging.walk(rowsMax);
    } else if (ledger.record().getCountedBelow() != Accounts.ALL_COUNTED) {
      ledger.count(rowsMax);
    }
    change.save();
  }

  /**
   * @param root of the volume
   */
  public Reply set(SetQuota asked, long root) {
    if (asked.getMaxBytes() < 0 || asked.getMaxFiles() < 0) {
      return refused("a limit must be below 2^63");
    }
    if (Long.compareUnsigned(asked.getUser() | asked.getGroup(), ID_MAX) > 0) {
      return refused("the number of a user or group must be at most " + ID_MAX);
    }
    if (!ledger.isKept() && !ledger.tryClear(CLEARED_AT_ONCE_MAX)) {
      return Replies.failure(ErrorCode.BUSY, "the accounts of earlier limits are being deleted");
    }
    Reply reply =
        switch (asked.getSubjectCase()) {
          case USER -> update(Kind.USER.account(asked.getUser()), asked);
          case GROUP -> update(Kind.GROUP.account(asked.getGroup()), asked);
          case EACH_USER -> update(Kind.USER.any(), asked);
          case DIRECTORY -> setAtPath(asked, root);
          case SUBJECT_NOT_SET -> refused("the request names no user, group or directory");
        };
    change.save();
    return reply;
  }

  private Reply update(long account, SetQuota asked) {
    AccountRecord before = ledger.accounts().record(account);
    AccountRecord.Builder next = before.toBuilder();
    if (asked.hasMaxBytes()) {
      next.setMaxBytes(asked.getMaxBytes());
    }
    if (asked.hasMaxFiles()) {
      next.setMaxFiles(asked.getMaxFiles());
    }
    if (!next.build().equals(before)) {
      ledger.setLimits(account, next.build());
    }
    return Replies.OK;
  }

  private Reply setAtPath(SetQuota asked, long root) {
    Inode here = change.inode(root);
    for (String name : asked.getDirectory().split("/", -1)) {
      if (name.isEmpty()) {
        continue;
      }
      Dentry entry = change.dentry(here, ByteString.copyFromUtf8(name));
      if (entry == null) {
        return Replies.failure(
            ErrorCode.NOT_FOUND,
            "directory %s has no entry '%s': give the path from the root of the volume"
                .formatted(path(here.id()), name));
      }
      if (!entry.isDirectory()) {
        return Replies.failure(
            ErrorCode.NOT_DIRECTORY,
            "'%s' in %s is not a directory: give a directory, by a path without symbolic links"
                .formatted(name, path(here.id())));
      }
      here = change.inode(entry.inode());
    }
    return here.isVolumeRoot()
        ? refused(
            "this is the whole volume: set its limit with lockstep volume set NAME --quota SIZE")
        : setAt(here, asked);
  }

  private Reply setAt(Inode directory, SetQuota asked) {
    if (tagging.hasLimit(directory)) {
      Reply reply = update(Kind.DIRECTORY.account(directory.tag()), asked);
      tagging.onLimitsChanged(directory);
      return reply;
    }
    long outer = tagging.topAt(directory);
    if (asked.getMaxBytes() == 0 && asked.getMaxFiles() == 0) {
      return outer == 0
          ? Replies.OK
          : refused(
              "%s has no quota of its own: to remove the one that applies, name %s"
                  .formatted(path(directory.id()), path(outer)));
    }
    if (outer != 0) {
      return nested(directory.id(), outer, outer);
    }
    List<AccountRow> others = tagging.directories();
    for (AccountRow other : others) {
      if (change.rows().isAtOrAbove(directory.id(), other.getDirectory())) {
        return nested(other.getDirectory(), directory.id(), other.getDirectory());
      }
    }
    if (others.size() == Tagging.DIRECTORIES_MAX) {
      return refused(
          others.size() + " directories have quotas, and a volume can have no more: remove one");
    }
    tagging.begin(directory, asked.getMaxFiles(), asked.getMaxBytes());
    return Replies.OK;
  }

  private Reply nested(long inner, long outer, long limited) {
    return refused(
        "%s is inside %s, and quotas of directories do not nest: first remove that of %s"
            .formatted(path(inner), path(outer), path(limited)));
  }

  private String path(long directory) {
    return change.rows().path(change.inode(directory)).toStringUtf8();
  }

  private static Reply refused(String why) {
    return Replies.failure(ErrorCode.INVALID_ARGUMENT, why);
  }
}
