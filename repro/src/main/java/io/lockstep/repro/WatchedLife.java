package io.lockstep.repro;

import io.lockstep.core.Life;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;

/**
 * The life of a mount in a storm. In both variants, a worker that drops pages stays inside a little
 * longer than it needs, as the pruner of OpenZFS does under load. Immutable, but for its
 * superclass.
 */
final class WatchedLife extends Life {
  private static final Pattern WORKER = Pattern.compile("fuse-invalidate-[0-9]+");
  private static final long STAY_MAX_NS = TimeUnit.MILLISECONDS.toNanos(50);

  private final StormVariant variant;
  private final Runnable onRace;

  /**
   * @param onRace runs if the last user leaves after the mount was closed; must not block
   */
  WatchedLife(String what, Runnable teardown, StormVariant variant, Runnable onRace) {
    super(what, teardown);
    this.variant = variant;
    this.onRace = onRace;
  }

  @Override
  public Optional<Use> tryEnter(String who) {
    Optional<Use> use = super.tryEnter(who);
    if (use.isPresent() && WORKER.matcher(who).matches()) {
      LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(STAY_MAX_NS));
    }
    return use;
  }

  @Override
  protected boolean isOver(boolean leaving, int inside) {
    if (leaving && inside == 0) {
      onRace.run();
    }
    boolean rawDecrement = leaving && variant == StormVariant.ZFS_BEFORE;
    return !rawDecrement && super.isOver(leaving, inside);
  }
}
