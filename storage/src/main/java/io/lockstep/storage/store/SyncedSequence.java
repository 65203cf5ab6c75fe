package io.lockstep.storage.store;

import io.lockstep.core.Outcome;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * Notices that RocksDB has lost changes that were durable. RocksDB takes a damaged or cut log for
 * the work of a crash, and opens without the changes behind the damage. A member would then forget
 * what others have missed, and take its own files for foreign ones.
 *
 * <p>So a file beside the log has the sequence number of a change that was synced. The file itself
 * is never synced: after a loss of power it may be behind the database, but never ahead of it.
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

  private SyncedSequence(FileChannel file) {
    this.file = file;
  }

  /**
   * Fails if the database is behind the file.
   *
   * @param recovered the sequence number of the last change that the database has found
   */
  static SyncedSequence open(Path directory, long recovered) throws IOException {
    Path path = directory.resolve(NAME);
    long synced = read(path);
    if (recovered < synced) {
      throw new IOException(
          String.format(
              "%s is damaged: it has %d changes, but %d were durable. Move all of %s aside, start"
                  + " the daemon, and rebuild it as lockstep heal status says. If it has the only"
                  + " replica of a volume, delete %s to go on without the lost changes."
                  + " The newest files may then be outdated, empty or unreadable, or end in zeros."
                  + " Small ones are not in quarantine. Check the volume, move the files that it"
                  + " names aside, and restore them from a backup",
              directory, recovered, synced, directory.getParent(), path));
    }
    return new SyncedSequence(
        FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE));
  }

  /** 0 if the file is missing or torn, which says nothing about the database. */
  private static long read(Path path) throws IOException {
    if (!Files.exists(path)) {
      return 0;
    }
    try {
      return Checksummed.content(Files.readAllBytes(path), KIND, VERSION, NAME).getLong();
    } catch (Outcome torn) {
      return 0;
    }
  }

  /** The change with this number is durable, and so are all before it. */
  void onSynced(long sequence) {
    byte[] content = ByteBuffer.allocate(Long.BYTES).putLong(sequence).array();
    try {
      file.write(ByteBuffer.wrap(Checksummed.file(KIND, VERSION, content)), 0);
    } catch (IOException e) {
      // The change is durable, and the file may be behind: a full disk must not stop the database.
    }
  }

  @Override
  public void close() {
    try {
      file.close();
    } catch (IOException e) {
      // The file may be behind the database anyway.
    }
  }
}
