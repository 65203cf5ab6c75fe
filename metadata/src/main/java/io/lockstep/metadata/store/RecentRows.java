package io.lockstep.metadata.store;

import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The rows that the writer of a store has used last, and the keys that it has found absent. Each
 * operation reads its session, volume and directories again, and a call into RocksDB costs far more
 * than a look at a map. Confined to the writer, which must tell it of every commit.
 */
final class RecentRows {
  static final int ROWS_MAX = 256;
  static final int VALUE_BYTES_MAX = 2048;

  private final Map<ByteBuffer, Optional<byte[]>> rows =
      new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);

  /** The value, or null. */
  byte @Nullable [] get(byte[] key, UnaryOperator<byte[]> store) {
    Optional<byte[]> known = rows.get(ByteBuffer.wrap(key));
    if (known != null) {
      return known.orElse(null);
    }
    byte[] value = store.apply(key);
    note(key, value);
    return value;
  }

  /** The store has this value now; null = none. */
  void note(byte[] key, byte @Nullable [] value) {
    if (value != null && value.length > VALUE_BYTES_MAX) {
      rows.remove(ByteBuffer.wrap(key));
      return;
    }
    rows.put(ByteBuffer.wrap(key.clone()), Optional.ofNullable(value).map(byte[]::clone));
    if (rows.size() > ROWS_MAX) {
      rows.remove(rows.keySet().iterator().next());
    }
  }
}
