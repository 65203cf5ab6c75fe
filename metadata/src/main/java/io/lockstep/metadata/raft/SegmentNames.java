package io.lockstep.metadata.raft;

import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.statemachine.StateMachine;
import org.jspecify.annotations.Nullable;

/**
 * Makes the names of the log's files durable before an entry in them counts as stored. Ratis
 * renames a full file and creates the next one, but syncs only that file. It reports no such step,
 * so this class looks at the directory before each flush. Confined to the thread on which Ratis
 * writes the log.
 */
final class SegmentNames implements StateMachine.DataApi {
  private final Path directory;

  /** The file that Ratis was writing at the last sync of the directory. */
  private @Nullable Path open;

  private @Nullable FileTime synced;

  SegmentNames(Path directory) {
    this.directory = directory;
  }

  @Override
  public CompletableFuture<Void> flush(long index) {
    try {
      maybeSync();
      return CompletableFuture.completedFuture(null);
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /** The time may be too coarse to show a change, and a truncation may use a name again. */
  private void maybeSync() throws IOException {
    FileTime changed = Files.getLastModifiedTime(directory);
    if (changed.equals(synced) && open != null && Files.exists(open)) {
      return;
    }
    DurableFiles.sync(directory);
    synced = changed;
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "log_inprogress_*")) {
      files.forEach(file -> open = file);
    }
  }
}
