package io.lockstep.tools.process;

import java.util.Arrays;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Knows the oldest kernel that a mount supports; see docs/kernels.md. Immutable. */
final class KernelVersion {
  private static final int[] OLDEST = {5, 15};
  private static final Pattern RELEASE = Pattern.compile("(\\d{1,4})\\.(\\d{1,4})");

  private KernelVersion() {}

  /**
   * @param release as {@code uname -r} prints it
   */
  static Optional<String> warning(String release) {
    Matcher parts = RELEASE.matcher(release);
    if (!parts.lookingAt()) {
      return Optional.empty();
    }
    int[] found = {Integer.parseInt(parts.group(1)), Integer.parseInt(parts.group(2))};
    if (Arrays.compare(found, OLDEST) >= 0) {
      return Optional.empty();
    }
    return Optional.of(
        "Linux %s is not supported, and programs may read wrong data: use %d.%d or newer"
            .formatted(release, OLDEST[0], OLDEST[1]));
  }
}
