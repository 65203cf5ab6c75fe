package io.lockstep.fs.fuse;

import io.lockstep.core.DaemonThreads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Aborts the connection to the kernel when the process of the mount is killed, so that programs
 * that wait for the mount get an error.
 *
 * <p>The kernel ends a connection when its last descriptor is closed. But a thread that drops pages
 * may wait in the kernel for a read, and the read waits for an answer of the mount. A process that
 * is killed then keeps its descriptors and does not end. So a child process watches, a shell that
 * waits on a pipe. The kernel sends it a signal when the <i>thread</i> that started it ends, and
 * the child aborts the connection. It holds the connection's file of {@link FuseControl} open, so
 * it never aborts a later connection of the same number.
 *
 * <p>If this user cannot reach that file, or {@code setpriv} is missing, there is no child. The
 * next mount there, or {@code umount --force}, then aborts the connection. So they do if the child
 * was killed, too ({@link KilledMount}).
 *
 * <p>Runs on a thread of its own.
 */
final class DeathWatch implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(DeathWatch.class);

  /**
   * The child's standard output is the abort file. It ignores signals for the mount, such as a
   * terminal's.
   */
  static final List<String> COMMAND =
      List.of(
          "setpriv",
          "--pdeathsig=USR1",
          "sh",
          "-c",
          "trap 'echo 1; exit' USR1; trap '' HUP INT TERM; echo watching >&2; read -r end");

  private final CountDownLatch started = new CountDownLatch(1);
  private final Thread thread;
  private volatile Process child;

  /**
   * Returns when the child watches, or could not be started.
   *
   * @param command of the child; tests have one that does nothing
   */
  static DeathWatch start(long connection, List<String> command) throws InterruptedException {
    DeathWatch watch = new DeathWatch(FuseControl.abortFile(connection), command);
    watch.thread.start();
    watch.started.await();
    return watch;
  }

  private DeathWatch(Path abort, List<String> command) {
    thread = DaemonThreads.unstarted("fuse-death-watch", () -> watch(abort, command));
  }

  /**
   * Runs the child and waits for its end. If this thread ended first, the child would abort the
   * connection.
   */
  private void watch(Path abort, List<String> command) {
    try {
      if (!Files.isWritable(abort)) {
        LOG.info(
            "no {}: if this process is killed, those who wait for it may go on waiting", abort);
        return;
      }
      Process process =
          new ProcessBuilder(command)
              .directory(Path.of("/").toFile())
              .redirectOutput(ProcessBuilder.Redirect.appendTo(abort.toFile()))
              .start();
      child = process;
      if (process.getErrorStream().read() < 0) {
        LOG.info("nobody watches this process: {} ended with {}", command, process.waitFor());
      }
      started.countDown();
      process.waitFor();
    } catch (IOException e) {
      LOG.info("nobody watches this process: {}", e.toString());
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    } finally {
      started.countDown();
    }
  }

  /** The mount has ended: the child ends without an abort. */
  @Override
  public void close() {
    Process process = child;
    if (process != null) {
      try {
        process.getOutputStream().close();
      } catch (IOException e) {
        LOG.info("the watching child is gone already: {}", e.toString());
      }
    }
  }
}
