package io.lockstep.csi.node;

import io.lockstep.core.IoReason;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Runs a program with a deadline, and without a shell. Immutable. */
final class Program {
  private static final int OUTPUT_BYTES_MAX = 64 << 10;

  /** Longer than a call on a mount may take. */
  private static final Duration USUAL = Duration.ofSeconds(35);

  /**
   * @param output with its errors
   */
  record Ended(boolean succeeded, String output) {
    String orThrow() throws UserError {
      if (!succeeded) {
        throw UserError.failed("%s", output.strip());
      }
      return output.strip();
    }
  }

  private Program() {}

  static Ended run(String... command) throws IOException {
    return run(USUAL, List.of(command));
  }

  static Ended run(Duration limit, List<String> command) throws IOException {
    Process child = new ProcessBuilder(command).redirectErrorStream(true).start();
    try {
      child.getOutputStream().close();
      String output = readAll(child.getInputStream(), limit);
      return new Ended(await(child.onExit(), limit).exitValue() == 0, output);
    } catch (IOException e) {
      child.toHandle().destroyForcibly();
      throw new IOException(command.getFirst() + ": " + IoReason.of(e), e);
    }
  }

  /** After a failure, the caller must end the stream. */
  static String readAll(InputStream in, Duration limit) throws IOException {
    FutureTask<byte[]> reading = new FutureTask<>(() -> in.readNBytes(OUTPUT_BYTES_MAX));
    new Thread(reading, "csi-output").start();
    return new String(await(reading, limit), StandardCharsets.UTF_8);
  }

  private static <T> T await(Future<T> result, Duration limit) throws IOException {
    try {
      return result.get(limit.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      throw new IOException("no answer within " + limit.toSeconds() + " s", e);
    } catch (ExecutionException e) {
      throw new IOException(e.getCause().getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    }
  }
}
