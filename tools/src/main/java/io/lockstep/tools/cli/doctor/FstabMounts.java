package io.lockstep.tools.cli.doctor;

import io.lockstep.core.Shell;
import io.lockstep.fs.fuse.MountPath;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.cli.output.Finding;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/** Finds the volumes that fstab wants mounted, and that are not. Immutable. */
final class FstabMounts {
  private static final Pattern LINE =
      Pattern.compile(
          "\\s*[^#\\s]\\S*\\s+(/\\S*)\\s+(?:fuse(?:blk)?\\.)?lockstep(?:\\s+(\\S*).*)?");
  private static final Pattern ON_DEMAND =
      Pattern.compile("(^|,)(noauto|x-systemd\\.automount)(,|$)");

  private FstabMounts() {}

  static List<Finding> missing(Path fstab, MountTable mounts) throws IOException {
    if (!Files.isReadable(fstab)) {
      return List.of();
    }
    return Files.readAllLines(fstab, StandardCharsets.ISO_8859_1).stream()
        .map(LINE::matcher)
        .filter(line -> line.matches() && !ON_DEMAND.matcher(String.valueOf(line.group(2))).find())
        .map(line -> MountPath.of(Path.of(MountTable.unescape(line.group(1)))))
        .filter(directory -> mounts.ofLockstepOn(directory).isEmpty())
        .map(directory ->
            new Finding(
                "the mount on " + directory,
                "is missing",
                fstab + " has it, so programs may save to the local disk there",
                "as root: mount " + Shell.quote(directory)))
        .toList();
  }
}
