package io.lockstep.tools.events;

import io.lockstep.core.DirectoryLock;
import io.lockstep.core.DurableFiles;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalLong;

/**
 * Keeps a follower's position in a directory, and other followers out of it. Confined to its
 * caller.
 */
public final class Bookmark implements AutoCloseable {
  private static final String HEAD = "lockstep-events 1 ";

  private final DirectoryLock lock;
  private final Path file;

  public Bookmark(Path directory) throws IOException, UserError {
    this.file = Files.createDirectories(directory).resolve("position");
    this.lock = DirectoryLock.tryLock(directory);
    if (lock == null) {
      throw UserError.failed(
          "another follower keeps its position in %s; give this one its own --state DIR",
          directory);
    }
  }

  /** Empty before the first {@link #save}. */
  public OptionalLong read() throws IOException, UserError {
    if (Files.notExists(file)) {
      return OptionalLong.empty();
    }
    String text = Files.readString(file, StandardCharsets.ISO_8859_1).strip();
    if (!text.matches(HEAD + "[0-9]{1,18}")) {
      throw UserError.failed(
          "%s holds no position in the history; delete it, and say with --since where to begin",
          file);
    }
    return OptionalLong.of(Long.parseLong(text.substring(HEAD.length())));
  }

  public void save(long id) throws IOException {
    DurableFiles.replace(file, (HEAD + id + "\n").getBytes(StandardCharsets.UTF_8));
  }

  @Override
  public void close() throws IOException {
    lock.close();
  }
}
