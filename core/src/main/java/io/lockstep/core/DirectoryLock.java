package io.lockstep.core;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;

/**
 * Keeps other processes out of a data directory, by a lock on its file {@code lock}. The file also
 * shows whether the directory is still there: open files of a removed directory take writes and
 * syncs as before, but nobody finds them again. Immutable but for {@link #close}.
 */
public final class DirectoryLock implements AutoCloseable {
  /** Ends the message of {@link #check}. */
  public static final String GONE =
      " was removed or replaced while it was in use, or its disk was unmounted";

  private final Path directory;
  private final FileChannel channel;
  private final Object file;

  private DirectoryLock(Path directory, FileChannel channel, Object file) {
    this.directory = directory;
    this.channel = channel;
    this.file = file;
  }

  /** Locks an existing directory. Returns null if another process, or this one, has locked it. */
  public static DirectoryLock tryLock(Path directory) throws IOException {
    Path path = directory.resolve("lock");
    FileChannel channel =
        FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    FileLock held = null;
    try {
      held = channel.tryLock();
      return held == null ? null : new DirectoryLock(directory, channel, fileAt(path));
    } catch (OverlappingFileLockException _) {
      return null;
    } finally {
      if (held == null) {
        channel.close();
      }
    }
  }

  /** The device and inode of a file. */
  private static Object fileAt(Path path) throws IOException {
    return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
  }

  /** Fails if the directory was removed or replaced since it was locked, or cannot be read. */
  public void check() throws IOException {
    boolean same;
    try {
      same = fileAt(directory.resolve("lock")).equals(file);
    } catch (NoSuchFileException _) {
      same = false;
    }
    if (!same) {
      throw new IOException("data directory " + directory + GONE);
    }
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
