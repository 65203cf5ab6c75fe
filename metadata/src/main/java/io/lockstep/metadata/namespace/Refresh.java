package io.lockstep.metadata.namespace;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.Token;
import io.lockstep.metadata.kv.StoredLevel;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.RefreshInodes.Update;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.Timestamps;
import io.lockstep.wire.posix.WriterTokens;

/** Stores the sizes and times that holders of exclusive leases report. Immutable. */
final class Refresh {
  private Refresh() {}

  /** Applies all updates, or none if one is malformed. Skips old tokens and deleted inodes. */
  static Reply refresh(Change change, RefreshInodes asked) {
    for (Update update : asked.getUpdatesList()) {
      if (!isValid(update)) {
        return CommonReplies.refused(
            ErrorCode.BAD_REQUEST,
            "inode " + update.getInode() + " with size " + update.getSize() + " or a bad time");
      }
    }
    for (Update update : asked.getUpdatesList()) {
      Inode inode = change.inode(update.getInode());
      Token token = Convert.token(update.getToken());
      if (inode != null && inode.isRegular() && !token.isOlderThan(inode.sizeToken())) {
        long formerBytes = inode.objectBytes();
        take(change, inode, outlivesCopy(inode, update) ? keepingTimes(inode, update) : update);
        if (inode.isSegment()) {
          new Segments(change).onReported(inode, formerBytes);
        }
      }
    }
    for (long closed : asked.getClosedList()) {
      onClosed(change, closed);
    }
    return Replies.OK;
  }

  /** The writer reports its bytes late, so the deletion may not have freed them all. */
  private static void onClosed(Change change, long id) {
    Inode inode = change.inode(id);
    if (inode != null
        && inode.isDead()
        && StoredLevel.of(change.transaction()) >= FeatureLevel.THIRD) {
      change.exempt(inode);
    }
  }

  /**
   * Whether an application chose the mtime after the last write to a settled copy, as tar and rsync
   * do. The time of the copy cannot tell: its bytes may have come later, from the buffer or by a
   * heal, and its member has a clock of its own. Another size shows a write that the master missed.
   */
  private static boolean outlivesCopy(Inode inode, Update update) {
    Token chosenUnder = inode.mtimeChosenUnder();
    return update.hasCopyWrittenUnder()
        && update.getSize() == inode.size()
        && !chosenUnder.equals(Token.NONE)
        && !chosenUnder.isOlderThan(Convert.token(update.getCopyWrittenUnder()));
  }

  /** Chooses the mtime again under the token of the settling, which may leave marks of its own. */
  private static Update keepingTimes(Inode inode, Update update) {
    return update.toBuilder()
        .setMtime(inode.attributes().getMtime())
        .setMtimeChosen(true)
        .clearCtime()
        .build();
  }

  private static boolean isValid(Update update) {
    return update.getSize() >= 0
        && update.getAllocated() >= 0
        && update.getSize() <= Limits.FILE_BYTES_MAX
        && Timestamps.isValid(update.getAtime())
        && Timestamps.isValid(update.getMtime())
        && Timestamps.isValid(update.getCtime());
  }

  private static void take(Change change, Inode inode, Update update) {
    Attributes.Builder attributes = inode.change().setSize(update.getSize());
    boolean settled = update.hasWriter() && change.level() >= FeatureLevel.FOURTH;
    WriterTokens.set(
        attributes, update.getToken(), settled ? update.getWriter() : update.getToken());
    inode.setAllocated(update.hasAllocated(), update.getAllocated());
    if (update.hasMtime()) {
      Token chosenUnder = update.getMtimeChosen() ? Convert.token(update.getToken()) : Token.NONE;
      inode.setMtime(Timestamps.inRange(update.getMtime()), chosenUnder);
    }
    if (update.hasAtime()) {
      attributes.setAtime(Timestamps.inRange(update.getAtime()));
    }
    if (update.hasCtime()) {
      inode.wasChangedAt(Timestamps.inRange(update.getCtime()));
    }
    if (update.getClearSetuid()) {
      Inodes.clearSetuid(inode.change());
    }
  }
}
