package io.lockstep.replication.writes;

import io.lockstep.replication.members.ConfigCache;
import io.lockstep.replication.members.Transactions;
import io.lockstep.replication.session.MountSession;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Clears dirty marks in the background, for many files at once (I5, P7). First the data becomes
 * durable on every RW and WO member. Then the master gets size, times and blocks. Then the marks of
 * the ended cycles are cleared, and no others. Each replica set has its own batches, so one that is
 * away holds up no other. What fails is tried again later.
 *
 * <p>Each batch costs a log entry and a flush of each member. So when one saved file is due, all
 * others go with it, and a run of saves has one batch a second. No post-op is delayed for that.
 *
 * <p>A batch belongs to one configuration. A member that returns in the next one (WO) may have lost
 * what it had received, and the dirty mark makes it heal. So a mark stays while a member is WO,
 * unless the whole cycle was written in the current epoch.
 *
 * <p>Confined to the replication agent.
 */
public final class PostOpBatcher {
  private static final int SETS_AT_ONCE = 32;

  private final MountSession session;
  private final ConfigCache configs;
  private final Transactions transactions;
  private final Refresher refresher;
  private final Set<WriteCycles> written = new LinkedHashSet<>();

  /** The sets that have work, in the order of their turns. */
  private final Map<Long, SetPostOps> sets = new LinkedHashMap<>();

  PostOpBatcher(
      MountSession session, ConfigCache configs, Transactions transactions, Refresher refresher) {
    this.session = session;
    this.configs = configs;
    this.transactions = transactions;
    this.refresher = refresher;
  }

  /** A cycle of this file has begun. */
  void written(WriteCycles file) {
    written.add(file);
  }

  /** A cycle has ended. */
  void ready(SetPostOps.Item item) {
    sets.computeIfAbsent(
            item.cycles().file().set(), _ -> new SetPostOps(session, transactions, refresher))
        .add(item);
  }

  public boolean isIdle() {
    return written.isEmpty() && sets.values().stream().allMatch(SetPostOps::isIdle);
  }

  /** Ends the cycles that are old or quiet enough, or all; then starts batches. */
  public void onTick(boolean all) {
    long nowNs = session.nowNs();
    boolean gathers =
        written.stream().anyMatch(file -> file.isPostOpDue(nowNs) && file.looksSaved(nowNs));
    for (WriteCycles file : List.copyOf(written)) {
      if (all || file.isPostOpDue(nowNs) || (gathers && file.looksSaved(nowNs))) {
        written.remove(file);
        file.requestPostOp();
      }
    }
    if (session.hasEnded()) {
      // Settling clears the marks of an ended session.
      List.copyOf(sets.values()).forEach(SetPostOps::drop);
    }
    sets.values().removeIf(SetPostOps::isIdle);
    long running = sets.values().stream().filter(SetPostOps::isRunning).count();
    for (long set : List.copyOf(sets.keySet())) {
      if (running < SETS_AT_ONCE && sets.get(set).tryStart(configs.view(set).config(), all)) {
        running++;
        sets.put(set, sets.remove(set));
      }
    }
  }
}
