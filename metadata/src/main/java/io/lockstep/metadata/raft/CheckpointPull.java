package io.lockstep.metadata.raft;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.raft.InstallSteps.Step;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.message.CheckpointFile;
import io.lockstep.wire.message.OpenCheckpointReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * Copies the newest checkpoint of another master into a directory.
 *
 * <p>What an earlier attempt has left in the directory is used if its checksum is right, even if
 * the other master has taken a new checkpoint meanwhile: most of its files are the same. Confined
 * to the thread of the install, which it blocks, but each request has a deadline.
 */
final class CheckpointPull {
  /**
   * The deadline of one request. Ratis takes no entries from a new leader before an attempt has
   * ended, so a master that hangs must not hold this one for long. Another master that needs longer
   * to take and to read its checkpoint has it ready for the next attempt.
   */
  private static final long REQUEST_NS = TimeUnit.SECONDS.toNanos(5);

  private final Path target;
  private final Peer peer;
  private final InstallProgress progress;
  private final InstallSteps steps;
  private CheckpointSource source;
  private long doneBytes;
  private long totalBytes;

  CheckpointPull(Path target, Peer peer, InstallProgress progress, InstallSteps steps) {
    this.target = target;
    this.peer = peer;
    this.progress = progress;
    this.steps = steps;
  }

  /**
   * Copies the checkpoint. All of it is durable and has the right checksums afterwards.
   *
   * @return term, index and files; null if the other master has no checkpoint, and needs none
   */
  OpenCheckpointReply run(long minIndex) throws IOException, Outcome {
    try {
      source = CheckpointSource.open(peer, Math.max(0, minIndex), REQUEST_NS);
    } catch (Outcome e) {
      if (minIndex < 0 && e.code() == ErrorCode.NOT_FOUND) {
        return null;
      }
      throw e;
    }
    OpenCheckpointReply manifest = source.manifest();
    totalBytes = manifest.getFilesList().stream().mapToLong(CheckpointFile::getSize).sum();
    progress.onBytes(0, totalBytes);
    steps.at(Step.OPENED);
    Files.createDirectories(target);
    deleteOthers();
    for (CheckpointFile file : manifest.getFilesList()) {
      if (!CheckpointFiles.isPlain(file.getName())) {
        throw new IOException("the checkpoint has a file with the name '" + file.getName() + "'");
      }
      pull(file);
    }
    DurableFiles.sync(target);
    check(TermIndex.valueOf(manifest.getTerm(), manifest.getIndex()), minIndex);
    return manifest;
  }

  private void check(TermIndex named, long minIndex) throws IOException {
    if (named.getIndex() < minIndex) {
      throw new IOException("the checkpoint " + named + " lacks entry " + minIndex);
    }
    try {
      new Checkpoint(target, named).checkAll();
    } catch (MasterDamage e) {
      DurableFiles.deleteTree(target);
      // The state of this master is not to blame.
      throw new IOException("the copy is of no use: " + e.getMessage(), e.getCause());
    }
  }

  private void deleteOthers() throws IOException {
    Set<String> named =
        source.manifest().getFilesList().stream()
            .map(CheckpointFile::getName)
            .collect(Collectors.toSet());
    for (Path each : DurableFiles.list(target)) {
      if (!named.contains(String.valueOf(each.getFileName()))) {
        Files.delete(each);
      }
    }
  }

  private void pull(CheckpointFile file) throws IOException, Outcome {
    Path path = target.resolve(file.getName());
    boolean begun = Files.exists(path);
    long beforeBytes = doneBytes;
    fill(file, path);
    if (CheckpointFiles.checksum(path) == file.getCrc32C()) {
      return;
    }
    Files.delete(path);
    if (!begun) {
      throw new IOException("file " + file.getName() + " of the checkpoint has a wrong checksum");
    }
    // It began as a file of another checkpoint, with the same name.
    doneBytes = beforeBytes;
    pull(file);
  }

  /** Reads what is missing at the end of the file. */
  private void fill(CheckpointFile file, Path path) throws IOException, Outcome {
    try (FileChannel out =
        FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      out.truncate(file.getSize());
      long offset = out.size();
      doneBytes += offset;
      while (offset < file.getSize()) {
        int length = (int) Math.min(Limits.PAYLOAD_BYTES_MAX, file.getSize() - offset);
        read(file.getName(), offset, length, out);
        offset += length;
        doneBytes += length;
        progress.onBytes(doneBytes, totalBytes);
        steps.at(Step.PART);
      }
      out.force(true);
    }
  }

  private void read(String name, long offset, int length, FileChannel out)
      throws IOException, Outcome {
    Payload part = source.part(name, offset, length);
    try {
      long position = offset;
      for (ByteBuffer buffer : part.buffers()) {
        while (buffer.hasRemaining()) {
          position += out.write(buffer, position);
        }
      }
    } finally {
      part.release();
    }
  }
}
