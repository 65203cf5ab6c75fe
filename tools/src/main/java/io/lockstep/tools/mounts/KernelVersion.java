package io.lockstep.tools.mounts;

import io.lockstep.fs.fuse.Mount;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Knows the kernels that a mount supports; see docs/kernels.md. Immutable. */
public final class KernelVersion {
  private static final int[] OLDEST = {5, 15};
  private static final Pattern RELEASE = Pattern.compile("(\\d{1,4})\\.(\\d{1,4})");

  private KernelVersion() {}

  /** About the kernel of this machine. */
  public static List<String> warnings() {
    return Stream.of(
            warning(System.getProperty("os.version")),
            pageWarning(Mount.pageBytes()),
            RequestTimeouts.warning())
        .flatMap(Optional::stream)
        .toList();
  }

  static Optional<String> pageWarning(long pageBytes) {
    return pageBytes == 4096
        ? Optional.empty()
        : Optional.of(
            "this kernel has pages of %d KiB, which are untried, so programs might read old bytes of files that two mounts share: use one with pages of 4 KiB"
                .formatted(pageBytes / 1024));
  }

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
