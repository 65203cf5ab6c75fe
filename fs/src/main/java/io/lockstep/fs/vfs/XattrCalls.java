package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.GetXattr;
import io.lockstep.wire.message.ListXattr;
import io.lockstep.wire.message.RemoveXattr;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetXattr;
import io.lockstep.wire.posix.Inodes;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads and changes extended attributes: those in {@code user.}, {@code trusted.} and {@code
 * security.} at the master, and each {@link InlineXattr} like any attribute. An inode that is known
 * to have none needs no message. Other names fail with NOT_SUPPORTED, without a message. Immutable.
 */
final class XattrCalls {
  private static final ByteString USER = ByteString.copyFromUtf8("user.");
  private static final ByteString TRUSTED = ByteString.copyFromUtf8("trusted.");
  private static final ByteString SECURITY = ByteString.copyFromUtf8("security.");
  private static final ByteString SELINUX = ByteString.copyFromUtf8("security.selinux");
  private static final ByteString CREATED = ByteString.copyFromUtf8(SnapshotTree.CREATED_XATTR);

  private final MasterCalls master;
  private final Lookups lookups;
  private final NameChanges changes;
  private final AttributesBehind behind;
  private final AttributeCalls attributes;
  private final boolean acls;

  XattrCalls(
      MasterCalls master,
      Lookups lookups,
      NameChanges changes,
      AttributesBehind behind,
      AttributeCalls attributes,
      boolean acls) {
    this.master = master;
    this.lookups = lookups;
    this.changes = changes;
    this.behind = behind;
    this.attributes = attributes;
    this.acls = acls;
  }

  ByteString get(long inode, ByteString name) throws Outcome {
    if (name.equals(CREATED)) {
      return present(lookups.snapshots().created(inode));
    }
    InlineXattr inline = checkName(name);
    if (inline != null) {
      return present(value(inode, inline));
    }
    if (name.startsWith(SECURITY) && !lookups.attributes(inode).getSecurityXattrs()) {
      // ls -l asks for the label of each file, and stops that only after NOT_SUPPORTED.
      ErrorCode code = name.equals(SELINUX) ? ErrorCode.NOT_SUPPORTED : ErrorCode.NO_ATTRIBUTE;
      throw new Outcome(code, "no such extended attribute");
    }
    if (SnapshotTree.isLatest(inode) || isKnownToLackAll(inode)) {
      return present(ByteString.EMPTY);
    }
    GetXattr get = GetXattr.newBuilder().setInode(SnapshotTree.plain(inode)).setName(name).build();
    return master.ask(SnapshotTree.query(inode).setGetXattr(get).build()).getGetXattr().getValue();
  }

  private boolean isKnownToLackAll(long inode) {
    Attributes known = lookups.cachedAttributes(inode);
    return known != null && Inodes.lacksXattrs(known);
  }

  private ByteString value(long inode, InlineXattr inline) throws Outcome {
    // The kernel asks before a write, which must not need the master.
    boolean knownAbsent =
        inline == InlineXattr.CAPABILITY && !behind.contents().mayHaveSetuid(inode);
    return knownAbsent ? ByteString.EMPTY : inline.in(lookups.attributes(inode));
  }

  private static ByteString present(ByteString value) throws Outcome {
    if (value.isEmpty()) {
      throw new Outcome(ErrorCode.NO_ATTRIBUTE, "no such extended attribute");
    }
    return value;
  }

  List<ByteString> list(Caller caller, long inode) throws Outcome {
    ListXattr list = ListXattr.newBuilder().setInode(SnapshotTree.plain(inode)).build();
    Attributes found = lookups.attributes(inode);
    Reply reply =
        Inodes.lacksXattrs(found) || lookups.snapshots().lacksXattrs(inode)
            ? Replies.OK
            : master.ask(SnapshotTree.query(inode).setListXattr(list).build());
    List<ByteString> names = new ArrayList<>(reply.getListXattr().getNamesList());
    names.removeIf(name -> caller.getUid() != 0 && name.startsWith(TRUSTED));

    for (InlineXattr inline : InlineXattr.values()) {
      if (!inline.in(found).isEmpty()) {
        names.add(inline.key);
      }
    }
    return names;
  }

  void set(SetXattr asked) throws Outcome {
    InlineXattr inline = checkName(asked.getName());
    ByteString value = asked.getValue();
    if (value.size() > Limits.XATTR_VALUE_BYTES_MAX) {
      throw new Outcome(ErrorCode.ARGUMENTS_TOO_LONG, "xattr of " + value.size() + " bytes");
    }
    if (inline == null) {
      if (!behind.trySet(asked)) {
        changes.send(Request.newBuilder().setSetXattr(asked));
        ApplyChanges.Change.Builder change = ApplyChanges.Change.newBuilder();
        behind.behind().onSent(asked.getInode(), change.setSetXattr(asked));
      }
      return;
    }
    if (asked.getReplace()) {
      present(value(asked.getInode(), inline));
    } else if (asked.getCreate() && !value(asked.getInode(), inline).isEmpty()) {
      throw new Outcome(ErrorCode.EXISTS, "the extended attribute exists");
    }
    attributes.set(
        asked.getCaller(),
        asked.getInode(),
        Files.NO_HANDLE,
        new AttributeChange().xattr(inline, value));
  }

  void remove(Caller caller, long inode, ByteString name) throws Outcome {
    InlineXattr inline = checkName(name);
    if (inline == null) {
      RemoveXattr asked =
          RemoveXattr.newBuilder().setInode(inode).setName(name).setCaller(caller).build();
      if (!behind.tryRemove(asked)) {
        changes.send(Request.newBuilder().setRemoveXattr(asked));
        behind.behind().onSent(inode, ApplyChanges.Change.newBuilder().setRemoveXattr(asked));
      }
      return;
    }
    // As on ext4, it is no error to remove a list that is not there.
    if (inline == InlineXattr.CAPABILITY) {
      present(value(inode, inline));
    }
    attributes.set(
        caller, inode, Files.NO_HANDLE, new AttributeChange().xattr(inline, ByteString.EMPTY));
  }

  /** Returns null for a name that the master keeps apart from the attributes. */
  private @Nullable InlineXattr checkName(ByteString name) throws Outcome {
    InlineXattr inline = InlineXattr.named(name);
    if (inline == InlineXattr.CAPABILITY || (inline != null && acls)) {
      return inline;
    }
    if (!name.startsWith(SECURITY) && !name.startsWith(USER) && !name.startsWith(TRUSTED)) {
      throw new Outcome(ErrorCode.NOT_SUPPORTED, "no such extended attributes are kept");
    }
    if (name.equals(USER) || name.equals(TRUSTED) || name.equals(SECURITY)) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, "extended attribute without a name");
    }
    if (name.size() > Limits.XATTR_NAME_BYTES_MAX) {
      throw new Outcome(ErrorCode.OUT_OF_RANGE, "xattr name of " + name.size() + " bytes");
    }
    return null;
  }
}
