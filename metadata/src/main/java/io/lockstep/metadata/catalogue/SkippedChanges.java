package io.lockstep.metadata.catalogue;

import com.google.protobuf.ByteString;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.kv.StoredLevel;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.ApplyChangesReply;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.GetXattr;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.posix.Inodes;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides which late changes of a reclaiming session are skipped, from feature level 5 on (P32):
 *
 * <ul>
 *   <li>the removal of a name that another mount has seen, and of the directories above it;
 *   <li>a creation that needs such a name, and each change of or in that dropped inode;
 *   <li>each removal after a dropped creation, which may have been the copy of the removed file;
 *   <li>from level 7 on, a change of attributes after another mount has set mode, owner or that
 *       extended attribute, and whatever the changes of other mounts have made impossible.
 * </ul>
 *
 * Confined to the execution of one batch.
 */
final class SkippedChanges {
  private final Namespace namespace;
  private final KvTransaction state;
  private final long session;
  private final Set<Long> dropped;
  private final ApplyChangesReply.Builder reply;

  SkippedChanges(
      Namespace namespace,
      KvTransaction state,
      SessionRecord reclaimer,
      ApplyChangesReply.Builder reply) {
    this.namespace = namespace;
    this.state = state;
    this.session = reclaimer.getSession();
    this.dropped = new HashSet<>(reclaimer.getDroppedList());
    this.reply = reply;
  }

  /** Whether late changes go on in a directory that another mount has changed. */
  static boolean coversWriters(KvReader state) {
    return StoredLevel.of(state) >= FeatureLevel.SEVENTH;
  }

  boolean trySkip(int index, ApplyChanges.Change change) {
    boolean skips =
        switch (change.getBodyCase()) {
          case REMOVE_ENTRY -> tryKeep(change.getRemoveEntry());
          case CREATE_INODE -> tryDrop(change.getCreateInode(), change.getInode());
          case SET_ATTRIBUTES -> isLost(change);
          case SET_XATTR -> isLost(change) || hasNewValue(change, change.getSetXattr().getName());
          case REMOVE_XATTR ->
              isLost(change) || hasNewValue(change, change.getRemoveXattr().getName());
          case GIVE_BACK, CAUGHT_UP, BODY_NOT_SET -> false;
        };
    if (skips) {
      reply.addSkipped(index);
    }
    return skips;
  }

  /** The namespace has refused this change, perhaps because its directory is gone. */
  boolean trySkipRefused(int index, ApplyChanges.Change change) {
    boolean skips =
        coversWriters(state) && (!change.hasCreateInode() || tryDropNumber(change.getInode()));
    if (skips) {
      reply.addSkipped(index);
    }
    return skips;
  }

  private boolean isLost(ApplyChanges.Change change) {
    return dropped.contains(Inodes.changedBy(change)) || isOvertaken(change);
  }

  private boolean hasNewValue(ApplyChanges.Change change, ByteString name) {
    GetXattr get = GetXattr.newBuilder().setInode(Inodes.changedBy(change)).setName(name).build();
    Reply now = namespace.query(state, Request.newBuilder().setGetXattr(get).build());
    return now.hasGetXattr() != change.hasFormerXattr()
        || !now.getGetXattr().getValue().equals(change.getFormerXattr());
  }

  private boolean isOvertaken(ApplyChanges.Change change) {
    Attributes now = namespace.attributes(state, Inodes.changedBy(change));
    return now != null
        && change.hasFormer()
        && !change.getFormer().equals(Inodes.modeAndOwner(now));
  }

  private boolean tryKeep(RemoveEntry removal) {
    long parent = removal.getParent();
    Attributes entry = heldEntry(parent, removal.getName());
    if (entry == null) {
      return dropped.contains(parent);
    }
    boolean stays =
        SeenNames.isNoted(state, parent, entry.getInode())
            || SeenNames.hasAny(state, entry.getInode())
            || !dropped.isEmpty();
    if (stays) {
      // This keeps the parent, too.
      SeenNames.note(state, parent, entry.getInode());
    }
    return stays;
  }

  private boolean tryDrop(CreateInode create, long inode) {
    Attributes entry = heldEntry(create.getParent(), create.getName());
    boolean drops = (entry != null || dropped.contains(create.getParent())) && tryDropNumber(inode);
    if (drops && entry != null) {
      reply.addNotReplaced(entry.getInode());
    }
    return drops;
  }

  private boolean tryDropNumber(long inode) {
    Delegations.Account account = Delegations.account(state, session);
    if (!account.hasReserved(inode)) {
      return false;
    }
    // A reclaiming session gets no new numbers, which bounds the list.
    Delegations.put(state, session, account.withInodes(inode + 1, account.endInode()));
    Catalogue.put(
        state, new Catalogue(state).session(session).toBuilder().addDropped(inode).build());
    dropped.add(inode);
    return true;
  }

  /** Null also if the delegation has ended, so that the change is refused as usual. */
  private @Nullable Attributes heldEntry(long directory, ByteString name) {
    Delegation held = Delegations.of(state, directory);
    return held != null && held.getSession() == session
        ? namespace.entry(state, directory, name)
        : null;
  }
}
