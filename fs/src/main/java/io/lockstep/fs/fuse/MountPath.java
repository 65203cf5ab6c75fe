package io.lockstep.fs.fuse;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Finds the path under which the mount table lists a directory. Immutable. */
public final class MountPath {
  /** As many as the kernel follows. */
  private static final int LINKS_MAX = 40;

  private MountPath() {}

  /**
   * The absolute path without symbolic links. Unlike {@link Path#toRealPath}, this uses only
   * readlink(2), which sends no request to a mount on the directory. So that mount may hang or be
   * dead, and the directory need not exist.
   */
  public static Path of(Path directory) {
    Path path = directory.toAbsolutePath().normalize();
    for (int links = 0; links < LINKS_MAX; links++) {
      Path next = followFirstLink(path);
      if (next.equals(path)) {
        break;
      }
      path = next;
    }
    return path.normalize();
  }

  private static Path followFirstLink(Path path) {
    Path walked = path.getRoot();
    boolean followed = false;
    for (Path name : path) {
      walked = walked.resolve(name);
      if (!followed) {
        try {
          walked = walked.resolveSibling(Files.readSymbolicLink(walked));
          followed = true;
        } catch (IOException _) {
          // It is no link. The caller reports a directory that is missing or cannot be used.
        }
      }
    }
    return walked;
  }
}
