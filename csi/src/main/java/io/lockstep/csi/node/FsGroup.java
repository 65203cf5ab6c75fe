package io.lockstep.csi.node;

import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Opens the root of a volume to the group of a pod. The first group gets the directory, and further
 * ones get entries in its ACL. Existing files keep their rights. Immutable.
 */
final class FsGroup {
  private FsGroup() {}

  /**
   * @param groupAcl whether to add a default ACL, under which Linux ignores the umask. A volume
   *     that has one for another group gets it anyway, as all did in version 0.3.
   */
  static void admit(Path root, long group, boolean groupAcl) throws UserError, IOException {
    String path = root.toString();
    String acl = Program.run("getfacl", "--numeric", path).output();
    boolean inherits =
        groupAcl || acl.lines().anyMatch(line -> line.matches("default:group:[0-9].*"));
    String entry = "group:" + group + ":";
    if (acl.contains((inherits ? "\ndefault:" : "\n") + entry)) {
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
            "setfacl",
            "--modify=" + entry + "rwx" + (inherits ? ",default:" + entry + "rwx" : ""),
            path);
    // A static volume may have no ACLs, and can still serve one group.
    if (!owns || !listed.output().contains("Operation not supported")) {
      listed.orThrow();
    }
  }
}
