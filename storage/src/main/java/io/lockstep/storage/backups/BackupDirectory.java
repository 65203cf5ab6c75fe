package io.lockstep.storage.backups;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.protobuf.ByteString;
import io.lockstep.core.ByteCounts;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.storage.rows.DamagedDatabase;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.wire.message.AutomaticBackup;
import io.lockstep.wire.message.StoreBackupPart;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the automatic backups of the metadata on a daemon's disk (P53). A backup gets its name only
 * when it is whole and durable, and the newest one is deleted only after that. The backups take at
 * most a twentieth of the disk, and one that arrives as much again.
 *
 * <p>The daemon knows only one thing of their format: each ends with the CRC32C of its other bytes.
 *
 * <p>Confined to one thread at a time, but for {@link #newest}.
 */
public final class BackupDirectory {
  private static final Logger LOG = LoggerFactory.getLogger(BackupDirectory.class);
  private static final int DISK_SHARE = 20;

  /** A large sync at the end would delay those of clients. */
  private static final long SYNC_BYTES = 4 << 20;

  private static final FileAttribute<?> PRIVATE_FILE =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

  /** A backup that has arrived in part. Confined as its directory. */
  private static final class Arrival {
    final AutomaticBackup backup;
    final TrailingCrc crc = new TrailingCrc();
    long sizeBytes;

    Arrival(AutomaticBackup backup) {
      this.backup = backup;
    }
  }

  private final Path data;
  private final Path partial;
  private final DiskSpace space;
  private @Nullable Arrival arrival;
  private volatile AutomaticBackup newest = AutomaticBackup.getDefaultInstance();

  public BackupDirectory(Path data, DiskSpace space) {
    this.data = data;
    this.partial = BackupFile.directory(data).resolve("partial");
    this.space = space;
  }

  /** The newest backup that is known to be sound; its index is 0 if there is none. Any thread. */
  public AutomaticBackup newest() {
    return newest;
  }

  /** Deletes what is left of an unfinished backup, and finds the newest sound one. */
  public void check() throws IOException {
    discard();
    for (BackupFile file : BackupFile.list(data)) {
      if (isSound(file.path())) {
        newest = file.message();
        return;
      }
      LOG.warn("the metadata backup {} is damaged, and is deleted", file.path());
      Files.delete(file.path());
    }
    newest = AutomaticBackup.getDefaultInstance();
  }

  private static boolean isSound(Path file) throws IOException {
    TrailingCrc crc = new TrailingCrc();
    try (InputStream in = Files.newInputStream(file)) {
      for (byte[] bytes = in.readNBytes(1 << 16);
          bytes.length > 0;
          bytes = in.readNBytes(1 << 16)) {
        crc.update(bytes);
      }
    } catch (IOException e) {
      if (!DamagedDatabase.isUnreadable(e)) {
        throw e;
      }
      return false;
    }
    return crc.matches();
  }

  /** Stores the next part of a backup. After a failure, nothing of that backup is left. */
  public void store(StoreBackupPart part, long nowNs) throws IOException, Outcome {
    if (part.getOffset() == 0) {
      discard();
      // The file, and perhaps its directory.
      space.inodes().checkRoom(2);
      Files.createDirectories(BackupFile.directory(data), StorageDirectory.PRIVATE);
      arrival = new Arrival(part.getBackup());
    }
    if (arrival == null
        || !arrival.backup.equals(part.getBackup())
        || arrival.sizeBytes != part.getOffset()) {
      throw new Outcome(ErrorCode.CONFLICT, "a part of a backup has come out of order");
    }
    try {
      takeRoom(part.getContent().size(), nowNs);
      append(part.getContent().toByteArray(), part.getLast());
      if (part.getLast()) {
        finish();
      }
    } catch (IOException | Outcome e) {
      discard();
      throw e;
    }
  }

  private void takeRoom(int bytes, long nowNs) throws IOException, Outcome {
    if (arrival.sizeBytes + bytes > shareBytes()) {
      throw new Outcome(
          ErrorCode.NO_SPACE,
          "it is larger than %s, a twentieth of the disk of %s"
              .formatted(ByteCounts.text(shareBytes()), data));
    }
    long spareBytes = space.spareBytes(nowNs);
    if (spareBytes < bytes || !space.tryTake(bytes, nowNs)) {
      maybeMakeRoom(arrival.sizeBytes + bytes, arrival.sizeBytes + spareBytes);
      throw new Outcome(ErrorCode.NO_SPACE, "the disk of " + data + " is full");
    }
  }

  /** Deletes older backups, if the next try will then have room. */
  private void maybeMakeRoom(long knownBytes, long roomBytes) throws IOException {
    List<BackupFile> ranked = BackupRetention.ranked(BackupFile.list(data));
    if (ranked.isEmpty()) {
      return;
    }
    long lackingBytes = Math.max(knownBytes, Files.size(ranked.getFirst().path())) - roomBytes;
    List<Path> yielding = new ArrayList<>();
    for (int i = ranked.size() - 1; i > 0 && lackingBytes > 0; i--) {
      yielding.add(ranked.get(i).path());
      lackingBytes -= Files.size(yielding.getLast());
    }
    if (lackingBytes <= 0) {
      for (Path each : yielding) {
        Files.delete(each);
      }
    }
  }

  private void append(byte[] bytes, boolean last) throws IOException {
    try (FileChannel file = FileChannel.open(partial, Set.of(CREATE, WRITE), PRIVATE_FILE)) {
      ByteBuffer buffer = ByteBuffer.wrap(bytes);
      while (buffer.hasRemaining()) {
        file.write(buffer, arrival.sizeBytes + buffer.position());
      }
      if (last || arrival.sizeBytes % SYNC_BYTES + bytes.length >= SYNC_BYTES) {
        file.force(true);
      }
    }
    arrival.crc.update(bytes);
    arrival.sizeBytes += bytes.length;
  }

  private void finish() throws IOException, Outcome {
    if (!arrival.crc.matches() || Files.size(partial) != arrival.sizeBytes) {
      throw new Outcome(ErrorCode.CORRUPT, "it has arrived damaged in " + data);
    }
    BackupFile file = BackupFile.of(data, arrival.backup);
    DurableFiles.move(partial, file.path());
    if (newest.getIndex() == 0) {
      // The directory of the backups may be new.
      DurableFiles.sync(data);
    }
    newest = arrival.backup;
    arrival = null;
    prune(file);
  }

  private void prune(BackupFile arrived) throws IOException {
    // Another history may have left higher indexes.
    List<BackupFile> all = new ArrayList<>(BackupFile.list(data));
    all.remove(arrived);
    all.addFirst(arrived);
    long keptBytes = 0;
    for (BackupFile file : BackupRetention.ranked(all)) {
      long sizeBytes = Files.size(file.path());
      if (file.equals(arrived) || keptBytes + sizeBytes <= shareBytes()) {
        keptBytes += sizeBytes;
        all.remove(file);
      }
    }
    for (BackupFile file : all) {
      Files.delete(file.path());
    }
  }

  private long shareBytes() {
    return space.capacityBytes() / DISK_SHARE;
  }

  private void discard() throws IOException {
    arrival = null;
    Files.deleteIfExists(partial);
  }

  /** Tells whether bytes end with the CRC32C of the others. Confined as its directory. */
  private static final class TrailingCrc {
    private final CRC32C crc = new CRC32C();
    private ByteString tail = ByteString.EMPTY;

    void update(byte[] bytes) {
      ByteString all = tail.concat(ByteString.copyFrom(bytes));
      int body = Math.max(0, all.size() - Integer.BYTES);
      all.substring(0, body).asReadOnlyByteBufferList().forEach(crc::update);
      tail = all.substring(body);
    }

    boolean matches() {
      return tail.size() == Integer.BYTES
          && tail.asReadOnlyByteBuffer().getInt() == (int) crc.getValue();
    }
  }
}
