package io.lockstep.simulation.explore;

import io.lockstep.core.Token;
import io.lockstep.replication.suspension.LeaseFacts;
import io.lockstep.replication.suspension.Suspension;
import io.lockstep.replication.suspension.Suspension.State;
import io.lockstep.replication.suspension.SuspensionEffect;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.LeaseGrant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Runs the product's {@link Suspension} for the mount of an {@link OutageScene}, and records what
 * its effects ask for. The file has one piece, and its replica set loses nothing. Confined to its
 * scene.
 */
final class ExploredLease implements LeaseFacts {
  private final Suspension machine;
  private boolean valid = true;
  private boolean ended;

  /** Whether the work may be sent, as far as the effects have said. */
  private boolean sending = true;

  /** The effect that waits for its answer, or null. */
  private @Nullable SuspensionEffect awaited;

  ExploredLease() {
    machine = new Suspension();
    execute(machine.onGranted(1, grant(0, 0), null, this));
  }

  ExploredLease(ExploredLease before) {
    machine = before.machine.copy();
    valid = before.valid;
    ended = before.ended;
    sending = before.sending;
    awaited = before.awaited;
  }

  boolean maySend() {
    return sending;
  }

  boolean awaits(SuspensionEffect effect) {
    return awaited == effect;
  }

  boolean isReported() {
    return machine.reported() != null;
  }

  boolean isGone() {
    return machine.state() == State.NONE;
  }

  void onExpired(boolean sessionEnded) {
    valid = false;
    ended |= sessionEnded;
    execute(machine.onExpired(this));
  }

  void onReported(boolean confirmed) {
    valid = true;
    ended = false;
    execute(confirmed || !isReported() ? machine.onConfirmed(this) : machine.onEnding(this));
    execute(machine.onTick(this));
  }

  void giveWay() {
    execute(machine.onGivingWay());
  }

  void onPagesDropped() {
    answer(machine.onEnding(this));
  }

  void onReleased() {
    answer(machine.onReleased());
  }

  void onOffered(int token, int writerToken) {
    answer(machine.onOffered(grant(token, writerToken)));
  }

  void onChecked(boolean mayArriveLate) {
    answer(machine.onChecked(mayArriveLate, this));
  }

  /** The work is done or lost. */
  void end() {
    machine.onLost();
    sending = false;
    awaited = null;
  }

  private void answer(List<SuspensionEffect> effects) {
    awaited = null;
    execute(effects);
  }

  private void execute(List<SuspensionEffect> effects) {
    for (SuspensionEffect effect : effects) {
      switch (effect) {
        case SUSPEND -> sending = false;
        case RESUME -> sending = true;
        case DROP_PAGES, RELEASE, CHECK_LOCKS -> awaited = effect;
        case ASK -> {
          machine.onAsking(machine.lockdId() + 1);
          awaited = effect;
        }
        case RETAKE -> execute(machine.onRetaken());
        case LOSE -> end();
        case TICK, TICK_LATER -> execute(machine.onTick(this));
        case OWN_TOKEN,
            EXPIRE_SEGMENTS,
            CONFIRM_SEGMENTS,
            LEAVE_SEGMENTS,
            END_SEGMENTS,
            TICK_SEGMENTS -> {}
      }
    }
  }

  private static LeaseGrant grant(int token, int writerToken) {
    return LeaseGrant.newBuilder()
        .setToken(Convert.message(new Token(1, token)))
        .setAttributes(
            Attributes.newBuilder().setWriterToken(Convert.message(new Token(1, writerToken))))
        .build();
  }

  /** The scene's own key has the state of the session, and the token of the latest offer. */
  String key() {
    return isGone() ? "" : machine.state() + " " + machine.seen() + sending + awaited;
  }

  @Override
  public String toString() {
    return machine.state().toString();
  }

  @Override
  public boolean isSessionValid() {
    return valid;
  }

  @Override
  public boolean hasSessionEnded() {
    return ended;
  }

  @Override
  public long reportedTerm() {
    return 1;
  }

  @Override
  public boolean isFileSuspended() {
    return false;
  }

  @Override
  public boolean isNeeded() {
    return true;
  }

  @Override
  public boolean hasWork() {
    return true;
  }

  @Override
  public boolean isWorkLate() {
    return false;
  }

  @Override
  public boolean isSegment() {
    return false;
  }

  @Override
  public boolean isReadyToAsk() {
    return true;
  }

  @Override
  public boolean knows(long epoch) {
    return true;
  }

  @Override
  public boolean mayHaveLostSince(long epoch) {
    return false;
  }
}
