package io.lockstep.metadata.backup;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.catalogue.Identities;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.CheckpointFiles;
import io.lockstep.metadata.raft.RestoredState;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.message.BackupHeader;
import io.lockstep.wire.message.CheckpointFile;
import io.lockstep.wire.message.IdentityRecord;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.zip.CRC32C;

/**
 * Makes the directory of a master from a backup. The directory becomes a master's only when all of
 * the backup is there and its checksums are right. Confined to its caller.
 */
public final class Restore {
  private static final int BUFFER_BYTES = 1 << 20;

  private final InputStream in;
  private final BackupHeader header;
  private final List<String> revoked = new ArrayList<>();
  private Optional<List<IdentityRecord>> identities = Optional.empty();

  private Restore(InputStream in, BackupHeader header) {
    this.in = in;
    this.header = header;
  }

  /** Reads the header of a backup. */
  public static Restore open(InputStream in) throws IOException {
    return new Restore(in, BackupFormat.readHeader(in));
  }

  /** When the backup was taken. */
  public Instant taken() {
    return Instant.ofEpochSecond(0, header.getTakenNs());
  }

  /** Has {@link #run} revoke this name, so that the restored master never lets it in. */
  public void revoke(String name) {
    revoked.add(name);
  }

  /**
   * After {@link #run}: the clients and machines of the restored master, if its cluster has
   * certificates.
   */
  public Optional<List<IdentityRecord>> identities() {
    return identities;
  }

  public long sizeBytes() {
    return header.getFilesList().stream().mapToLong(CheckpointFile::getSize).sum();
  }

  /**
   * Makes the directory.
   *
   * @param newCluster whether the names begin a new cluster, which no storage daemon knows
   * @param now the present time
   * @param progress receives the number of bytes after each part
   * @return the cluster
   */
  public long run(Path data, boolean newCluster, Instant now, LongConsumer progress)
      throws IOException {
    return run(data, "", newCluster, now, progress);
  }

  /**
   * The same, for a master with a name of its own.
   *
   * @param master empty = the name of the directory
   */
  public long run(Path data, String master, boolean newCluster, Instant now, LongConsumer progress)
      throws IOException {
    if (now.isBefore(taken()) || now.getEpochSecond() > Restoring.SECONDS_MAX) {
      throw new IOException(
          "the backup was taken at "
              + taken()
              + ", and the clock of this machine says "
              + now
              + ": set the clock first");
    }
    long nowNs = TimeUnit.SECONDS.toNanos(now.getEpochSecond()) + now.getNano();
    Restoring restoring = new Restoring(header.getTakenNs(), nowNs);
    return MasterDirectory.make(
        data,
        newCluster ? 0 : header.getCluster(),
        master.isEmpty() ? String.valueOf(data.toAbsolutePath().normalize().getFileName()) : master,
        FeatureLevel.of(header.getLevel()),
        state -> {
          Path store = state.resolve("backup");
          unpack(store, progress);
          RestoredState.write(
              state,
              store,
              restoring.raised(header.getIndex()),
              batch -> {
                restoring.apply(batch, new Namespace());
                Identities known = new Identities(batch);
                if (known.authority() != null) {
                  revoked.forEach(name -> Restoring.revoke(batch, name, nowNs));
                  identities = Optional.of(known.all());
                }
              });
          DurableFiles.deleteTree(store);
        });
  }

  private void unpack(Path store, LongConsumer progress) throws IOException {
    Files.createDirectory(store);
    byte[] buffer = new byte[BUFFER_BYTES];
    for (CheckpointFile file : header.getFilesList()) {
      if (!CheckpointFiles.isPlain(file.getName())) {
        throw new IOException("the backup has a file with the name '" + file.getName() + "'");
      }
      CRC32C crc = new CRC32C();
      try (OutputStream out = Files.newOutputStream(store.resolve(file.getName()))) {
        long left = file.getSize();
        while (left > 0) {
          int length = in.readNBytes(buffer, 0, (int) Math.min(buffer.length, left));
          if (length == 0) {
            throw BackupFormat.cutOff();
          }
          crc.update(buffer, 0, length);
          out.write(buffer, 0, length);
          left -= length;
          progress.accept(length);
        }
      }
      if ((int) crc.getValue() != file.getCrc32C()) {
        throw new IOException(
            "the backup is damaged: the checksum of its part " + file.getName() + " is wrong");
      }
    }
  }
}
