package io.lockstep.metadata.server.names;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangedEntries;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.RenameEntryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Names the entries that a change concerns, so that other mounts can keep the rest (P14).
 * Immutable.
 */
final class EntryChanges {
  private EntryChanges() {}

  /** Null if the directories of this executed mutation have to be recalled as a whole. */
  static @Nullable ChangedEntries of(Request mutation, Reply reply) {
    return switch (mutation.getBodyCase()) {
      // Every notice ends what a mount knows of absent names.
      case CREATE_INODE -> ChangedEntries.getDefaultInstance();
      case REMOVE_ENTRY ->
          of(
              List.of(mutation.getRemoveEntry().getName()),
              List.of(reply.getRemoveEntry().getAttributes()));
      case RENAME_ENTRY -> {
        RenameEntryReply done = reply.getRenameEntry();
        yield of(
            List.of(mutation.getRenameEntry().getName(), mutation.getRenameEntry().getNewName()),
            done.hasReplaced()
                ? List.of(done.getMoved(), done.getReplaced())
                : List.of(done.getMoved()));
      }
      case LINK_INODE, SET_ATTRIBUTES, SET_XATTR, REMOVE_XATTR ->
          of(List.of(), List.of(reply.getAttributes().getAttributes()));
      default -> null;
    };
  }

  /** The same for the grant of an exclusive lease on this inode (P42). */
  static @Nullable ChangedEntries ofNewWriter(Attributes inode) {
    ChangedEntries changed = of(List.of(), List.of(inode));
    return changed == null ? null : changed.toBuilder().setOnlyWriter(true).build();
  }

  private static @Nullable ChangedEntries of(List<ByteString> names, List<Attributes> inodes) {
    if (inodes.stream().anyMatch(inode -> inode.getType() == FileType.DIRECTORY)) {
      return null;
    }
    return ChangedEntries.newBuilder()
        .addAllNames(names)
        .addAllFiles(inodes.stream().map(Attributes::getInode).toList())
        .build();
  }
}
