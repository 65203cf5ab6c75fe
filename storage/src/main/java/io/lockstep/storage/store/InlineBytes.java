package io.lockstep.storage.store;

import io.lockstep.storage.files.ObjectBytes;
import io.lockstep.storage.rows.ObjectKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of an inline object (P35). As with a file, a change is stored at once, and is durable
 * after a sync. It never waits in an open batch, whose commit could bring an old row back.
 *
 * <p>Confined to the disk agent of the object.
 */
final class InlineBytes implements ObjectBytes {
  private final InlineRows rows;
  private final ObjectKey key;
  private int changes;

  /** Null if there is none, or the object has changed since. */
  private @Nullable InlineDraft draft;

  InlineBytes(InlineRows rows, ObjectKey key) {
    this.rows = rows;
    this.key = key;
  }

  /** Whether the object can stay inline with a change of this range. A row has no holes. */
  boolean takes(long offset, long end) {
    return offset <= size() && changes < rows.limits().changesMax() && rows.hasRoom(size(), end);
  }

  @Override
  public long size() {
    return stat().sizeBytes();
  }

  long modifiedNs() {
    return stat().modifiedNs();
  }

  /** An operation may outlive its replica. */
  private InlineRows.Stat stat() {
    return Objects.requireNonNullElse(rows.stat(key), new InlineRows.Stat(0, 0));
  }

  @Override
  public void read(ByteBuffer target, long offset) throws IOException {
    byte[] all = rows.read(key);
    if (offset < all.length) {
      target.put(all, (int) offset, Math.min(target.remaining(), all.length - (int) offset));
    }
  }

  @Override
  public void write(ByteBuffer bytes, long offset) throws IOException {
    byte[] all = resized(Math.max(size(), offset + bytes.remaining()));
    bytes.get(all, (int) offset, bytes.remaining());
    store(all);
  }

  @Override
  public void truncate(long size) throws IOException {
    store(resized(size));
  }

  private byte[] resized(long size) throws IOException {
    return Arrays.copyOf(rows.read(key), Math.toIntExact(size));
  }

  private void store(byte[] all) throws IOException {
    changes++;
    draft = null;
    rows.write(key, all);
  }

  InlineDraft newDraft(Path path) throws IOException {
    // Even a failed try deletes the file of the former draft.
    draft = null;
    draft = rows.draft(key, path);
    return draft;
  }

  /** Whether this draft has the object's bytes, under the object's name. */
  boolean isIn(InlineDraft other) {
    return other.equals(draft);
  }
}
