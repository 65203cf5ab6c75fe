package io.lockstep.core;

import com.google.errorprone.annotations.FormatMethod;
import java.util.Locale;

/**
 * Assertions that stay on in production (I11).
 *
 * <p>A failed check is a bug of this process and throws {@link BrokenInvariant}. Only the loop of
 * an agent or {@code main} may catch it, to stop the process or to fail that one operation. Data
 * from a peer or a file is never checked here: the answer to bad data is an {@link ErrorCode}.
 *
 * <p>Immutable.
 */
public final class Check {
  private Check() {}

  /** Thrown when a check fails. */
  public static final class BrokenInvariant extends Error {
    private static final long serialVersionUID = 1;

    BrokenInvariant(String message) {
      super(message);
    }
  }

  /**
   * Throws unless {@code condition} holds.
   *
   * @param format a {@link String#format} pattern that names the values found and expected
   */
  @FormatMethod
  public static void that(boolean condition, String format, Object... values) {
    if (!condition) {
      throw new BrokenInvariant(String.format(Locale.ROOT, format, values));
    }
  }

  /** Makes the error for a branch that cannot be reached: {@code throw Check.unreachable(...)}. */
  @FormatMethod
  public static BrokenInvariant unreachable(String format, Object... values) {
    return new BrokenInvariant(String.format(Locale.ROOT, format, values));
  }
}
