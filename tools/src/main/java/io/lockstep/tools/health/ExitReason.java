package io.lockstep.tools.health;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.DownReason.Kind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The file in which a process leaves why it has ended. It gets its size at the start and is
 * overwritten in place, so a full disk takes it. Its lines are the process, the kind of the reason,
 * and its text. Immutable.
 */
public record ExitReason(Path file) {
  private static final int FILE_BYTES = 4096;
  private static final int LINES = 3;

  public static ExitReason beside(Path readyFile) {
    return new ExitReason(
        Path.of(readyFile.toAbsolutePath().toString().replaceFirst("(\\.ready)?$", ".ended")));
  }

  void reserve() {
    overwrite("");
  }

  void write(DownReason reason) {
    overwrite(ProcessIdentity.current() + "\n" + reason.getKind() + "\n" + reason.getText() + "\n");
  }

  private void overwrite(String text) {
    byte[] bytes = Arrays.copyOf((text + " ".repeat(FILE_BYTES)).getBytes(UTF_8), FILE_BYTES);
    try {
      Files.write(file, bytes, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    } catch (IOException _) {
      // The masters and stderr get the reason, too.
    }
  }

  /** What this process has left; empty if nothing, or if it cannot be read. */
  public Optional<DownReason> of(@Nullable ProcessIdentity process) {
    try {
      List<String> lines = Files.readAllLines(file);
      if (lines.size() < LINES || !lines.get(0).equals(String.valueOf(process))) {
        return Optional.empty();
      }
      return Optional.of(
          DownReason.newBuilder()
              .setKind(Kind.valueOf(lines.get(1)))
              .setText(lines.get(2))
              .build());
    } catch (IOException | IllegalArgumentException _) {
      return Optional.empty();
    }
  }
}
