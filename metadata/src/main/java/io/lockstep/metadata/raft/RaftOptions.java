package io.lockstep.metadata.raft;

import java.util.List;

/**
 * The options of a master's log. Immutable.
 *
 * @param snapshotEntries after so many entries, a checkpoint is taken and older entries are deleted
 * @param joins whether a master with a new directory joins others, instead of leading alone
 * @param install what readers get while another master's checkpoint is installed
 * @param seeds addresses at which to look for masters that have moved
 */
public record RaftOptions(
    long snapshotEntries, boolean joins, InstallRules install, List<String> seeds) {
  public static final int SNAPSHOT_ENTRIES = 50_000;

  /** The first master of its cluster. */
  public static final RaftOptions SINGLE = new RaftOptions(SNAPSHOT_ENTRIES, false);

  public RaftOptions {
    seeds = List.copyOf(seeds);
  }

  public RaftOptions(long snapshotEntries, boolean joins, InstallRules install) {
    this(snapshotEntries, joins, install, List.of());
  }

  public RaftOptions(long snapshotEntries, boolean joins) {
    this(snapshotEntries, joins, InstallRules.PRODUCTION);
  }

  /** A checkpoint is also taken after this many bytes of entries. */
  long snapshotBytes() {
    return Math.min(snapshotEntries, Integer.MAX_VALUE) << 10;
  }
}
