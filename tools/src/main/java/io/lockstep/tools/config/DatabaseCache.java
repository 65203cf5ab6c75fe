package io.lockstep.tools.config;

import io.lockstep.tools.UserError;

/** Reads the setting for the size of the cache of a daemon's database. Immutable. */
public final class DatabaseCache {
  public static final String KEY = "db-cache";

  static final int MASTER_MIB = 32;
  static final int STORAGE_MIB = 16;

  private static final Quantity SIZE = Quantity.bytes("8MiB", "1TiB").withBareUnit("MiB");

  private DatabaseCache() {}

  /** The bytes that an option on the command line stands for. */
  public static long parse(String size) throws UserError {
    return SIZE.parse("--" + KEY, size);
  }

  static long read(Entries entries, int defaultMib) throws UserError {
    return entries.quantity(KEY, defaultMib, SIZE);
  }
}
