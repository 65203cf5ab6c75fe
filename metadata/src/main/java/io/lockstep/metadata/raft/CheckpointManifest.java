package io.lockstep.metadata.raft;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.store.StoreChecks;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CheckpointFile;
import io.lockstep.wire.message.OpenCheckpointReply;
import io.lockstep.wire.message.Reply;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Computes the sizes and checksums of a checkpoint's files, in steps: reading a large one takes
 * minutes. Each file must pass RocksDB's own checksums, or ours would vouch for damage. Confined to
 * the agent of the {@link CheckpointServer}.
 */
final class CheckpointManifest {
  static final long STEP_BYTES = 64 << 20;

  private final Checkpoint checkpoint;
  private final List<Path> files;
  private final OpenCheckpointReply.Builder manifest;

  CheckpointManifest(Checkpoint checkpoint) throws IOException {
    checkpoint.checkStructure();
    this.checkpoint = checkpoint;
    this.files = DurableFiles.list(checkpoint.path());
    this.manifest =
        OpenCheckpointReply.newBuilder()
            .setTerm(checkpoint.getTerm())
            .setIndex(checkpoint.getIndex());
  }

  Checkpoint checkpoint() {
    return checkpoint;
  }

  /** Reads the next files, if any are left. */
  void step() throws IOException {
    long bytes = 0;
    while (!isWhole() && bytes < STEP_BYTES) {
      CheckpointFile file = describe(files.get(manifest.getFilesCount()));
      manifest.addFiles(file);
      bytes += file.getSize();
    }
  }

  private CheckpointFile describe(Path file) throws IOException {
    CheckpointFile described;
    try {
      described = CheckpointFiles.describeFile(file);
    } catch (IOException e) {
      throw StoreChecks.unreadable(checkpoint.path(), e);
    }
    if (StoreChecks.isTable(file)) {
      StoreChecks.checkTable(file);
    }
    return described;
  }

  boolean isWhole() {
    return manifest.getFilesCount() == files.size();
  }

  /** The manifest, or BUSY with the progress. */
  Reply reply() {
    return isWhole()
        ? Reply.newBuilder().setOpenCheckpoint(manifest).build()
        : Replies.failure(
            ErrorCode.BUSY,
            "the master has read "
                + manifest.getFilesCount()
                + " of "
                + files.size()
                + " files of its checkpoint");
  }
}
