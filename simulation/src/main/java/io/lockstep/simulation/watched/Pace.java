package io.lockstep.simulation.watched;

import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.world.VirtualTime;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Holds programs back, so that a mount's timers fire just before or just after the next call, and
 * so that a mount is sometimes alone. Confined to the simulation.
 */
final class Pace {
  /** Of the queue of changes, a run of changes, a loan, a delegation, and the reaper. */
  private static final List<Integer> FIXED_TIMERS_MS = List.of(100, 250, 1_000, 2_000, 3_000);

  private static final long NEAR_NS = 4_000_000;
  private static final long ALONE_NS_MAX = 3_000_000_000L;

  private final VirtualTime time;
  private final List<Long> timersNs = new ArrayList<>();
  private long untilNs;
  private @Nullable MountNode exempt;

  Pace(VirtualTime time, ReplicationOptions options) {
    this.time = time;
    Collections.addAll(
        timersNs, options.flushAgeNs(), options.postOpQuietNs(), options.leaseIdleNs());
    FIXED_TIMERS_MS.forEach(ms -> timersNs.add(TimeUnit.MILLISECONDS.toNanos(ms)));
  }

  void maybeHush(Random chance) {
    if (chance.nextInt(40) == 0) {
      long timerNs = timersNs.get(chance.nextInt(timersNs.size()));
      long spreadNs = chance.nextBoolean() ? NEAR_NS : timerNs / 4;
      hold(null, timerNs + chance.nextLong(-spreadNs, spreadNs));
    }
  }

  void leaveAlone(MountNode mount, Random chance) {
    hold(mount, chance.nextLong(ALONE_NS_MAX) >> chance.nextInt(6));
  }

  private void hold(@Nullable MountNode except, long durationNs) {
    if (untilNs <= time.nowNs()) {
      exempt = except;
      untilNs = time.nowNs() + durationNs;
    }
  }

  void awaitTurn(MountNode mount) {
    if (mount != exempt && untilNs > time.nowNs()) {
      mount.fibers().sleep(untilNs - time.nowNs());
    }
  }
}
