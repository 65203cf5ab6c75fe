package io.lockstep.storage.rows;

import io.lockstep.core.Checksums;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.IoReason;
import io.lockstep.storage.files.PageCache;
import io.lockstep.storage.marks.Regions;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import org.rocksdb.InfoLogLevel;
import org.rocksdb.Logger;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.SstFileReader;
import org.rocksdb.Status;

/**
 * Checks the files of a RocksDB without changing them (P36).
 *
 * <p>RocksDB takes damage in its write-ahead log or MANIFEST for the torn end of a crash. It then
 * opens without some changes, and deletes the files that had them. But it numbers all changes. So
 * those in the table files and those in the logs must form one unbroken row, up to the {@link
 * SyncedSequence}.
 *
 * <pre>
 * log, MANIFEST: blocks of 32 KiB, filled with fragments
 * fragment:      u32 masked CRC32C of type and content, u16 length, u8 type, content
 * batch:         u64 number of its first change, u32 count, changes; in one or more fragments
 * </pre>
 *
 * <p>Confined to one check.
 */
final class RocksFiles {
  private static final int BLOCK_BYTES = 32 << 10;
  private static final int HEADER_BYTES = 7;
  private static final int CRC_MASK = 0xa282ead8;
  private static final int WHOLE = 1;
  private static final int FIRST = 2;
  private static final int LAST = 4;

  /** No log is recycled here, and RocksDB loops for ever on a fragment that says so. */
  private static final Set<Integer> RECYCLED = Set.of(5, 6, 7, 8, 11, 131);

  /** Opens a database without changing it. */
  private interface Reader {
    RocksDB open(Options options, String path) throws RocksDBException;
  }

  private static final class SilentLogger extends Logger {
    SilentLogger() {
      super(InfoLogLevel.HEADER_LEVEL);
    }

    @Override
    protected void log(InfoLogLevel level, String line) {
      // The caller gets each failure as an exception.
    }
  }

  private final ByteBuffer batch = ByteBuffer.allocate(12).order(ByteOrder.LITTLE_ENDIAN);

  /** All changes up to this one are there. */
  private long reached;

  private boolean broken;

  private RocksFiles(long reached) {
    this.reached = reached;
  }

  /** Throws {@link DamagedDatabase} unless a start would find every synced change. */
  static void checkHistory(Path directory, Options options) throws IOException {
    checkHistory(directory, options, RocksDB::openReadOnly);
  }

  /**
   * The same for a database that is open, and deletes no files meanwhile. RocksDB allows only a
   * "secondary" reader beside a writer. That one would write a log of its own, unless it gets one.
   */
  static void checkLiveHistory(Path directory, Options usual) throws IOException {
    try (Logger silent = new SilentLogger();
        Options options = new Options(usual).setLogger(silent)) {
      checkHistory(directory, options, (own, path) -> RocksDB.openAsSecondary(own, path, path));
    }
  }

  private static void checkHistory(Path directory, Options options, Reader reader)
      throws IOException {
    OptionalLong synced = SyncedSequence.read(directory);
    for (Path manifest : named(directory, "MANIFEST-[0-9]+")) {
      new RocksFiles(0).read(manifest);
    }
    RocksFiles logs = new RocksFiles(lastInTables(directory, options, reader));
    for (Path log : named(directory, "[0-9]+\\.log")) {
      logs.read(log);
    }
    if (logs.reached < synced.orElse(0)) {
      throw SyncedSequence.lost(directory, logs.reached, synced.orElse(0));
    }
    if (synced.isEmpty() && logs.broken) {
      throw SyncedSequence.lost(directory, logs.reached, "perhaps more");
    }
  }

  /** Makes the next {@link #checkHistory} read the disk, and not the kernel's cache. */
  static void uncacheHistory(Path directory) throws IOException {
    for (Path file : named(directory, "CURRENT|MANIFEST-[0-9]+|[0-9]+\\.log")) {
      PageCache.dropClean(file, Regions.of(0, Files.size(file)));
    }
  }

