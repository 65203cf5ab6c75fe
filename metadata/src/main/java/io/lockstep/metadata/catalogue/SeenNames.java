package io.lockstep.metadata.catalogue;

import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.kv.StoredLevel;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.NoteWriter;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Notes what other mounts have seen in a delegated directory, so that no late change removes it
 * (P32). A mount gets an answer only from a state that has the note. Below feature level 5, only
 * writers are noted.
 *
 * <p>The notes follow session and id in the row of the delegation, and so end with it:
 *
 * <pre>
 * inode, inode, ...               these; 256 of them, from level 4, stand for all
 * 0, first, end, inode, ...       also all but the numbers that the holder had yet to use
 * </pre>
 *
 * Immutable.
 */
public final class SeenNames {
  /** Stands for all entries that a directory has now. */
  public static final long ALL = 0;

  private static final int FIRST = 2 * Long.BYTES;
  private static final int ALL_BYTES = 3 * Long.BYTES;
  private static final int ROW_BYTES_MAX = FIRST + 256 * Long.BYTES;

  private SeenNames() {}

  /** The next note that the log needs before this session may see or write the inode, or null. */
  public static @Nullable NoteWriter missingNote(
      KvReader state, long session, Set<Long> directories, long inode, boolean writes) {
    for (long directory : directories) {
      Delegation held = Delegations.of(state, directory);
      if (held != null
          && held.getSession() != session
          && mayRemoveLate(state, held, writes)
          && !isNoted(state, directory, inode)) {
        return NoteWriter.newBuilder().setDirectory(directory).setInode(inode).build();
      }
    }
    return null;
  }

  /**
   * A reader sees no name until a holder that is present has sent its changes. A writer of an open
   * file does not wait for that, and the holder may be cut off already.
   */
  private static boolean mayRemoveLate(KvReader state, Delegation held, boolean writes) {
    SessionRecord holder = new Catalogue(state).session(held.getSession());
    boolean absent = holder == null || holder.getLate();
    return writes ? absent || holder.getReclaimRight() != 0 : absent && coversReaders(state);
  }

  static boolean coversReaders(KvReader state) {
    return StoredLevel.of(state) >= FeatureLevel.FIFTH;
  }

  static Reply note(KvTransaction state, NoteWriter note) {
    note(state, note.getDirectory(), note.getInode());
    return Replies.OK;
  }

  static void note(KvTransaction state, long directory, long inode) {
    byte[] key = Keys.of(Tables.DELEGATION, directory);
    byte[] row = state.get(key);
    if (row == null || isNoted(state, directory, inode)) {
      return;
    }
    boolean all =
        inode == ALL || (row.length + Long.BYTES >= ROW_BYTES_MAX && coversReaders(state));
    state.put(
        key,
        all
            ? withAll(state, row)
            : ByteBuffer.allocate(row.length + Long.BYTES).put(row).putLong(inode).array());
  }

  private static byte[] withAll(KvReader state, byte[] row) {
    long holder = Keys.number(row, 0);
    Delegations.Account unused = Delegations.account(state, holder);
    return Keys.numbers(
        holder, Keys.number(row, Long.BYTES), ALL, unused.nextInode(), unused.endInode());
  }

  static boolean hasAny(KvReader state, long directory) {
    byte[] row = state.get(Keys.of(Tables.DELEGATION, directory));
    return row != null && row.length > FIRST;
  }

  static boolean isNoted(KvReader state, long directory, long inode) {
    byte[] row = state.get(Keys.of(Tables.DELEGATION, directory));
    if (row == null || row.length == FIRST) {
      return false;
    }
    if (inode == ALL) {
      return Arrays.equals(row, withAll(state, row));
    }
    boolean listed = Keys.number(row, FIRST) == ALL;
    if (row.length >= ROW_BYTES_MAX || (listed && !wasUnused(row, inode))) {
      return true;
    }
    for (int at = listed ? FIRST + ALL_BYTES : FIRST; at < row.length; at += Long.BYTES) {
      if (Keys.number(row, at) == inode) {
        return true;
      }
    }
    return false;
  }

  private static boolean wasUnused(byte[] row, long inode) {
    return Keys.number(row, FIRST + Long.BYTES) <= inode
        && inode < Keys.number(row, FIRST + 2 * Long.BYTES);
  }
}
