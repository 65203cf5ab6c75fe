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

  private static final String REPLACED = "' has metadata that was restored since; to join it: ";

  private final boolean isProven;

  private OldLog(String message) {
    this(false, message);
  }

  private OldLog(boolean isProven, String message) {
    super(message + MANUAL);
    this.isProven = isProven;
  }

  /** Whether the directory must never serve again, even if no daemon is there to object. */
  public boolean isProven() {
    return isProven;
  }

  /** A storage daemon remembers an entry that this log lacks. */
  public static OldLog behind(Path data) {
    return new OldLog(
        true,
        "the log in "
            + data
            + " is an old copy: a storage daemon has seen changes that it lacks; unless a backup or"
            + " another master's directory is newer, stop all masters, then: "
            + restore(data)
            + "; or, to join a master that leads: "
            + repair(data));
  }

  /** The same for one of several masters, which may only have been away. */
  public static OldLog waiting(Path data, long lastIndex) {
    return new OldLog(
        "the log in "
            + data
            + " ends at entry "
            + lastIndex
            + ", and lacks changes that a storage daemon has seen; if no master with a newer log"
            + " is left, stop all masters, then: "
            + restore(data));
  }

  public static OldLog forked(Path data, String leader) {
    return new OldLog(
        "the log in "
            + data
            + " has changes that the leader '"
            + leader
            + "' lacks, because an old copy of a master's directory was started; to keep them, stop"
            + " all masters, then: "
            + restore(data)
            + "; to give them up: "
            + repair(data));
  }

  public static OldLog replaced(Path data, String leader) {
    return new OldLog(
        "the log in " + data + " is an old copy: the leader '" + leader + REPLACED + repair(data));
  }

  /** Whether a master with these last words can only go on after a forced repair. */
  public static boolean isReplaced(String lastWords) {
    return lastWords.contains(REPLACED);
  }

  private static String restore(Path data) {
    return "lockstep metadata restore " + Shell.quote(data) + " --data " + Shell.quote(data);
  }

  private static String repair(Path data) {
    return "lockstep master repair --force --data " + Shell.quote(data);
  }
}
