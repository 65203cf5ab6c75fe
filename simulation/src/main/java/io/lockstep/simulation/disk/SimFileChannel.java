package io.lockstep.simulation.disk;

import io.lockstep.core.Range;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.util.List;

/**
 * An open file, or an open directory ({@code file} is null). Confined to the thread of the
 * simulation.
 */
final class SimFileChannel extends FileChannel {
  private final SimFileSystem system;
  private final SimPath path;
  private final SimFile file;
  private long position;

  SimFileChannel(SimFileSystem system, SimPath path, SimFile file) {
    this.path = path;
    this.system = system;
    this.file = file;
  }

  @Override
  public int read(ByteBuffer target) throws IOException {
    int count = read(target, position);
    position += Math.max(0, count);
    return count;
  }

  @Override
  public long read(ByteBuffer[] targets, int offset, int length) {
    throw new UnsupportedOperationException();
  }

  @Override
  public int write(ByteBuffer source) throws IOException {
    int count = write(source, position);
    position += count;
    return count;
  }

  @Override
  public long write(ByteBuffer[] sources, int offset, int length) {
    throw new UnsupportedOperationException();
  }

  @Override
  public long position() {
    return position;
  }

  @Override
  public FileChannel position(long newPosition) {
    position = newPosition;
    return this;
  }

  @Override
  public long size() {
    return file.size();
  }

  @Override
  public FileChannel truncate(long size) throws IOException {
    system.disk().tell(observer -> observer.beforeChange(path));
    file.truncate(size);
    position = Math.min(position, size);
    return this;
  }

  @Override
  public void force(boolean metaData) throws IOException {
    if (file == null) {
      system.syncNames();
    } else {
      file.sync();
    }
  }

  @Override
  public long transferTo(long from, long count, WritableByteChannel target) {
    throw new UnsupportedOperationException();
  }

  @Override
  public long transferFrom(ReadableByteChannel source, long to, long count) {
    throw new UnsupportedOperationException();
  }

  @Override
  public int read(ByteBuffer target, long at) throws IOException {
    try {
      system.disk().beforeRead(path);
    } catch (IOException e) {
      // Only a read that reaches the disk can fail, so these pages have left the memory.
      file.dropCleanPages(List.of(new Range(at, at + target.remaining())));
      throw e;
    }
    return file.read(target, at);
  }

  @Override
  public int write(ByteBuffer source, long at) throws IOException {
    system.disk().tell(observer -> observer.beforeChange(path));
    return file.write(source, at);
  }

  @Override
  public MappedByteBuffer map(MapMode mode, long at, long size) {
    throw new UnsupportedOperationException();
  }

  @Override
  public FileLock lock(long at, long size, boolean shared) {
    throw new UnsupportedOperationException();
  }

  @Override
  public FileLock tryLock(long at, long size, boolean shared) {
    if (!file.tryLock()) {
      return null;
    }
    return new FileLock(this, at, size, shared) {
      @Override
      public boolean isValid() {
        return true;
      }

      @Override
      public void release() {
        file.unlock();
      }
    };
  }

  @Override
  protected void implCloseChannel() {}
}
