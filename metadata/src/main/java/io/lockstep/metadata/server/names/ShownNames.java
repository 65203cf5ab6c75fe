package io.lockstep.metadata.server.names;

import io.lockstep.metadata.catalogue.SeenNames;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.NoteWriter;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Finds the notes that the log needs before a query is answered (P32). Immutable. */
record ShownNames(Namespace namespace) {
  /** The next one, or null. */
  @Nullable NoteWriter missingNote(KvReader state, Request query, Reply answer) {
    long session = query.getSession();
    return switch (query.getBodyCase()) {
      case WALK -> ofWalk(state, query, answer);
      case READ_DIRECTORY ->
          SeenNames.missingNote(
              state, session, Set.of(query.getReadDirectory().getInode()), SeenNames.ALL, false);
      case GET_ATTRIBUTES -> ofInode(state, session, query.getGetAttributes().getInode(), false);
      case OPEN_INODE ->
          ofInode(
              state,
              session,
              query.getOpenInode().getInode(),
              query.getFileLeaseMode() == LeaseMode.EXCLUSIVE);
      default -> null;
    };
  }

  private @Nullable NoteWriter ofInode(KvReader state, long session, long inode, boolean writes) {
    return SeenNames.missingNote(state, session, namespace.covering(state, inode), inode, writes);
  }

  private static @Nullable NoteWriter ofWalk(KvReader state, Request query, Reply answer) {
    long directory = query.getWalk().getInode();
    for (Attributes found : answer.getWalk().getFoundList()) {
      NoteWriter note =
          SeenNames.missingNote(
              state, query.getSession(), Set.of(directory), found.getInode(), false);
      if (note != null) {
        return note;
      }
      directory = found.getInode();
    }
    return null;
  }
}
