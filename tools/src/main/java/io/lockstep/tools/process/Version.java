package io.lockstep.tools.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The version of Lockstep. Immutable. */
public final class Version {
  private static final String NUMBER = "0.7.0";

  /**
   * Like {@code 0.7.0+20270131.120000.1a2b3c4d}: the number, the time of the sources, and a digest
   * of them. Classes that are not part of a built product have {@code dev} after the plus.
   */
  public static final String TEXT = NUMBER + "+" + stamp(System.getenv("LOCKSTEP_DIST"));

  private Version() {}

  /** What {@code build_stamp} of tools/scripts/common.sh has left in the product. */
  private static String stamp(@Nullable String product) {
    try {
      return product == null ? "dev" : Files.readString(Path.of(product, "lib", "stamp")).strip();
    } catch (IOException _) {
      return "dev";
    }
  }
}
