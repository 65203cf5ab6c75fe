package io.lockstep.fs.fuse;

import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Owner;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.Rights;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The ids, groups and capabilities of a calling thread, from /proc. The kernel may have used
 * others: overlayfs acts with the credentials of its mounter, and a mount may map the ids. So these
 * count only where the kernel's decision is not known. If /proc does not show the thread, the
 * request's user counts: root has all capabilities, and others have none. Immutable.
 *
 * @param caller with its groups
 */
record CallerRights(int thread, Caller caller, long capabilities) {
  static final Caller ROOT = Caller.getDefaultInstance();

  static final long CAP_FSETID = 1 << 4;
  static final long CAP_LINUX_IMMUTABLE = 1 << 9;
  static final long CAP_SYS_ADMIN = 1 << 21;
  private static final long CAP_CHOWN = 1;
  private static final long CAP_DAC_OVERRIDE = 1 << 1;
  private static final long CAP_DAC_READ_SEARCH = 1 << 2;
  private static final long CAP_FOWNER = 1 << 3;

  private static final long CAP_SETFCAP = 1L << 31;

  /** In the lines of ids, after the name and the real, effective and saved id. */
  private static final int FILESYSTEM_ID = 4;

  private static final List<String> OWN_USERS = lines("self/uid_map");

  /** The kinds of changes that need different capabilities. */
  enum Change {
    OWNER(CAP_CHOWN),
    CAPABILITY(CAP_SETFCAP),
    /** Both times become now. */
    TOUCH(CAP_FOWNER | CAP_DAC_OVERRIDE),
    OTHER(CAP_FOWNER);

    private final long anyOf;

    Change(long anyOf) {
      this.anyOf = anyOf;
    }
  }

  static CallerRights of(int thread, Caller plain) {
    Caller.Builder caller = plain.toBuilder();
    long capabilities = plain.getUid() == 0 ? -1 : 0;
    List<String> status = lines(thread + "/status");
    // A thread of the kernel, such as nfsd, has no memory of its own, and acts for others.
    boolean program = status.stream().anyMatch(line -> line.startsWith("VmSize:"));
    for (String line : program ? status : List.<String>of()) {
      if (line.startsWith("Uid:")) {
        caller.setUid(Integer.parseUnsignedInt(words(line).get(FILESYSTEM_ID)));
      } else if (line.startsWith("Gid:")) {
        caller.setGid(Integer.parseUnsignedInt(words(line).get(FILESYSTEM_ID)));
      } else if (line.startsWith("Groups:")) {
        words(line).stream().skip(1).map(Integer::parseUnsignedInt).forEach(caller::addGroups);
      } else if (line.startsWith("CapEff:")) {
        capabilities = Long.parseUnsignedLong(words(line).get(1), 16);
      }
    }
    return new CallerRights(thread, caller.build(), capabilities);
  }

  /** Whether the thread has the capability, and not only in a user namespace of its own. */
  boolean hasEverywhere(long capability) {
    if (!has(capability)) {
      return false;
    }
    List<String> users = lines(thread + "/uid_map");
    return users.equals(OWN_USERS) || (users.isEmpty() && caller.getUid() == 0);
  }

  /** False if neither the request nor /proc names the user. */
  boolean isKnown() {
    return caller.getUid() != Rights.NOBODY.getUid();
  }

  /** Whether a capability lets the thread make this change to a file of any owner. */
  boolean mayChangeAll(Change change) {
    return hasEverywhere(change.anyOf);
  }

  /** Whether a capability lets it make this change to a file of this owner. */
  boolean mayChange(Owner owner, Change change) {
    return hasOver(owner, change.anyOf);
  }

  /** Whether it is this owner, or has a capability to act as such. */
  boolean countsAs(Owner owner) {
    return caller.getUid() == owner.getUid() || mayChange(owner, Change.OTHER);
  }

  boolean mayOverrideMode(Owner owner) {
    return hasOver(owner, CAP_DAC_OVERRIDE);
  }

  boolean mayReadAll(Owner owner) {
    return hasOver(owner, CAP_DAC_OVERRIDE | CAP_DAC_READ_SEARCH);
  }

  boolean keepsSetgid(Owner owner) {
    return Rights.isInGroup(caller, owner.getGid()) || hasOver(owner, CAP_FSETID);
  }

  /** The bits that a file loses by this thread's chown, or by its write without CAP_FSETID. */
  int lostBits(Attributes file) {
    return Inodes.privileges(file.getMode())
        | (keepsSetgid(Rights.ownerOf(file)) ? 0 : file.getMode() & Inodes.SETGID);
  }

  private boolean hasOver(Owner owner, long anyOf) {
    return hasEverywhere(anyOf)
        || (has(anyOf) && maps("uid_map", owner.getUid()) && maps("gid_map", owner.getGid()));
  }

  private boolean has(long anyOf) {
    return (capabilities & anyOf) != 0;
  }

  /** A line of a map has the first id inside the namespace, the first outside, and their number. */
  private boolean maps(String map, int id) {
    for (String line : lines(thread + "/" + map)) {
      List<String> range = words(line);
      long index = Integer.toUnsignedLong(id) - Long.parseLong(range.get(1));
      if (index >= 0 && index < Long.parseLong(range.get(2))) {
        return true;
      }
    }
    return false;
  }

  private static List<String> words(String line) {
    return List.of(line.strip().split("\\s+", -1));
  }

  private static List<String> lines(String inProc) {
    try {
      return Files.readAllLines(Path.of("/proc", inProc), StandardCharsets.ISO_8859_1);
    } catch (IOException _) {
      return List.of();
    }
  }
}
