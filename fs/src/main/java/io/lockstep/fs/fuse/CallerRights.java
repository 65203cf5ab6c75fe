package io.lockstep.fs.fuse;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The supplementary groups and the capabilities of a calling thread. They come from /proc, because
 * no FUSE request has them. If the thread has ended or is in a namespace that the mount cannot see,
 * root has all capabilities and other users have none. Immutable.
 *
 * @param caller with its groups
 */
record CallerRights(int thread, Caller caller, long capabilities) {
  static final Caller ROOT = Caller.getDefaultInstance();

  static final long CAP_FSETID = 1 << 4;
  static final long CAP_SYS_ADMIN = 1 << 21;
  private static final long CAP_CHOWN = 1;
  private static final long CAP_DAC_OVERRIDE = 1 << 1;
  private static final long CAP_FOWNER = 1 << 3;

  private static final List<String> OWN_USERS = lines("self/uid_map");

  /** The kinds of changes that need different capabilities. */
  enum Change {
    OWNER(CAP_CHOWN),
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
    for (String line : lines(thread + "/status")) {
      if (line.startsWith("Groups:")) {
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

  /**
   * The user in whose name the master shall change an inode. The master knows no capabilities, so
   * this is a user who has the same rights without them. The kernel has checked the change already,
   * but against an owner that another mount may have changed since.
   */
  Caller toChange(Vfs vfs, long inode, Change change) throws Outcome {
    long needed = change.anyOf | CAP_FSETID;
    if (!has(needed)) {
      return caller;
    }
    Attributes file = vfs.attributes(inode);
    if (!hasEverywhere(needed)
        && !(maps("uid_map", file.getUid()) && maps("gid_map", file.getGid()))) {
      return caller;
    }
    Caller.Builder acting = caller.toBuilder();
    if (has(change.anyOf)) {
      acting.setUid(change == Change.OWNER ? 0 : file.getUid());
    }
    return (has(CAP_FSETID) ? acting.addGroups(file.getGid()) : acting).build();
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
    } catch (IOException e) {
      return List.of();
    }
  }
}
