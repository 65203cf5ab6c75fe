package io.lockstep.fs.fuse;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Whether a mount point answers. */
public enum Liveness {
  /**
   * The mount point answered, perhaps with an error. A mount whose calls wait for the cluster
   * answers, too.
   */
  ANSWERS,
  /** The kernel reports that the connection of the mount is over: it will never answer again. */
  DEAD,
  /** No answer in time. The mount may be slow, stopped, or dead and kept open by the kernel. */
  SILENT;

  private static final Logger LOG = LoggerFactory.getLogger(Liveness.class);
  private static final long TOUCH_S = 5;

  /**
   * ENOTCONN, ECONNABORTED and ECONNREFUSED: what the kernel says for a connection that is over.
   */
  private static final List<String> OVER =
      List.of(
          "Transport endpoint is not connected",
          "Software caused connection abort",
          "Connection refused");

  /** Asks through a child process, because a process that waits for a dead mount may never end. */
  public static Liveness of(Path directory) {
    return of(directory, TOUCH_S);
  }

  /**
   * @param waitS how long to wait for an answer, in seconds
   */
  public static Liveness of(Path directory, long waitS) {
    // Opens the directory. The kernel may answer a stat from its cache, but never an open.
    // Bash reports errors in the words of libc. Programs such as head may have words of their own.
    ProcessBuilder open =
        new ProcessBuilder("bash", "-c", "exec <\"$1\"", "bash", directory.toString());
    open.environment().put("LC_ALL", "C");
    open.redirectOutput(ProcessBuilder.Redirect.DISCARD);
    try {
      Process process = open.start();
      process.getOutputStream().close();
      if (!process.waitFor(waitS, TimeUnit.SECONDS)) {
        process.destroyForcibly();
        return SILENT;
      }
      byte[] complaint = process.getErrorStream().readAllBytes();
      String said = new String(complaint, StandardCharsets.ISO_8859_1).strip();
      return OVER.stream().anyMatch(said::endsWith) ? DEAD : ANSWERS;
    } catch (IOException e) {
      LOG.warn("whether {} answers cannot be found out: {}", directory, e.toString());
      return SILENT;
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      return SILENT;
    }
  }
}
