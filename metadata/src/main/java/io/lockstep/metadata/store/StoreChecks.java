package io.lockstep.metadata.store;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.IoReason;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import org.rocksdb.LiveFileMetaData;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.SstFileReader;
import org.rocksdb.Status;

/**
 * Finds damage in the files of a store (P38), and changes none of them. Damage is a {@link
 * MasterDamage}. Any error that is not listed as damage is a plain {@link IOException}. Immutable.
 */
public final class StoreChecks {
  private static final Pattern WRITE_AHEAD_LOG = Pattern.compile("[0-9]{1,18}\\.log");
  private static final Pattern CURRENT = Pattern.compile("MANIFEST-[0-9]+\n");

  /** EIO, EBADMSG, EUCLEAN and ENOENT. Java and RocksDB tell them only by text. */
  private static final Pattern DAMAGE =
      Pattern.compile("(?i)input/output error|bad message|structure needs cleaning|no such file");

  /** What RocksDB says of wrong bytes. A flipped bit can look like a newer format. */
  private static final Set<Status.Code> WRONG_BYTES =
      Set.of(Status.Code.Corruption, Status.Code.NotSupported, Status.Code.NotFound);

  /**
   * How RocksDB words a failed read. An append reads its block first, so a bad sector fails that,
   * too.
   */
  private static final Pattern FAILED_READ =
      Pattern.compile(
          "(?i)input/output error|while (pread|reading|open(ing)? a file for (random|sequential))");

  private StoreChecks() {}

  /**
   * Fails unless a store that is not open has the state after some commit, without a hole. The
   * blocks of its table files are not read: RocksDB checks each one when it reads it.
   *
   * <p>RocksDB takes a damaged end of the MANIFEST for a torn one. It would forget the newest table
   * file, and still replay the changes that came after it. But it numbers all changes, so the
   * write-ahead logs must go on where the MANIFEST ends.
   */
  public static void checkStructure(Path store) throws IOException {
    try {
      RecordFile.read(manifest(store), Long.MAX_VALUE, _ -> {});
      AtomicLong next = new AtomicLong(lastChangeInTables(store) + 1);
      for (Path log : writeAheadLogs(store)) {
        RecordFile.read(
            log,
            Long.MAX_VALUE,
            batch -> {
              long first = batch.getLong();
              if (first > next.get()) {
                throw finding("its changes " + next + " to " + (first - 1) + " are missing");
              }
              next.accumulateAndGet(first + batch.getInt(), Math::max);
            });
      }
    } catch (IOException | RocksDBException e) {
      throw unreadable(store, e);
    }
  }

  /** The same, and reads every block, both from the kernel's cache and from the disk. */
  public static void checkAll(Path store) throws IOException {
    checkStructure(store);
    List<LiveFileMetaData> tables;
    try (RocksSettings settings = new RocksSettings();
        RocksDB db = openTables(settings, store)) {
      tables = db.getLiveFilesMetaData();
    } catch (RocksDBException e) {
      throw unreadable(store, e);
    }
    for (LiveFileMetaData table : tables) {
      checkTable(Path.of(store + table.fileName()));
      checkTableOnDisk(Path.of(store + table.fileName()));
    }
  }

  public static boolean isTable(Path file) {
    return file.toString().endsWith(".sst");
  }

  /** Compares each block of a table file with its checksum. */
  public static void checkTable(Path file) throws IOException {
    readTable(file, false);
  }

  /** The same, past the kernel's cache, which can hide a bad sector for months. */
  public static void checkTableOnDisk(Path file) throws IOException {
    readTable(file, allowsDirectReads(file));
  }

  private static void readTable(Path file, boolean direct) throws IOException {
    try (RocksSettings settings = new RocksSettings();
        SstFileReader reader = new SstFileReader(settings.options().setUseDirectReads(direct))) {
      reader.open(file.toString());
      reader.verifyChecksum();
    } catch (RocksDBException e) {
      if (direct && String.valueOf(e.getMessage()).contains("Invalid argument")) {
        // The filesystem wants another alignment than RocksDB has chosen.
        readTable(file, false);
      } else {
        throw unreadable(file.getParent(), e);
      }
    }
  }

