package io.lockstep.metadata.backup;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.raft.CheckpointSource;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.message.BackupHeader;
import io.lockstep.wire.message.CheckpointFile;
import java.io.IOException;
import java.io.OutputStream;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;
import java.util.zip.CRC32C;

/** Copies the state of a running master into a backup. Confined to its caller. */
public final class Backup {
  private static final long REQUEST_NS = TimeUnit.SECONDS.toNanos(50);
  private static final long LATE_NS = TimeUnit.MINUTES.toNanos(2);
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private final CheckpointSource source;
  private final BackupHeader header;

  private Backup(CheckpointSource source, BackupHeader header) {
    this.source = source;
    this.header = header;
  }

  /**
   * Has the master take a checkpoint. Waits until the master has made no progress for two minutes.
   *
   * @param minIndex the log entry that the backup must contain
   * @param takenNs the time now, since 1970
   */
  public static Backup open(Peer master, long cluster, long minIndex, long takenNs) throws Outcome {
    long startNs = System.nanoTime();
    String progress = "";
    while (true) {
      try {
        CheckpointSource source = CheckpointSource.open(master, minIndex, REQUEST_NS);
        return new Backup(
            source,
            BackupHeader.newBuilder()
                .setCluster(cluster)
                .setTakenNs(takenNs)
                .setLevel(source.manifest().getLevel())
                .setTerm(source.manifest().getTerm())
                .setIndex(source.manifest().getIndex())
                .addAllFiles(source.manifest().getFilesList())
                .build());
      } catch (Outcome e) {
        if (!e.getMessage().equals(progress)) {
          progress = e.getMessage();
          startNs = System.nanoTime();
        }
        if (e.code() != ErrorCode.BUSY || System.nanoTime() - startNs >= LATE_NS) {
          throw e;
        }
        LockSupport.parkNanos(RETRY_NS);
      }
    }
  }

  public long sizeBytes() {
    return header.getFilesList().stream().mapToLong(CheckpointFile::getSize).sum();
  }

  /**
   * Writes the backup, and checks it against the checksums of the master.
   *
   * @param progress receives the number of bytes after each part
   */
  public void write(OutputStream out, LongConsumer progress) throws IOException, Outcome {
    BackupFormat.writeHeader(header, out);
    for (CheckpointFile file : header.getFilesList()) {
      CRC32C crc = new CRC32C();
      long offset = 0;
      while (offset < file.getSize()) {
        int length = (int) Math.min(Limits.PAYLOAD_BYTES_MAX, file.getSize() - offset);
        byte[] bytes = read(file.getName(), offset, length);
        crc.update(bytes);
        out.write(bytes);
        offset += length;
        progress.accept(length);
      }
      if ((int) crc.getValue() != file.getCrc32C()) {
        throw new IOException("the master's file " + file.getName() + " has a wrong checksum");
      }
    }
    out.flush();
  }

  private byte[] read(String file, long offset, int length) throws IOException, Outcome {
    Payload part = source.part(file, offset, length);
    try {
      return part.toByteArray();
    } finally {
      part.release();
    }
  }
}
