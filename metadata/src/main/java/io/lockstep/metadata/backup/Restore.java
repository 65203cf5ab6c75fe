package io.lockstep.metadata.backup;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Times;
import io.lockstep.metadata.catalogue.Identities;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.CheckpointFiles;
import io.lockstep.metadata.raft.RestoredState;
import io.lockstep.metadata.raft.StoppedLog;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.metadata.store.Replacement;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.message.AuthorityRecord;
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
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;

/**
 * Makes the directory of a master from a backup, or from the directory of a stopped master. The
 * directory becomes a master's only when all of the backup is there and its checksums are right.
 * Confined to its caller.
 */
public final class Restore {
  private static final int BUFFER_BYTES = 1 << 20;

  /** Writes the files of a store, and returns what they hold. */
  private interface Source {
    BackupHeader unpack(Path store, boolean acceptsDamage, LongConsumer progress)
        throws IOException;
  }

  /** Chooses the authority of the restored master. */
  public interface Signer {
    /**
     * @param ofBackup without its key, if the backup is an automatic one
     * @param servers the names of those that the backup lists
     */
    Signing choose(AuthorityRecord ofBackup, List<String> servers) throws IOException;
  }

  /** An authority with its key, and whether it was made for this restore. Immutable. */
  public record Signing(AuthorityRecord authority, boolean isNew) {}

  private final Source source;
  private Signer signer = (ofBackup, _) -> new Signing(ofBackup, /* isNew= */ false);
  private boolean hasNewAuthority;
  private BackupHeader header;
  private long seenIndex;
  private boolean acceptsDamage;
  private long readyNs = System.nanoTime();
  private final List<String> revoked = new ArrayList<>();
  private Optional<List<IdentityRecord>> identities = Optional.empty();
  private Optional<AuthorityRecord> authority = Optional.empty();

  private Restore(Source source, BackupHeader header) {
    this.source = source;
    this.header = header;
  }

  /** Reads the header of a backup. */
  public static Restore open(InputStream in) throws IOException {
    CheckedInputStream checked = new CheckedInputStream(in, new CRC32C());
    BackupHeader header = BackupFormat.readHeader(checked);
    return new Restore(
        (store, acceptsDamage, progress) -> {
          if (header.getHasRows()) {
            unpackRows(checked, store, progress);
          } else {
            unpack(in, header, store, progress);
            RestoredState.check(store, header.getTerm(), header.getIndex(), acceptsDamage);
          }
          return header;
        },
        header);
  }

  /** Reads a backup to its end, and fails unless it is whole and its checksums are right. */
  public static void verify(InputStream in) throws IOException {
    CheckedInputStream checked = new CheckedInputStream(in, new CRC32C());
    BackupHeader header = BackupFormat.readHeader(checked);
    if (header.getHasRows()) {
      RowReader.read(checked, _ -> {});
    }
    for (CheckpointFile file : header.getFilesList()) {
      copy(in, file, OutputStream.nullOutputStream(), _ -> {});
    }
  }

  /**
   * Takes all that a stopped master has. {@link #taken} is known only after the restore.
   *
   * @param onDamage receives the first entry that is left out because the log cannot be read
   */
  public static Restore of(MasterDirectory stopped, LongConsumer onDamage) {
    BackupHeader known =
        BackupHeader.newBuilder().setCluster(stopped.cluster()).setLevel(stopped.level()).build();
    return new Restore(
        (store, acceptsDamage, _) -> {
          StoppedLog.End end = StoppedLog.read(stopped, store, acceptsDamage);
          if (!end.isWhole()) {
            onDamage.accept(end.index() + 1);
          }
          return known.toBuilder().setIndex(end.index()).setTakenNs(end.timeNs()).build();
        },
        known);
  }

  /** When the backup was taken. */
  public Instant taken() {
    return Instant.ofEpochSecond(0, header.getTakenNs());
  }

  /** Has {@link #run} ask this, if the cluster has certificates. */
  public void signWith(Signer chosen) {
    signer = chosen;
  }

  /** After {@link #run}: whether all former certificates have become invalid. */
  public boolean hasNewAuthority() {
    return hasNewAuthority;
  }

  /** Has all numbers begin above this entry of the log, whatever the clock says. */
  public void beginAbove(long index) {
    seenIndex = index;
  }

  /** Lets the metadata have bad blocks. The restored master stops when it reads one. */
  public void acceptDamage() {
    acceptsDamage = true;
  }

