package io.lockstep.simulation.large;

import io.lockstep.core.Agent;
import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.faults.Faults;
import io.lockstep.simulation.work.Application;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.work.ModelledFile;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Runs {@link LayoutWork} on a few new files at once, and sets off a {@link LayoutStrike} at the
 * target of the round. Confined to the thread of the simulation and its fibers.
 */
final class LayoutRound implements LayoutWork.Round {
  /** The requests that change a layout or its holder. Each change logs up to three layouts. */
  private static final List<BodyCase> STEPS =
      List.of(
          BodyCase.PRE_OP,
          BodyCase.SET_ATTRIBUTES,
          BodyCase.SET_ATTRIBUTES,
          BodyCase.SET_ATTRIBUTES,
          BodyCase.ADD_SEGMENT,
          BodyCase.WRITE_OBJECT,
          BodyCase.TRUNCATE_OBJECT,
          BodyCase.SYNC_OBJECTS,
          BodyCase.REFRESH_INODES,
          BodyCase.ACQUIRE_LEASE,
          BodyCase.RELEASE_LEASES);

  static final int FILES = 6;
  private static final long IDLE_NS_MAX = 2_000_000_000L;

  /** Less than any timeout that would end a deadlock. */
  private static final long HEALTHY_CALL_NS = 900_000_000;

  private final Cluster cluster;
  private final Random random;
  private final ApplicationPool pool;
  private final LayoutStrike strike;
  private final LayoutTarget target;
  private final MountNode writer;
  private final List<FileModel> written = new ArrayList<>();
  private final LayoutWork.Habits habits;
  private final Set<BodyCase> seen = EnumSet.noneOf(BodyCase.class);
  private int changesToStrike;
  private int changesToSnapshot;
  private @Nullable BodyCase aim;
  private int idle;
  private boolean struck;

  LayoutRound(
      Cluster cluster,
      Random random,
      ApplicationPool pool,
      LayoutStrike strike,
      LayoutTarget target) {
    this.cluster = cluster;
    this.random = random;
    this.pool = pool;
    this.strike = strike;
    this.target = target;
    this.writer = pick(cluster.mounts());
    this.habits = LayoutWork.Habits.any(random, target);
  }

  void run(List<FileModel> files, boolean makesSnapshots) {
    cluster.time().note("world", "the target is " + target + ", and programs have " + habits);
    changesToStrike = 1 + random.nextInt(FILES * (random.nextBoolean() ? 1 : 4));
    changesToSnapshot = makesSnapshots ? 1 + random.nextInt(changesToStrike) : 0;
    for (FileModel file : files) {
      if (isAtRest()) {
        startElsewhere(file, writer);
      } else {
        startTurn(file, writer);
      }
    }
    do {
      cluster.time().runUntil(cluster.time().nowNs() + Faults.LOOK_NS);
      cluster.await("the turns to end", 600, () -> pool.running() == 0);
      // The next turn of a file may be about to begin.
      cluster.time().runUntil(cluster.time().nowNs() + 1);
    } while (pool.running() > 0 || !strike.isOver());
  }

  @Override
  public LayoutWork.Habits habits() {
    return habits;
  }

  @Override
  public boolean isAtRest() {
    return target.isAtRest();
  }

  @Override
  public boolean maybeAwaitPowerCut(Application app) {
    if (target != LayoutTarget.OPEN_FILES) {
      return false;
    }
    if (++idle == FILES) {
      struck = true;
      strike.beginPowerCut();
    }
    app.sleep(app.chance.nextLong(IDLE_NS_MAX));
    return true;
  }

  @Override
  public boolean isStruck() {
    return struck;
  }

  @Override
  public boolean omitsClose() {
    return target == LayoutTarget.CHANGE_OF_HANDS && strike.settlesInTime();
  }

  @Override
  public void passOn(FileModel file, MountNode from) {
    if (!isAtRest() || struck) {
      startElsewhere(file, from);
    } else if (from != writer) {
      startTurn(file, writer);
    } else {
      written.add(file);
      if (written.size() == FILES) {
        struck = true;
        strike.beginAtRest(writer);
        written.forEach(each -> startElsewhere(each, writer));
      }
    }
  }

  private void startElsewhere(FileModel file, MountNode from) {
    List<MountNode> others =
        cluster.mounts().stream().filter(each -> each != from && each.isMounted()).toList();
    if (!others.isEmpty()) {
      startTurn(file, pick(others));
    }
  }

  private void startTurn(FileModel file, MountNode mount) {
    pool.start(mount, app -> new LayoutWork(app, file, this).takeTurn());
  }

  @Override
  public void startOnAnyMount(ApplicationPool.Task task) {
    pool.start(pick(cluster.mounts().stream().filter(MountNode::isMounted).toList()), task);
  }

  @Override
  public void call(ModelledFile.Calls call) throws Outcome {
    Agent.Timer slow =
        cluster
            .time()
            .at(
                cluster.time().nowNs() + HEALTHY_CALL_NS,
                "slow",
                () ->
                    Check.that(
                        target != LayoutTarget.NONE, "a call is stuck in a healthy cluster"));
    try {
      call.run();
    } finally {
      slow.cancel();
      pool.progress().onEnd();
    }
  }

  @Override
  public void onFailed(String what, Outcome failure) {
    if (target == LayoutTarget.NONE) {
      throw new AssertionError(what + " has failed in a healthy cluster", failure);
    }
    pool.progress().onFailure();
    cluster
        .time()
        .note("program", what + " failed: " + failure.code() + " " + failure.getMessage());
  }

  @Override
  public void onChanged() {
    if (--changesToSnapshot == 0) {
      strike.orderSnapshot();
    }
    if (--changesToStrike == 0 && target == LayoutTarget.STEP) {
      aim = pick(STEPS.stream().filter(seen::contains).toList());
    }
  }

  @Override
  public void onSyncedByNextMount() {
    strike.onSynced();
  }

  /** Returns by how much this request is late. */
  long onSend(SimHost from, Request request) {
    for (MountNode mount : cluster.mounts()) {
      if (mount.host() == from && !struck) {
        seen.add(request.getBodyCase());
        if (request.getBodyCase() == aim) {
          struck = true;
          strike.begin(mount, aim);
        }
      }
    }
    return strike.delayNs(from, request);
  }

  private <T> T pick(List<T> all) {
    return all.get(random.nextInt(all.size()));
  }
}
