package io.lockstep.storage.rows;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Stands in for a damaged database: it is empty, and takes no change (P36). Immutable. */
public record NoRows(String damage) implements RowStore, RowStore.Batch {
  @Override
  public Batch newBatch() {
    return this;
  }

  @Override
  public void write(Batch batch, boolean sync) throws IOException {
    throw new DamagedDatabase(damage);
  }

  @Override
  public byte @Nullable [] get(byte[] key) {
    return null;
  }

  @Override
  public void scan(byte[] from, byte[] to, Visitor visitor) {}

  @Override
  public void put(byte[] key, byte[] value) {}

  @Override
  public void delete(byte[] key) {}

  @Override
  public void deleteRange(byte[] from, byte[] to) {}

  @Override
  public boolean isEmpty() {
    return false;
  }

  @Override
  public void close() {}
}
