package io.lockstep.metadata.raft;

import io.lockstep.core.Shell;
import java.io.IOException;
import java.nio.file.Path;

/** Says why a master does not serve with its log (P30), and names the way out. Immutable. */
public final class OldLog extends IOException {
  private static final long serialVersionUID = 1;

  /** For {@link RaftEvents#onFailure}. */
  public static final String STOPS = "this master cannot go on";

  private static final String MANUAL = " (see docs/rollbacks.md)";

  private OldLog(String message) {
    super(message + MANUAL);
  }

  /** A storage daemon remembers an entry that this log lacks. */
  public static OldLog behind(Path data, long seenIndex) {
    return new OldLog(
        "the log in "
            + data
            + " is an old copy: it lacks entry "
            + seenIndex
            + ", which a storage daemon has seen; if a newer directory of any master, or a newer"
            + " backup, is left, use that; otherwise stop all masters, then: "
            + restore(data));
  }

  /** The same for one of several masters, which may only have been away. */
  public static OldLog waiting(Path data, long seenIndex) {
    return new OldLog(
        "the log in "
            + data
            + " lacks entry "
            + seenIndex
            + ", which a storage daemon has seen, so it waits for a master with a newer log; if"
            + " none is left, stop all masters, then: "
            + restore(data));
  }

  public static OldLog forked(Path data, String leader) {
    return new OldLog(
        "the log in "
            + data
            + " has changes that master "
            + leader
            + " lacks, because an old copy of a master's directory was started; to keep them, stop"
            + " all masters, then: "
            + restore(data)
            + "; to give them up: "
            + repair(data));
  }

  public static OldLog replaced(Path data, String leader) {
    return new OldLog(
        "the log in "
            + data
            + " is an old copy: master "
            + leader
            + " leads with metadata that was restored since; to join it: "
            + repair(data));
  }

  private static String restore(Path data) {
    return "lockstep metadata restore " + Shell.quote(data) + " --data " + Shell.quote(data);
  }

  private static String repair(Path data) {
    return "lockstep master repair --force --data " + Shell.quote(data);
  }
}
