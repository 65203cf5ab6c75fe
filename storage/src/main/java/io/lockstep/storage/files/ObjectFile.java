package io.lockstep.storage.files;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * An open file, shared by its table and the syncs in progress. It is closed when the last of them
 * releases it. Guarded by its own counter.
 */
public final class ObjectFile implements ObjectBytes {
  private final @Nullable RandomAccessFile file;
  private final FileChannel channel;
  private final AtomicInteger holders = new AtomicInteger(1);

  private ObjectFile(@Nullable RandomAccessFile file, FileChannel channel) {
    this.file = file;
    this.channel = channel;
  }

  /** A view of a file that the caller has opened and will close. */
  public static ObjectFile of(FileChannel channel) {
    return new ObjectFile(null, channel);
  }

  /** Opens the file, and creates it if it does not exist. */
  public static ObjectFile open(Path path) throws IOException {
    if (!path.getFileSystem().equals(FileSystems.getDefault())) {
      // The simulator's filesystem is inside this process and has no RandomAccessFile.
      return new ObjectFile(
          null,
          FileChannel.open(
              path, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE));
    }
    RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw");
    return new ObjectFile(file, file.getChannel());
  }

  @Override
  public long size() throws IOException {
    return channel.size();
  }

  @Override
  public void write(ByteBuffer bytes, long offset) throws IOException {
    long at = offset;
    while (bytes.hasRemaining()) {
      at += channel.write(bytes, at);
    }
  }

  @Override
  public int readSome(ByteBuffer target, long offset) throws IOException {
    return channel.read(target, offset);
  }

  @Override
  public void read(ByteBuffer target, long offset) throws IOException {
    long at = offset;
    while (target.hasRemaining()) {
      int count = channel.read(target, at);
      if (count < 0) {
        return;
      }
      at += count;
    }
  }

  @Override
  public void truncate(long size) throws IOException {
    long before = channel.size();
    if (file != null) {
      file.setLength(size);
    } else if (size < before) {
      channel.truncate(size);
    } else if (size > before) {
      write(ByteBuffer.allocate(1), size - 1);
    }
  }

  /** Makes data and size durable; with {@code times}, the modification time too. */
  public void sync(boolean times) throws IOException {
    channel.force(times);
  }

  public ObjectFile hold() {
    holders.incrementAndGet();
    return this;
  }

  public void letGo() {
    if (holders.decrementAndGet() == 0) {
      try {
        channel.close();
      } catch (IOException _) {
        // Any failure to write was already reported by sync.
      }
    }
  }
}