  /** Has the restore last until no mount relies on a lease of the lost master any more (P13). */
  public void outlastLeases() {
    readyNs += Times.DEFAULT.leaseLifeNs();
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

  /** After {@link #run}: the authority, with its secret key, if the cluster has certificates. */
  public Optional<AuthorityRecord> authority() {
    return authority;
  }

  /** The cluster whose backup this is. */
  public long cluster() {
    return header.getCluster();
  }

  /** How many bytes {@link #run} will read; -1 = not known. */
  public long sizeBytes() {
    return header.getHasRows()
        ? -1
        : header.getFilesList().stream().mapToLong(CheckpointFile::getSize).sum();
  }

  /**
   * Makes the directory.
   *
   * @param master the name of the master; empty = the name of the directory
   * @param newCluster whether the names begin a new cluster, which no storage daemon knows
   * @param now the present time
   * @param progress receives the number of bytes after each part
   * @return the cluster
   */
  public long run(Path data, String master, boolean newCluster, Instant now, LongConsumer progress)
      throws IOException {
    return MasterDirectory.make(
        data,
        newCluster ? 0 : header.getCluster(),
        master.isEmpty() ? String.valueOf(data.toAbsolutePath().normalize().getFileName()) : master,
        Math.max(FeatureLevel.OLDEST_SERVED, header.getLevel()),
        state -> write(state, now, progress));
  }

  /** Restores into the directory of a stopped master. Returns where its former content is now. */
  public Path replace(MasterDirectory stopped, Instant now) throws IOException {
    Path former = Replacement.run(stopped, state -> write(state, now, _ -> {}));
    stopped.raiseLevel(FeatureLevel.OLDEST_SERVED);
    return former;
  }

  private void write(Path state, Instant now, LongConsumer progress) throws IOException {
    Path store = state.resolve("backup");
    header = source.unpack(store, acceptsDamage, progress);
    if (now.isBefore(taken()) || now.getEpochSecond() > Restoring.SECONDS_MAX) {
      throw new IOException(
          "the backup was taken at "
              + taken()
              + ", and the clock of this machine says "
              + now
              + ": set the clock first");
    }
    long nowNs = TimeUnit.SECONDS.toNanos(now.getEpochSecond()) + now.getNano();
    Restoring restoring = new Restoring(header.getTakenNs(), nowNs, seenIndex);
    RestoredState.write(
        state,
        store,
        restoring.raised(header.getIndex()),
        batch -> {
          restoring.apply(batch, new Namespace());
          Identities known = new Identities(batch);
          if (known.authority() != null) {
            Signing signing = signer.choose(known.authority(), known.servers());
            Identities.restore(batch, signing.authority(), signing.isNew());
            authority = Optional.of(signing.authority());
            hasNewAuthority = signing.isNew();
            revoked.forEach(name -> Restoring.revoke(batch, name, nowNs));
            identities = Optional.of(known.all());
          }
        });
    DurableFiles.deleteTree(store);
    while (readyNs - System.nanoTime() > 0) {
      LockSupport.parkNanos(readyNs - System.nanoTime());
    }
  }

  private static void unpackRows(CheckedInputStream in, Path store, LongConsumer progress)
      throws IOException {
    try (RocksKvStore opened = RocksKvStore.open(store)) {
      RowReader.read(
          in,
          block -> {
            RowReader.put(block, opened);
            progress.accept(block.length);
          });
    } catch (RocksKvStore.StoreFailure e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  private static void unpack(InputStream in, BackupHeader header, Path store, LongConsumer progress)
      throws IOException {
    Files.createDirectory(store);
    for (CheckpointFile file : header.getFilesList()) {
      if (!CheckpointFiles.isPlain(file.getName())) {
        throw new IOException("the backup has a file with the name '" + file.getName() + "'");
      }
      try (OutputStream out = Files.newOutputStream(store.resolve(file.getName()))) {
        copy(in, file, out, progress);
      }
    }
  }

  private static void copy(
      InputStream in, CheckpointFile file, OutputStream out, LongConsumer progress)
      throws IOException {
    byte[] buffer = new byte[BUFFER_BYTES];
    CRC32C crc = new CRC32C();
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
    if ((int) crc.getValue() != file.getCrc32C()) {
      throw new IOException(
          "the backup is damaged: the checksum of its part " + file.getName() + " is wrong");
    }
  }
}
