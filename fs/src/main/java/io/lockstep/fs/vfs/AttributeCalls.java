package io.lockstep.fs.vfs;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.replication.writes.Resize;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.AttributeUpdate;

/**
 * Decides who makes a change of attributes. Size and times of a file belong to the holder of its
 * lease, so they are changed through its content. So are setuid, setgid and capabilities, because
 * the holder relies on their absence. The master changes everything else, and the times of a file
 * that nobody is writing if they are written behind (P18). Immutable.
 */
final class AttributeCalls {
  private final Lookups lookups;
  private final InodeAttributes inodes;
  private final Names names;
  private final NameChanges changes;
  private final AttributesBehind behind;
  private final HolderAttributes holder;

  AttributeCalls(
      Lookups lookups,
      Names names,
      NameChanges changes,
      AttributesBehind behind,
      HolderAttributes holder) {
    this.lookups = lookups;
    this.inodes = lookups.inodes();
    this.names = names;
    this.changes = changes;
    this.behind = behind;
    this.holder = holder;
  }

  /**
   * Returns the attributes after the change. The caller has checked that the inode is writable.
   *
   * @param handle of this inode, or {@link Files#NO_HANDLE}
   */
  Attributes set(Caller caller, long inode, long handle, AttributeChange change) throws Outcome {
    Attributes after = change(caller, inode, handle, change);
    if (change.setsOwner()) {
      holder.onAttributesSet(after);
    }
    if (names.queue() != null) {
      names.queue().copies().onAttributesSet(after);
    }
    return after;
  }

  private Attributes change(Caller caller, long inode, long handle, AttributeChange change)
      throws Outcome {
    InodeAttributes.Moment asked = inodes.now();
    Attributes known = names.attributes(inode);
    if (known != null
        && names.queue() != null
        && change.changesOnlyCtime(known, caller)
        && inodes.isWriting(known)
        && holder.tryMarkChanged(known)) {
      return asked.showChanged(known, false);
    }
    SetAttributes.Builder set = change.message(inode).setCaller(caller);
    if (set.hasAtime()) {
      names.reads().forget(inode);
    }
    if (change.belongsToHolder() || change.setsPrivileges(known)) {
      Attributes now = lookups.attributes(inode);
      if (now.getType() == FileType.REGULAR) {
        return changeContent(asked, now, set.build(), handle, change.setsOnlyTimes());
      }
    }
    Attributes answered = set.hasSize() || set.hasFlags() ? null : behind.trySet(set.build());
    return lookups.onSeen(
        answered == null
            ? changes.sendAndShow(Request.newBuilder().setSetAttributes(set), inodes.now())
            : asked.showChanged(answered, false));
  }

  private Attributes changeContent(
      InodeAttributes.Moment asked,
      Attributes now,
      SetAttributes set,
      long handle,
      boolean onlyTimes)
      throws Outcome {
    // The master does not see the times that the holder keeps.
    ErrorCode rights = new AttributeUpdate(now.toBuilder(), set).checkRights();
    if (!rights.isOk()) {
      throw new Outcome(rights, "the file belongs to user " + now.getUid());
    }
    if (holder.trySetTimes(now, set, handle)) {
      return asked.showChanged(now, false);
    }
    if (Resize.isPlain(set)) {
      return holder.truncate(now, set, handle);
    }
    Attributes answered = onlyTimes ? behind.trySetFileTimes(set) : null;
    if (answered != null) {
      return asked.showChanged(answered, false);
    }
    NameChanges.Execution byContent =
        _ -> {
          Attributes after = holder.setAttributes(now, set, handle);
          return new NameChanges.Result(NameChanges.replyWith(after), null);
        };
    Reply reply = changes.run(Request.newBuilder().setSetAttributes(set), byContent).reply();
    return reply.getAttributes().getAttributes();
  }
}
