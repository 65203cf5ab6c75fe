package io.lockstep.csi.node;

import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Opens the root of a volume, and all that is made in it later, to the group of a pod. The first
 * group gets the directory, and further ones get entries in its ACL. Existing files keep their
 * rights. Immutable.
 */
final class FsGroup {
  private FsGroup() {}

  static void admit(Path root, long group) throws UserError, IOException {
    String path = root.toString();
    if (Program.run("getfacl", "--default", "--numeric", path)
        .output()
        .contains("\ngroup:" + group + ":")) {
      // A running pod may have changed the rights since.
      return;
    }
    long owner = Long.parseLong(Program.run("stat", "--format=%g", path).orThrow());
    boolean owns = owner == 0 || owner == group;
    if (owns) {
      Program.run("chgrp", "+" + group, path).orThrow();
      Program.run("chmod", "g+rwxs", path).orThrow();
    }
    Program.Ended listed =
        Program.run(
            "setfacl", "--modify=group:" + group + ":rwx,default:group:" + group + ":rwx", path);
    // A static volume may have no ACLs, and can still serve one group.
    if (!owns || !listed.output().contains("Operation not supported")) {
      listed.orThrow();
    }
  }
}
