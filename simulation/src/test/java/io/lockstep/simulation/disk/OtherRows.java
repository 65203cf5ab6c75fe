package io.lockstep.simulation.disk;

import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.RowStore;
import java.io.IOException;

/**
 * Passes all calls on to another {@link RowStore}. Subclasses change or record some of them.
 * Confined to its test.
 */
abstract class OtherRows implements RowStore {
  final RowStore rows;

  OtherRows(RowStore rows) {
    this.rows = rows;
  }

  @Override
  public Batch newBatch() {
    return rows.newBatch();
  }

  @Override
  public byte[] get(byte[] key) throws IOException {
    return rows.get(key);
  }

  @Override
  public void scan(byte[] from, byte[] to, Visitor visitor) throws IOException, Outcome {
    rows.scan(from, to, visitor);
  }

  @Override
  public void close() {
    rows.close();
  }
}
