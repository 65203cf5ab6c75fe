package io.lockstep.storage.store;

import io.lockstep.core.DurableFiles;
import io.lockstep.storage.files.ObjectFile;
import io.lockstep.storage.rows.ObjectKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.concurrent.TimeUnit;

/**
 * A file with the bytes of an inline object. It means nothing until it is durable and the row is
 * removed (P35). It stays open, so that its sync hears of a failed write-back. Immutable.
 */
public final class InlineDraft implements AutoCloseable {
  private final ObjectKey key;
  private final Path path;
  private final ObjectFile file;

  private InlineDraft(ObjectKey key, Path path, ObjectFile file) {
    this.key = key;
    this.path = path;
    this.file = file;
  }

  static InlineDraft write(ObjectKey key, Path path, byte[] bytes, long modifiedNs)
      throws IOException {
    // An earlier draft may be longer, or have failed its sync.
    Files.deleteIfExists(path);
    ObjectFile file = ObjectFile.open(path);
    try {
      file.write(ByteBuffer.wrap(bytes), 0);
      // Settling takes the mtime from a member (I15).
      Files.setLastModifiedTime(path, FileTime.from(modifiedNs, TimeUnit.NANOSECONDS));
    } catch (IOException e) {
      file.letGo();
      throw e;
    }
    return new InlineDraft(key, path, file);
  }

  public ObjectKey key() {
    return key;
  }

  /** Blocks; runs on any thread. */
  public void sync() throws IOException {
    file.sync(/* times= */ true);
    DurableFiles.sync(path.getParent());
  }

  @Override
  public void close() {
    file.letGo();
  }
}
