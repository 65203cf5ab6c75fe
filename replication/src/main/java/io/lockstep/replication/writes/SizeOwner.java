package io.lockstep.replication.writes;

import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.leases.SuspendableLease;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.SetAttributes;
import java.util.concurrent.CompletableFuture;

/**
 * Says who knows the size, blocks and times of a file: the master, or this mount (P29).
 *
 * <p>The values of this mount correct the master's older answers, which may be cached or under way.
 * So each step that gives values up goes through {@link #handBack}, which first outdates those
 * answers.
 *
 * <p>Changed by the replication agent, or by the creator of a new file; read by any thread.
 */
public final class SizeOwner {
  private enum Owner {
    /** The master's answers are right as they are. */
    MASTER,
    /** This mount has the exclusive lease, or has just created the file (P18). */
    MOUNT,
    /**
     * The lease has ended unclean. Until lockd knows that, the master answers this mount with the
     * last reported size, and does not wait for settling.
     */
    NOBODY
  }

  private final SharedWrites shared;
  private final WriteBuffer buffer;
  private final SuspendableLease lease;
  private volatile Owner owner = Owner.MASTER;
  private volatile Token token = Token.NONE;

  /** Incomplete while the owner is {@link Owner#NOBODY}. */
  private volatile CompletableFuture<Void> released = CompletableFuture.completedFuture(null);

  SizeOwner(SharedWrites shared, WriteBuffer buffer, SuspendableLease lease) {
    this.lease = lease;
    this.shared = shared;
    this.buffer = buffer;
  }

  /** Whether the values of this mount are newer than those in an answer of the master. */
  public boolean outranks(Attributes answer) {
    if (lease.isSuspended()) {
      // Settling raises the size token, though the kept work may still go on (P33).
      return owner == Owner.MOUNT && !lease.isChanged(answer);
    }
    // A newer token shows that the lease is lost, even if calls under it have yet to end.
    return owner == Owner.MOUNT && !token.isOlderThan(Convert.token(answer.getSizeToken()));
  }

  /**
   * Whether the times in this answer are the newest, and the next write will be reported under a
   * newer token than its own (P18).
   */
  public boolean leavesTimesTo(Attributes answer) {
    return switch (owner) {
      case MASTER -> true;
      case MOUNT -> Convert.token(answer.getSizeToken()).isOlderThan(token) && !buffer.holdsTimes();
      case NOBODY -> false;
    };
  }

  /** Whether this mount has the exclusive lease, or has just created the file. */
  public boolean isMount() {
    return owner == Owner.MOUNT;
  }

  /** Whether neither this mount nor the master can be believed now. */
  public boolean isVacant() {
    return owner == Owner.NOBODY;
  }

  /** Blocks the caller while {@link #isVacant}. */
  public void awaitOwner() throws Outcome {
    if (!released.isDone()) {
      // A copy, because a caller that gives up fails the future for which it has waited.
      shared.session().await(released.copy());
    }
  }

  /** The buffer has the values of an exclusive lease, or of a new file. */
  void begin(Token granted) {
    if (owner != Owner.MOUNT) {
      // An answer that is under way may lack the times of the former holder.
      shared.ownershipEnds().add(buffer.inode());
    }
    token = granted;
    owner = Owner.MOUNT;
  }

  /** The master has made a change under the lease, and so has the newest times. */
  void onSetByMaster(SetAttributes change, Attributes after) {
    handBack(owner);
    buffer.setByMaster(change, after);
  }

  /** The release of the lease is about to be sent. */
  void end() {
    if (owner == Owner.MOUNT && buffer.isSizeLeftToMembers()) {
      released = new CompletableFuture<>();
      handBack(Owner.NOBODY);
    } else if (owner == Owner.MOUNT) {
      handBack(Owner.MASTER);
    }
    buffer.onLeaseGone();
  }

  /** lockd has the lease back, or has never granted one for a new file. */
  void onReleased() {
    if (owner == Owner.NOBODY) {
      handBack(Owner.MASTER);
    }
    released.complete(null);
  }

  /**
   * A reader notes the moment, takes an answer, asks {@link #outranks}, and then checks the moment.
   * With this order, it either gets no old answer, or has it corrected, or fails that check.
   */
  private void handBack(Owner next) {
    shared.attributesListener().accept(buffer.inode());
    shared.ownershipEnds().add(buffer.inode());
    owner = next;
  }
}
