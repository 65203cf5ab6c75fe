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

/**
 * Notes the files that other mounts may have written in a delegated directory, so that no late
 * {@code unlink} removes their bytes (P32). The inode numbers follow session and id in the row of
 * the delegation, and so end with it. A full row stands for all files. Immutable.
 */
public final class ForeignWriters {
  private static final int FIRST = 2 * Long.BYTES;
  private static final int ROW_BYTES_MAX = FIRST + 256 * Long.BYTES;

  private ForeignWriters() {}

  /** Whether the log needs a note before this session gets the exclusive lease of the file. */
  public static boolean needsNote(KvReader state, long session, long directory, long inode) {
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
