package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.files.FilePart;
import io.lockstep.storage.files.ObjectFile;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.Checksummed;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.DbKeys;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.List;

/**
 * Keeps the right bytes of an unreadable block in the database while a scrub frees and writes it
 * (I16). After a crash or a failed sync in between, the file has a hole there. If no other member
 * is in step, nothing would tell that hole from the file's own zeros.
 *
 * <p>The row exists only during that write, or while the object is stopped or not loaded. So no
 * later change comes before {@link #redo}.
 *
 * <pre>
 * row:   u64 block   u8 1 = it lies in a layer   u8[4096] bytes   u32 CRC32C
 * </pre>
 *
 * <p>Confined to the disk agent of the object.
 */
record FreedBlock(ObjectKey key, ObjectFiles files) {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int HEADER_BYTES = Long.BYTES + 1;

  /** Whether a file ends in this block, so that a repair has to free it. */
  boolean endsAFile(long block) throws IOException {
    List<FilePart> parts = parts(block);
    return !parts.isEmpty() && Files.size(parts.getFirst().file()) < (block + 1) * BLOCK;
  }

  /** Durable on return. */
  void keep(long block, ByteBuffer whole) throws IOException {
    ByteBuffer row = ByteBuffer.allocate(HEADER_BYTES + BLOCK).putLong(block);
    row.put((byte) (files.isFrozen(parts(block).getFirst()) ? 1 : 0))
        .put(whole.duplicate().clear());
    try (DbBatch batch = db().batch()) {
      batch.rows().put(DbKeys.ofObject(DbKeys.FREED, key), Checksummed.seal(row.array()));
      batch.requireSync();
      db().commit(batch);
    }
  }

  /** Durable on return. */
  void forget() throws IOException {
    if (db().freed(key) != null) {
      try (DbBatch batch = db().batch()) {
        batch.rows().delete(DbKeys.ofObject(DbKeys.FREED, key));
        batch.requireSync();
        db().commit(batch);
      }
    }
  }

  /** Writes the kept bytes into their file again, if there are any. Durable on return. */
  void redo() throws IOException, Outcome {
    byte[] sealed = db().freed(key);
    if (sealed == null) {
      return;
    }
    ByteBuffer row = ByteBuffer.wrap(Checksummed.open(sealed, "the freed block of object " + key));
    long block = row.getLong();
    boolean frozen = row.get() == 1;
    for (FilePart part : parts(block)) {
      // The map may have lost an unsynced write, whose bytes must not get into a layer.
      if (files.isFrozen(part) == frozen && Files.exists(part.file())) {
        write(part, row.slice());
      }
    }
    forget();
  }

  private void write(FilePart block, ByteBuffer whole) throws IOException {
    try (FileChannel file = FileChannel.open(block.file(), StandardOpenOption.WRITE)) {
      Range bytes = block.bytes().narrowedTo(0, file.size());
      if (!bytes.isEmpty()) {
        LayerRules rules = files.layers().rules();
        // The bad sector may still be there.
        rules.dropCleanPages(block.file(), Regions.of(bytes.offset(), bytes.end()));
        rules.free(block.file(), List.of(block.bytes()));
        ObjectFile.of(file).write(whole.limit((int) bytes.length()), bytes.offset());
        file.force(false);
      }
    }
  }

  private List<FilePart> parts(long block) throws IOException {
    return files.parts(new Range(block * BLOCK, (block + 1) * BLOCK));
  }

  private ReplicaDb db() {
    return files.layers().db();
  }
}
