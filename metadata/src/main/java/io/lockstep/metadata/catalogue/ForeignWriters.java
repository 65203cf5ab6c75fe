package io.lockstep.metadata.catalogue;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.NoteWriter;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import java.nio.ByteBuffer;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Notes the files that other mounts may write in a delegated directory, so that no late {@code
 * unlink} removes their bytes (P32). The inode numbers follow session and id in the row of the
 * delegation, and so end with it. A full row stands for all files. Immutable.
 */
public final class ForeignWriters {
  private static final int FIRST = 2 * Long.BYTES;
  private static final int ROW_BYTES_MAX = FIRST + 256 * Long.BYTES;

  private ForeignWriters() {}

  /** The next note that the log needs before this session may write the file, or null. */
  public static @Nullable NoteWriter missingNote(
      KvReader state, long session, Set<Long> directories, long inode) {
    for (long directory : directories) {
      if (needsNote(state, session, directory, inode)) {
        return NoteWriter.newBuilder().setDirectory(directory).setInode(inode).build();
      }
    }
    return null;
  }

  private static boolean needsNote(KvReader state, long session, long directory, long inode) {
    Delegation held = Delegations.of(state, directory);
    if (held == null || held.getSession() == session) {
      return false;
    }
    SessionRecord holder = new Catalogue(state).session(held.getSession());
    return (holder == null || holder.getTenure() != 0) && !isNoted(state, directory, inode);
  }

  static Reply note(KvTransaction state, NoteWriter note) {
    byte[] key = Keys.of(Tables.DELEGATION, note.getDirectory());
    byte[] row = state.get(key);
    if (row != null && !isNoted(state, note.getDirectory(), note.getInode())) {
      state.put(
          key,
          ByteBuffer.allocate(row.length + Long.BYTES).put(row).putLong(note.getInode()).array());
    }
    return Replies.OK;
  }

  static boolean isNoted(KvReader state, long directory, long inode) {
    byte[] row = state.get(Keys.of(Tables.DELEGATION, directory));
    for (int at = FIRST; row != null && at < row.length; at += Long.BYTES) {
      if (row.length >= ROW_BYTES_MAX || Keys.number(row, at) == inode) {
        return true;
      }
    }
    return false;
  }
}
