package io.lockstep.metadata.kv;

import io.lockstep.core.FeatureLevel;

/** The row with the feature level of the cluster (P19). Absent = level 1. Immutable. */
public final class StoredLevel {
  public static final byte TABLE = (byte) 0xa0;

  private StoredLevel() {}

  public static int of(KvReader state) {
    return FeatureLevel.of((int) Keys.numberOr0(state.get(Keys.of(TABLE))));
  }
}
