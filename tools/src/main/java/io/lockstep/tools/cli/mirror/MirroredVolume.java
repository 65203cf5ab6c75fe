package io.lockstep.tools.cli.mirror;

import io.lockstep.core.Outcome;
import io.lockstep.metadata.catalogue.MirrorRows;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.views.MirrorViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.mirror.Mirrors;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorRecord.State;
import io.lockstep.wire.message.MirrorRow;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The volume that a mirror command works on. Waits for the work of the masters and of the service,
 * which goes on if the command ends. Confined to its command.
 *
 * @param progress gets a line every few seconds of a wait
 */
record MirroredVolume(Mirrors mirrors, String name, Consumer<String> progress) {
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final long LINE_NS = TimeUnit.SECONDS.toNanos(3);

  /** An order fails with each session of the service, and a demotion alone ends one. */
  private static final int TRIES_MAX = 3;

  /** Long enough for the service of another server to take over, or for a master to restart. */
  private static final long TROUBLE_NS = TimeUnit.SECONDS.toNanos(45);

  /** Fails if there is no such volume. */
  static MirroredVolume of(AdminConnection connection, VolumeName volume, Consumer<String> progress)
      throws UserError, Outcome {
    volume.find(connection);
    return new MirroredVolume(new Mirrors(connection), volume.text(), progress);
  }

  /** An ordinary volume has an empty row, whose state is WRITABLE. */
  MirrorRow row() throws Outcome {
    return mirrors.find(name).orElse(MirrorRow.getDefaultInstance());
  }

  State state() throws Outcome {
    return row().getRecord().getState();
  }

  void change(ChangeMirror.Builder change) throws Outcome {
    mirrors.change(name, change);
  }

  UserError noMirror() {
    return UserError.failed(
        "volume %s is no mirror, so nothing was changed (lockstep mirror status shows what there is)",
        name);
  }

  /** Waits while the masters prepare the volume. They end a switch that makes no progress. */
  MirrorRow awaitSwitch() throws Outcome {
    long lineNs = System.nanoTime();
    while (true) {
      MirrorRow row = row();
      State state = row.getRecord().getState();
      if (state != State.JOINING && state != State.PROMOTING) {
        return row;
      }
      lineNs = pause(row, lineNs);
    }
  }

  /** Has the service do this. Returns when it has, and fails if that has failed. */
  MirrorOrder order(MirrorOrder.Kind kind) throws UserError, Outcome {
    requireFollowing(awaitSwitch());
    for (int tries = 1; ; tries++) {
      MirrorOrder.Builder order =
          MirrorOrder.newBuilder().setKind(kind).setId(AdminConnection.newRequestId());
      change(ChangeMirror.newBuilder().setOrder(order));
      // A later order of this kind replaces this one, and does its work.
      MirrorRow row = await(each -> done(each, kind).isPresent());
      MirrorOrder done = done(row, kind).orElseThrow();
      boolean differs =
          kind == MirrorOrder.Kind.CHECK && !row.getRecord().getCheck().getDifference().isEmpty();
      if (done.getFailure().isEmpty() || differs) {
        return done;
      }
      if (tries == TRIES_MAX) {
        throw UserError.failed(
            "the mirror %s has failed: %s; its service tries again by itself",
            name, done.getFailure());
      }
    }
  }

  private static Optional<MirrorOrder> done(MirrorRow row, MirrorOrder.Kind kind) {
    return row.getRecord().getOrdersList().stream()
        .filter(order -> order.getKind() == kind && order.getDone())
        .findFirst();
  }

  /** Waits for the service. Fails once that has been absent or failing for a while. */
  MirrorRow await(Predicate<MirrorRow> reached) throws UserError, Outcome {
    long lineNs = System.nanoTime();
    long wellNs = lineNs;
    while (true) {
      MirrorRow row = row();
      if (reached.test(row)) {
        return row;
      }
      requireFollowing(row);
      if (!row.getService().isEmpty() && row.getRecord().getReport().getError().isEmpty()) {
        wellNs = System.nanoTime();
      } else if (System.nanoTime() - wellNs > TROUBLE_NS) {
        throw UserError.failed(
            "the mirror %s does not advance: %s; its work goes on once that is mended; next: lockstep doctor",
            name, row.getCause());
      }
      lineNs = pause(row, lineNs);
    }
  }

  /** Gives a service that has just started some seconds to open its session. */
  MirrorRow awaitService() throws UserError, Outcome {
    long deadlineNs = System.nanoTime() + LINE_NS;
    MirrorRow row =
        await(each -> !each.getService().isEmpty() || System.nanoTime() - deadlineNs > 0);
    requireFollowing(row);
    return row;
  }

  private void requireFollowing(MirrorRow row) throws UserError {
    State state = row.getRecord().getState();
    if (state == State.PAUSED) {
      throw UserError.failed(
          "the mirror %s is paused: %s; %s",
          name,
          row.getRecord().getReport().getError(),
          row.getBaseLost() ? MirrorRows.waysOn(name, "") : "next: lockstep mirror follow " + name);
    }
    if (state != State.FOLLOWING) {
      throw noMirror();
    }
  }

  /** Returns the time of the last line. */
  private long pause(MirrorRow row, long lineNs) {
    LockSupport.parkNanos(POLL_NS);
    if (System.nanoTime() - lineNs < LINE_NS) {
      return lineNs;
    }
    progress.accept(MirrorViews.activity(row));
    return System.nanoTime();
  }
}
