package io.lockstep.csi.node;

import static io.lockstep.csi.rpc.Refusals.refusal;

import io.grpc.Status;
import io.grpc.StatusException;
import io.lockstep.fs.fuse.Liveness;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.mounts.MountPoint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Optional;

/** Binds a staged mount into the directory of a pod. Immutable. */
final class Publishing {
  private Publishing() {}

  /** Binds it unless it is bound there. Replaces the bind of a dead mount. */
  static void ensure(Path point, Path target, boolean readOnly)
      throws StatusException, UserError, IOException {
    if (MountTable.read().on(target).isPresent()) {
      if (isBound(point, target) && isReadOnly(target) == (readOnly || isReadOnly(point))) {
        return;
      }
      if (Liveness.of(target) != Liveness.DEAD) {
        throw refusal(
            Status.ALREADY_EXISTS, "%s has another volume, or other access to it", target);
      }
      remove(target);
    }
    Files.createDirectories(target);
    BindMount.attach(point, target, readOnly);
    if (!isBound(point, target)) {
      // The mount has just ended, and this may be the node's own disk.
      remove(target);
      throw refusal(Status.UNAVAILABLE, "the mount on %s has ended", point);
    }
  }

  private static boolean isBound(Path point, Path target) throws IOException {
    MountTable table = MountTable.read();
    Optional<Integer> device = table.ofLockstepOn(point).map(MountTable.Row::device);
    return device.isPresent()
        && device.equals(table.ofLockstepOn(target).map(MountTable.Row::device));
  }

  private static boolean isReadOnly(Path mount) throws IOException, UserError {
    return Program.run(
            "findmnt",
            "--noheadings",
            "--nocanonicalize",
            "--output=VFS-OPTIONS",
            "--mountpoint=" + mount)
        .orThrow()
        .startsWith("ro");
  }

  /** Removes the directory only if it is empty. */
  static void remove(Path target) throws UserError, IOException {
    while (MountTable.read().on(target).isPresent()) {
      new MountPoint(target).unmount(MountPoint.How.PLAIN);
    }
    if (Files.isDirectory(target, LinkOption.NOFOLLOW_LINKS)) {
      Files.delete(target);
    }
  }
}
