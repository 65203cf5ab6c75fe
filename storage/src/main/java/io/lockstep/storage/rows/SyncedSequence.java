package io.lockstep.storage.rows;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.OptionalLong;

/**
 * Notices that RocksDB has lost changes that were durable. RocksDB takes a damaged or cut log for
 * the work of a crash, and opens without the changes behind the damage. A member would then forget
 * what others have missed, and take its own files for foreign ones.
 *
 * <p>So a file beside the log has the sequence number of a change that was synced. The file itself
 * is synced once a second, and no commit waits for that. After a loss of power it may be that far
 * behind the database, but never ahead of it.
 *
 * <pre>
 * SYNCED: kind "STSQ", version 1, u64 sequence number; see {@link Checksummed}
 * </pre>
 *
 * <p>Guarded by its channel. If two threads write at once, either number is true.
 */
final class SyncedSequence implements Closeable {
  private static final String NAME = "SYNCED";
  private static final String KIND = "STSQ";
  private static final int VERSION = 1;

  private final FileChannel file;
  private final boolean deleted;
  private volatile boolean unsynced;

  private SyncedSequence(FileChannel file, boolean deleted) {
    this.file = file;
    this.deleted = deleted;
  }

  /** Whether the database had changes, but no such file: {@link #lost} advises to delete it. */
  boolean wasDeleted() {
    return deleted;
  }

  /**
   * Fails if the database is behind the file.
   *
   * @param recovered the sequence number of the last change that the database has found
   */
  static SyncedSequence open(Path directory, long recovered) throws IOException {
    Path path = directory.resolve(NAME);
    OptionalLong synced = read(directory);
    if (recovered < synced.orElse(0)) {
      throw lost(directory, recovered, synced.orElse(0));
    }
    boolean deleted = recovered > 0 && !Files.exists(path);
    if (synced.orElse(0) == 0) {
      DurableFiles.replace(path, encode(0));
    }
    return new SyncedSequence(FileChannel.open(path, StandardOpenOption.WRITE), deleted);
  }

  static DamagedDatabase lost(Path directory, long found, Object synced) {
    return new DamagedDatabase(
        String.format(
            "%s has %d changes, but %s were durable%nIf no other replica is left, delete %s and restart the daemon."
                + " The newest files may then be outdated, empty or unreadable, or end in zeros."
                + " Small ones are not in quarantine. Check the volume, move the files that it"
                + " names aside, and restore them from a backup",
            directory, found, synced, directory.resolve(NAME)));
  }

  /** 0 if the file is missing, and empty if it is damaged. */
  static OptionalLong read(Path directory) throws IOException {
    Path path = directory.resolve(NAME);
    if (!Files.exists(path)) {
      return OptionalLong.of(0);
    }
    try {
      return OptionalLong.of(Checksummed.read(path, KIND, VERSION).getLong());
    } catch (Outcome _) {
      return OptionalLong.empty();
    }
  }

  private static byte[] encode(long sequence) {
    return Checksummed.file(
        KIND, VERSION, ByteBuffer.allocate(Long.BYTES).putLong(sequence).array());
  }

  void sync() {
    if (unsynced) {
      unsynced = false;
      try {
        file.force(false);
      } catch (IOException _) {
        unsynced = true;
      }
    }
  }

  /** The change with this number is durable, and so are all before it. */
  void onSynced(long sequence) {
    try {
      file.write(ByteBuffer.wrap(encode(sequence)), 0);
      unsynced = true;
    } catch (IOException _) {
      // The change is durable, and the file may be behind: a full disk must not stop the database.
    }
  }

  @Override
  public void close() {
    try {
      file.close();
    } catch (IOException _) {
      // The file may be behind the database anyway.
    }
  }
}