  /** Reads a table file from the disk. Throws {@link DamagedDatabase} if a block is bad. */
  static void checkTable(Path table) throws IOException {
    try (Options options = new Options();
        SstFileReader reader = new SstFileReader(options)) {
      if (Files.exists(table)) {
        PageCache.dropClean(table, Regions.of(0, Files.size(table)));
        // RocksDB goes on without a filter that it cannot read, and tries again at each lookup.
        Files.copy(table, OutputStream.nullOutputStream());
      }
      reader.open(table.toString());
      reader.verifyChecksum();
    } catch (RocksDBException e) {
      throw DamagedDatabase.orOther(table + " cannot be read", e);
    } catch (IOException e) {
      throw unread(table, e);
    }
  }

  private static IOException unread(Path file, IOException cause) {
    return DamagedDatabase.isUnreadable(cause)
        ? new DamagedDatabase(file + " cannot be read: " + IoReason.of(cause))
        : cause;
  }

  /** In the order of their numbers. */
  private static List<Path> named(Path directory, String pattern) throws IOException {
    if (!Files.exists(directory)) {
      return List.of();
    }
    return DurableFiles.list(directory).stream()
        .filter(file -> file.getFileName().toString().matches(pattern))
        .sorted(Comparator.comparingInt(file -> file.toString().length()))
        .toList();
  }

  private static long lastInTables(Path directory, Options usual, Reader reader)
      throws IOException {
    if (!Files.exists(directory.resolve("CURRENT"))) {
      return 0;
    }
    // RocksDB looks for its logs where there are none.
    String elsewhere = directory.toAbsolutePath().getParent().toString();
    try (Options options = new Options(usual).setCreateIfMissing(false).setWalDir(elsewhere);
        RocksDB tables = reader.open(options, directory.toString())) {
      return tables.getLatestSequenceNumber();
    } catch (RocksDBException e) {
      if (e.getStatus() != null && e.getStatus().getCode() == Status.Code.TryAgain) {
        // A secondary reader assumes that the writer has just deleted it.
        throw new DamagedDatabase(directory + "/CURRENT names no MANIFEST that exists");
      }
      throw DamagedDatabase.orOther(directory + " cannot be opened", e);
    }
  }

  private void read(Path file) throws IOException {
    boolean intact = true;
    try (InputStream in = Files.newInputStream(file)) {
      byte[] block;
      do {
        block = in.readNBytes(BLOCK_BYTES);
        intact &= tryRead(file, ByteBuffer.wrap(block).order(ByteOrder.LITTLE_ENDIAN), intact);
      } while (block.length == BLOCK_BYTES);
    } catch (IOException e) {
      throw unread(file, e);
    }
    broken |= !intact;
  }

  /** Returns false at the first bad fragment. */
  private boolean tryRead(Path file, ByteBuffer block, boolean counts) throws DamagedDatabase {
    while (block.remaining() >= HEADER_BYTES) {
      int stored = block.getInt();
      int length = Short.toUnsignedInt(block.getShort());
      int type = Byte.toUnsignedInt(block.get());
      if (RECYCLED.contains(type)) {
        throw new DamagedDatabase(file + " has a record of the wrong type " + type);
      }
      if (length > block.remaining()) {
        return false;
      }
      int crc = Checksums.crc32c(block.slice(block.position() - 1, length + 1));
      if (Integer.rotateRight(crc, 15) + CRC_MASK != stored) {
        return false;
      }
      if (counts) {
        onFragment(type, block.slice(block.position(), length));
      }
      block.position(block.position() + length);
    }
    return true;
  }

  private void onFragment(int type, ByteBuffer content) {
    if (type == WHOLE || type == FIRST) {
      batch.clear();
    }
    batch.put(content.limit(Math.min(content.limit(), batch.remaining())));
    if (type == WHOLE || type == LAST) {
      long before = batch.getLong(0) - 1;
      if (before > reached) {
        broken = true;
      } else {
        reached = Math.max(reached, before + batch.getInt(Long.BYTES));
      }
    }
  }
}
