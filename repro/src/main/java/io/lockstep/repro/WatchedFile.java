package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.SetAttributes;
import java.nio.ByteBuffer;

/** Counts the writes of a file, and delays them before they start. Any thread may call it. */
final class WatchedFile implements FileContent {
  private final FileContent file;
  private final EagerLockWatch watch;

  WatchedFile(FileContent file, EagerLockWatch watch) {
    this.file = file;
    this.watch = watch;
  }

  @Override
  public long write(long offset, ByteBuffer source, Durability durability, Descriptor descriptor)
      throws Outcome {
    watch.beginWrite();
    try {
      return file.write(offset, source, durability, descriptor);
    } finally {
      watch.endWrite();
    }
  }

  @Override
  public long inode() {
    return file.inode();
  }

  @Override
  public Descriptor newDescriptor(boolean direct) {
    return file.newDescriptor(direct);
  }

  @Override
  public int read(long offset, ByteBuffer target) throws Outcome {
    return file.read(offset, target);
  }

  @Override
  public long seek(long offset, boolean hole) throws Outcome {
    return file.seek(offset, hole);
  }

  @Override
  public long dropPages(Range written) {
    return file.dropPages(written);
  }

  @Override
  public Attributes truncate(long size, Caller caller) throws Outcome {
    return file.truncate(size, caller);
  }

  @Override
  public Attributes setAttributes(SetAttributes request, Descriptor descriptor) throws Outcome {
    return file.setAttributes(request, descriptor);
  }

  @Override
  public void allocate(
      long offset,
      long length,
      boolean keepSize,
      boolean punch,
      boolean zero,
      Descriptor descriptor)
      throws Outcome {
    file.allocate(offset, length, keepSize, punch, zero, descriptor);
  }

  @Override
  public void flush(Descriptor descriptor) throws Outcome {
    file.flush(descriptor);
  }

  @Override
  public void fsync(Descriptor descriptor, boolean times) throws Outcome {
    file.fsync(descriptor, times);
  }

  @Override
  public Attributes withHeldValues(Attributes fromMaster) {
    return file.withHeldValues(fromMaster);
  }

  @Override
  public void close(Descriptor descriptor) {
    file.close(descriptor);
  }
}
