package io.lockstep.tools.config;

import io.lockstep.tools.UserError;
import java.util.Set;

/** Reads the limits of a volume as people type them. 0 = no limit. Immutable. */
public final class QuotaText {
  private static final Quantity QUOTA = Quantity.bytes("4KiB", "1000000TiB");
  private static final Set<String> NO_LIMIT = Set.of("none", "0");

  private QuotaText() {}

  public static long bytes(String name, String text) throws UserError {
    return NO_LIMIT.contains(text) ? 0 : QUOTA.parse(name, text);
  }

  public static long files(String name, String text) throws UserError {
    if (!text.matches("none|[0-9]{1,18}")) {
      throw UserError.misuse("%s is \"%s\", expected a number like 1000000, or none", name, text);
    }
    return NO_LIMIT.contains(text) ? 0 : Long.parseLong(text);
  }
}
