package io.lockstep.tools.undelete;

import io.lockstep.linux.FailedCall;
import io.lockstep.linux.Statx;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Gives a copy the owner, extended attributes, ACLs, mode and times of its original. It counts what
 * the user or the filesystem cannot set, and then narrows the mode: rights that were meant for one
 * user or group do not pass to another. Confined to its command.
 */
final class AttributeCopy {
  private static final String ACCESS_ACL = "system.posix_acl_access";
  private static final int SETUID = 04000;
  private static final int SETGID = 02000;
  private static final int GROUP = 0070;
  private static final int OTHERS = 0007;

  private record Loss(long files, RawPath first) {}

  private final Map<String, Loss> losses = new LinkedHashMap<>();

  /**
   * The order matters: chown removes setuid and capabilities, and ACL and mode may forbid the rest.
   */
  void copy(HeldFile from, Statx wanted, HeldFile to) throws FailedCall {
    Statx made = to.status();
    int mode = wanted.mode();
    if (made.group() != wanted.group()
        && !tryKeep("group", from, () -> to.setOwner(-1, wanted.group()))) {
      mode &= ~(SETGID | GROUP) | ((mode & OTHERS) << 3);
    }
    if (made.user() != wanted.user()
        && !tryKeep("owner", from, () -> to.setOwner(wanted.user(), -1))) {
      mode &= ~SETUID;
    }
    List<String> names = from.xattrs();
    for (String name : names) {
      if (!name.equals(ACCESS_ACL)) {
        tryKeep("extended attribute", from, () -> to.setXattr(name, from.xattr(name)));
      }
    }
    if (names.contains(ACCESS_ACL)
        && !tryKeep("ACL", from, () -> to.setXattr(ACCESS_ACL, from.xattr(ACCESS_ACL)))) {
      mode &= ~(GROUP | OTHERS);
    }
    if (wanted.type() != Statx.SYMLINK) {
      to.setMode(mode);
    }
    to.setTimes(wanted);
  }

  private boolean tryKeep(String what, HeldFile from, FailedCall.Attempt attempt)
      throws FailedCall {
    // EINVAL: the user namespace does not map that owner.
    if (FailedCall.succeeds(
        attempt,
        ErrorCodes.EPERM(),
        ErrorCodes.EACCES(),
        ErrorCodes.EOPNOTSUPP(),
        ErrorCodes.EINVAL())) {
      return true;
    }
    losses.merge(
        what, new Loss(1, from.path()), (old, _) -> new Loss(old.files() + 1, old.first()));
    return false;
  }

  /** One sentence for each kind of attribute that was not kept. */
  List<String> warnings() {
    List<String> lines = new ArrayList<>();
    String why =
        HeldFile.ownUser() == 0
            ? "the filesystem refuses that"
            : "that needs root, or the filesystem refuses it";
    losses.forEach((what, loss) ->
        lines.add(
            "could not restore the "
                + what
                + " of "
                + loss.first()
                + (loss.files() == 1 ? "" : " and " + (loss.files() - 1) + " more")
                + ": "
                + why));
    return lines;
  }
}