  private static boolean allowsDirectReads(Path file) {
    try {
      FileChannel.open(file, StandardOpenOption.READ, DurableFiles.directOption()).close();
      return true;
    } catch (IOException | UnsupportedOperationException _) {
      return false;
    }
  }

  /** Checks a file of an open store. A table file only has to exist. */
  static void checkLiveFile(Path file, long manifestBytes) throws IOException {
    try {
      if (isTable(file)) {
        Files.size(file);
      } else if (file.equals(manifest(file.getParent()))) {
        long wholeBytes = RecordFile.read(file, manifestBytes, _ -> {});
        if (wholeBytes < manifestBytes) {
          throw RecordFile.damaged(file, wholeBytes);
        }
      } else {
        Files.copy(file, OutputStream.nullOutputStream());
      }
    } catch (IOException e) {
      throw unreadable(file.getParent(), e);
    }
  }

  /** Whether RocksDB has not yet finished making a store here. */
  static boolean isNew(Path store) throws IOException {
    return Files.notExists(store.resolve("CURRENT"))
        && writeAheadLogs(store).isEmpty()
        && DurableFiles.list(store).stream().noneMatch(StoreChecks::isTable);
  }

  /** What a failed read of this store means. */
  public static IOException unreadable(Path store, Exception failure) {
    String reason =
        failure instanceof IOException io
            ? IoReason.withFile(io)
            : String.valueOf(failure.getMessage());
    boolean damaged =
        failure instanceof MasterDamage
            || (failure instanceof RocksDBException rocks && WRONG_BYTES.contains(code(rocks)))
            || DAMAGE.matcher(reason).find();
    return damaged
        ? MasterDamage.ofState("the metadata store " + store + " is damaged: " + reason, failure)
        : new IOException("cannot read the metadata store " + store + ": " + reason, failure);
  }

  /** Wrong contents that a check has found. {@link #unreadable} adds the name of the store. */
  public static MasterDamage finding(String text) {
    return MasterDamage.ofState(text, null);
  }

  private static Status.Code code(RocksDBException failure) {
    return failure.getStatus() == null ? Status.Code.Undefined : failure.getStatus().getCode();
  }

  /**
   * What a failed call means that also writes. After a compaction has met damage, all writes fail.
   */
  static IOException failed(String action, Path store, RocksDBException failure) {
    boolean corrupt = code(failure) == Status.Code.Corruption;
    return corrupt || FAILED_READ.matcher(String.valueOf(failure.getMessage())).find()
        ? unreadable(store, failure)
        : new IOException(
            "cannot " + action + " the metadata store " + store + ": " + failure.getMessage(),
            failure);
  }

  private static Path manifest(Path store) throws IOException {
    String name = Files.readString(store.resolve("CURRENT"), StandardCharsets.ISO_8859_1);
    if (!CURRENT.matcher(name).matches() || Files.notExists(store.resolve(name.strip()))) {
      throw finding("its file CURRENT names no MANIFEST that exists");
    }
    return store.resolve(name.strip());
  }

  /** Fails if a table file is gone or cut. */
  private static long lastChangeInTables(Path store) throws IOException, RocksDBException {
    try (RocksSettings settings = new RocksSettings();
        RocksDB db = openTables(settings, store)) {
      for (LiveFileMetaData table : db.getLiveFilesMetaData()) {
        Path file = Path.of(store + table.fileName());
        if (Files.size(file) != table.size()) {
          throw finding(
              file.getFileName()
                  + " has "
                  + Files.size(file)
                  + " bytes instead of "
                  + table.size());
        }
      }
      return db.getLatestSequenceNumber();
    }
  }

  /** Has RocksDB look for the write-ahead logs where there are none. */
  private static RocksDB openTables(RocksSettings settings, Path store) throws RocksDBException {
    return RocksDB.openReadOnly(
        settings.options().setWalDir(store.toAbsolutePath().getParent().toString()),
        store.toString());
  }

  /** The oldest first. */
  private static List<Path> writeAheadLogs(Path store) throws IOException {
    return DurableFiles.list(store).stream()
        .filter(file -> WRITE_AHEAD_LOG.matcher(String.valueOf(file.getFileName())).matches())
        .sorted(Comparator.comparingInt(file -> file.toString().length()))
        .toList();
  }
}
