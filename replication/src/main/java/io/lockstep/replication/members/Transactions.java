package io.lockstep.replication.members;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.transaction.Transaction;
import io.lockstep.replication.transaction.TransactionEffect;
import io.lockstep.wire.LinkPadding;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SyncObjects;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the transactions of a mount: each changes or syncs objects on all members of one replica
 * set. Confined to the replication agent, but for {@link #areMembersTooFew}.
 */
public final class Transactions {
  /** Longer than it takes to put two failed members out of step. */
  private static final long STUCK_NS = TimeUnit.SECONDS.toNanos(9);

  private final MountSession session;
  private final Members members;
  private final Relays relays;
  private final WriteBundler bundler;

  /** Transactions under way. They have to hear of new configurations. */
  private final Set<TransactionRunner> running = new LinkedHashSet<>();

  /** When a transaction of each set has last succeeded. */
  private final Map<Long, Long> succeededNs = new HashMap<>();

  public Transactions(MountSession session, Members members) {
    this.session = session;
    this.members = members;
    this.relays = new Relays(session, members);
    this.bundler = new WriteBundler(session, members, relays);
  }

  /** A replica set has a newer configuration. */
  public void onConfigChanged(long set) {
    List.copyOf(running).forEach(transaction -> transaction.onConfig(set));
    // Last, because the transactions that begin now must not pass those that are sent again.
    relays.onConfigChanged(set);
  }

  /**
   * Sends a payload ahead of its transaction, which must follow once the staging is no longer under
   * way. Returns null if the payload is better sent directly.
   *
   * @param onSettled runs when the staging is no longer under way, but not before this returns
   */
  public @Nullable Staging maybeStage(long set, Payload payload, Runnable onSettled) {
    return relays.maybeStage(set, payload, onSettled);
  }

  /**
   * By any thread. Whether too few members are in step for a write, as far as this mount knows. A
   * closed set is no reason to refuse one: it may open again before the write's time is over.
   */
  public boolean areMembersTooFew(long set) {
    SetConfig config = members.configs().view(set).config();
    return config.open() && !config.isWritable();
  }

  /** The master hears too few members of these sets for a write. */
  public void onSilent(Set<Long> sets) {
    running.forEach(transaction -> transaction.onSilent(sets));
  }

  /** The transactions under this lease wait until it goes on, or is lost. */
  public void onPaused(Pausable lease) {
    running.forEach(transaction -> transaction.onPaused(lease));
  }

  /** Whether this mount gets nothing done in a set whose members the master hears. */
  public boolean isStuck(long set) {
    Long lastNs = succeededNs.get(set);
    return (lastNs == null || session.nowNs() - lastNs >= STUCK_NS)
        && running.stream().anyMatch(transaction -> transaction.unansweredForNs(set) >= STUCK_NS);
  }

  /**
   * {@code then} runs when all members have answered a request about this object. It is padded, so
   * that it does not pass a link that loses writes (P8).
   */
  public void probe(FileId file, Runnable then) {
    SyncObjects.Builder sync = SyncObjects.newBuilder().setSet(file.set()).addInodes(file.inode());
    run(
        file.set(),
        (epoch, _) ->
            Request.newBuilder()
                .setSyncObjects(sync.setEpoch(epoch))
                .setPadding(LinkPadding.FRAME)
                .build(),
        Payload.EMPTY,
        _ -> then.run());
  }

  /** Has the members begin a sync of this object. Nothing relies on its outcome. */
  public void syncAhead(FileId file) {
    SyncObjects.Builder sync = SyncObjects.newBuilder().setSet(file.set()).addInodes(file.inode());
    runAt(
        file.set(),
        config(file.set()).epoch(),
        (epoch, _) -> Request.newBuilder().setSyncObjects(sync.setEpoch(epoch)).build(),
        _ -> {});
  }

  /** By any thread. The newest known configuration of a set. */
  public SetConfig config(long set) {
    return members.configs().view(set).config();
  }

  /**
   * Runs a transaction on the set. {@code onDone} runs on the agent, possibly before this returns.
   *
   * @param payload the caller keeps it until the transaction is done
   */
  public void run(
      long set,
      TransactionRunner.Message message,
      Payload payload,
      Consumer<TransactionEffect.Done> onDone) {
    run(set, false, message, payload, onDone);
  }

  /**
   * Runs a transaction for the members as they are at {@code epoch}; it ends with STALE_EPOCH as
   * soon as there is a newer one.
   */
  public void runAt(
      long set,
      long epoch,
      TransactionRunner.Message message,
      Consumer<TransactionEffect.Done> onDone) {
    if (members.configs().view(set).config().epoch() == epoch) {
      run(set, true, message, Payload.EMPTY, onDone);
    } else {
      onDone.accept(
          new TransactionEffect.Done(ErrorCode.STALE_EPOCH, false, false, epoch, List.of()));
    }
  }

  private void run(
      long set,
      boolean pinned,
      TransactionRunner.Message message,
      Payload payload,
      Consumer<TransactionEffect.Done> onDone) {
    SetConfig config = members.configs().view(set).config();
    Transaction transaction =
        pinned ? Transaction.pinnedTo(config) : Transaction.from(message.epochMin(), config);
    if (session.isHard() && !pinned) {
      transaction.awaitMembers();
    }
    if (message.asksHealingLast()) {
      transaction.askHealingLast();
    }
    TransactionRunner[] runner = new TransactionRunner[1];
    runner[0] =
        new TransactionRunner(
            session,
            bundler,
            members,
            transaction,
            new TransactionRunner.Work(set, message, payload),
            done -> {
              running.remove(runner[0]);
              Staging staging = message.staging();
              if (staging != null) {
                relays.onDone(staging);
              }
              if (done.code().isOk()) {
                succeededNs.put(set, session.nowNs());
              }
              onDone.accept(done);
            });
    Pausable lease = message.lease();
    if (lease != null && lease.isPaused()) {
      // The earlier changes may not have noticed the pause yet, and must be the first to go on.
      onPaused(lease);
    }
    running.add(runner[0]);
    runner[0].start();
  }
}
