package io.lockstep.storage.rows;

import org.jspecify.annotations.Nullable;

/** Puts a row, deletes one (neither value nor end), or deletes up to an end. Immutable. */
final class RowChange {
  final byte[] key;
  final byte @Nullable [] value;
  final byte @Nullable [] end;

  RowChange(byte[] key, byte @Nullable [] value, byte @Nullable [] end) {
    this.key = key;
    this.value = value;
    this.end = end;
  }

  void applyTo(RowStore.Batch rows) {
    if (value != null) {
      rows.put(key, value);
    } else if (end != null) {
      rows.deleteRange(key, end);
    } else {
      rows.delete(key);
    }
  }
}
