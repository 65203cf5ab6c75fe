package io.lockstep.storage.rows;

import io.lockstep.core.Outcome;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * An ordered store of rows: RocksDB in production ({@link RocksRows}), a model in the simulator.
 * Keys are ordered as unsigned bytes.
 *
 * <p>Each implementation must apply a batch as a whole or not at all, in the order of the writes. A
 * write with {@code sync}, and all writes before it, must survive a power failure.
 */
public interface RowStore extends AutoCloseable {
  /** Opens the store in the directory that the daemon keeps for it. */
  interface Opener {
    RowStore open(Path directory) throws IOException;
  }

  /** Receives rows in order. Returns false to end the scan. */
  interface Visitor {
    boolean onRow(byte[] key, byte[] value) throws IOException, Outcome;
  }

  /** Changes that are applied together. Confined to its maker. */
  interface Batch extends AutoCloseable {
    void put(byte[] key, byte[] value);

    void delete(byte[] key);

    /** Deletes {@code from <= key < to}. No other thread may write there at the same time. */
    void deleteRange(byte[] from, byte[] to);

    boolean isEmpty();

    @Override
    void close();
  }

  Batch newBatch();

  /** Applies a batch that this store created. */
  void write(Batch batch, boolean sync) throws IOException;

  /** The value, or null. */
  byte @Nullable [] get(byte[] key) throws IOException;

  /** Visits {@code from <= key < to} in order of key, as the rows were when it began. */
  void scan(byte[] from, byte[] to, Visitor visitor) throws IOException, Outcome;

  /** The damage that the store has found in its files; empty = none. */
  default String damage() {
    return "";
  }

  /** Whether an operator has told this run to do without the changes that the store has lost. */
  default boolean isTakenAsItIs() {
    return false;
  }

  /** Begins to check all files, in the background. */
  default void scrub() {}

  @Override
  void close();
}
