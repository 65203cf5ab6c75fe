package io.lockstep.storage.heal;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides which of a daemon's heals takes its next step that reads or copies bytes. Each heal has
 * an equal part of the {@link HealRate}, and may use what the others leave. Few steps run at once,
 * however many replicas heal, because each must end within the time of one call.
 *
 * <p>Confined to the control agent.
 */
public final class HealScheduler {
  /** More than one heal can use, so that one slow source does not stop the others. */
  static final int RUNNING_MAX = 2 * Healer.PARALLEL_MAX;

  /** Small objects that all heals repair at once. Their requests must leave room for clients. */
  private static final int WAVES_MAX = 256;

  /** How far all heals together may be ahead of the rate before each has to wait. */
  private static final long AHEAD_NS_MAX = 1_000_000_000L;

  /** The steps of one heal. */
  public final class Share {
    private final HealRate part = rate.copy();

    /** By task, which has one step at a time. */
    private final Map<Long, Runnable> waiting = new LinkedHashMap<>();

    /** For each task with a turn, whether its step counts against {@link #part}. */
    private final Map<Long, Boolean> turns = new HashMap<>();

    /** How many small objects this heal may begin together. */
    public int waveSize() {
      return WAVES_MAX / Math.max(1, shares.size());
    }

    public void add(long task, Runnable step) {
      waiting.put(task, step);
    }

    /** Ends the turn of a task, if it has one. */
    public void onStepEnded(long task, long bytes, long nowNs) {
      Boolean ownPart = turns.remove(task);
      if (ownPart == null) {
        return;
      }
      running--;
      rate.onUsed(bytes, nowNs);
      if (ownPart) {
        part.set(Math.max(1, rate.bytesPerSecond() / Math.max(1, shares.size())));
        part.onUsed(bytes, nowNs);
      }
    }

    /** Drops the steps that wait. Those that run still have to end. */
    public void leave() {
      shares.remove(this);
    }

    private Runnable takeTurn(boolean ownPart) {
      long task = waiting.keySet().iterator().next();
      turns.put(task, ownPart);
      running++;
      shares.remove(this);
      shares.add(this);
      return waiting.remove(task);
    }
  }

  private final HealRate rate;

  /** The first one has waited longest for a turn. */
  private final Set<Share> shares = new LinkedHashSet<>();

  private int running;

  public HealScheduler(HealRate rate) {
    this.rate = rate;
  }

  public Share join() {
    Share share = new Share();
    shares.add(share);
    return share;
  }

  /** The next step that may run now, or null. */
  public @Nullable Runnable poll(long nowNs) {
    if (running < RUNNING_MAX) {
      long delayNs = rate.delayNs(nowNs);
      for (Share share : shares) {
        boolean ownPart = share.part.delayNs(nowNs) == 0;
        boolean ready = !share.waiting.isEmpty() && share.turns.size() < Healer.PARALLEL_MAX;
        if (ready && (delayNs == 0 || (ownPart && delayNs < AHEAD_NS_MAX))) {
          return share.takeTurn(ownPart);
        }
      }
    }
    return null;
  }

  public boolean hasWaiting() {
    return shares.stream().anyMatch(share -> !share.waiting.isEmpty());
  }
}
