package io.lockstep.tools.mounts;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds the settings with which newer kernels abort a whole mount if one request waits too long. A
 * call waits for the cluster without a deadline, so an outage would end the mount. Immutable.
 */
final class RequestTimeouts {
  private RequestTimeouts() {}

  static Optional<String> warning() {
    return warning(Path.of("/proc/sys/fs/fuse"));
  }

  /** Either setting applies by itself, because the mount asks for no timeout of its own. */
  static Optional<String> warning(Path settings) {
    List<String> set =
        Stream.of("default_request_timeout", "max_request_timeout")
            .filter(name -> seconds(settings.resolve(name)) > 0)
            .toList();
    String cure =
        set.stream().map(name -> "fs.fuse." + name + "=0").collect(Collectors.joining(" "));
    return set.stream()
        .map(name -> seconds(settings.resolve(name)))
        .min(Long::compare)
        .map(shortest ->
            "the kernel aborts a mount if one call waits %d s, as it may in an outage: run sysctl %s as root, and mount again"
                .formatted(shortest, cure));
  }

  /** 0 = no timeout, as in a kernel that lacks the setting. */
  private static long seconds(Path setting) {
    // Files.readString would ask for one byte first, and a number in /proc/sys ends after one read.
    try (Stream<String> lines = Files.lines(setting)) {
      return lines.findFirst().map(Long::parseLong).orElse(0L);
    } catch (IOException _) {
      return 0;
    }
  }
}
