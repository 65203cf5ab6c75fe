package io.lockstep.storage.directory;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.IoReason;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes large files in the background, one after another and piece by piece. A filesystem may
 * need minutes for one of them. After a crash, the next run deletes what is left, also of a deleted
 * replica. Guarded by its concurrent fields.
 */
public final class Trash {
  private static final Logger LOG = LoggerFactory.getLogger(Trash.class);
  private static final long STEP_BYTES = 256 << 20;

  private final ReplicaDirectory directories;
  private final Queue<Path> files = new ConcurrentLinkedQueue<>();

  /** The size of the queue. The thread that raises it from 0 starts the steps. */
  private final AtomicInteger waiting = new AtomicInteger();

  private volatile Executor steps = Runnable::run;

  public Trash(ReplicaDirectory directories) {
    this.directories = directories;
  }

  /** Sets where the steps run. They block. */
  public void runOn(Executor executor) {
    steps = executor;
  }

  /**
   * Takes a file from its place. That is durable before the file gets shorter.
   *
   * @param number was never used before
   */
  public void take(Path file, long number) throws IOException {
    Path gone = directories.gone(number);
    try {
      DurableFiles.move(file, gone);
    } catch (IOException e) {
      // A full disk may have no room for the new name.
      if (!Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
        throw e;
      }
      DurableFiles.deleteTree(file);
      return;
    }
    files.add(gone);
    if (waiting.getAndIncrement() == 0) {
      steps.execute(this::step);
    }
  }

  private void step() {
    if (!tryShorten(files.element())) {
      files.remove();
      if (waiting.decrementAndGet() == 0) {
        return;
      }
    }
    steps.execute(this::step);
  }

  /** Returns false if the file needs no further step. */
  private boolean tryShorten(Path file) {
    try {
      if (Files.isDirectory(file, LinkOption.NOFOLLOW_LINKS)) {
        directories.finishDelete(file);
        return false;
      }
      long rest = Files.size(file) - STEP_BYTES;
      // Another name of the file, such as one in an operator's backup, must keep its bytes.
      if (rest > 0 && (int) Files.getAttribute(file, "unix:nlink") == 1) {
        try (FileChannel open = FileChannel.open(file, StandardOpenOption.WRITE)) {
          open.truncate(rest);
        }
        return true;
      }
      Files.delete(file);
    } catch (IOException e) {
      LOG.warn("a deleted file stays until the next start: {}", IoReason.withFile(e));
    }
    return false;
  }
}
