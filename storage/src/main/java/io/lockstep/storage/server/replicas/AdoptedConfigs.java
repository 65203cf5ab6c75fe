package io.lockstep.storage.server.replicas;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.RetryPause;
import io.lockstep.core.Shares;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.EpochBarrier;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.wire.EpochJumps;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.GetSetConfigs;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the adopted configuration of each replica. A configuration is durable before it takes
 * effect. It is confirmed only when no request under an older one can change an object any more
 * (P9). Requests with a newer epoch wait here until that configuration is fetched (I4); their
 * number and waiting time are limited. Confined to the control agent.
 */
public final class AdoptedConfigs {
  /** Called at every change of a replica's configuration. */
  public interface Listener {
    void onAdopted(Replica replica, Replica.View view);
  }

  /** Called before a configuration is stored in which a replica has another member id. */
  public interface Renumbering {
    void before(long set) throws IOException;
  }

  private static final Logger LOG = LoggerFactory.getLogger(AdoptedConfigs.class);

  /** One party alone gets 4,096. */
  private static final int WAITING_MAX = 4682;

  private static final long REFETCH_NS = 50_000_000L;
  private static final long REFETCH_MAX_NS = 500_000_000L;

  private record Waiting(
      String party, long epoch, long deadlineNs, Runnable onKnown, Runnable onLate) {}

  private final DaemonContext context;
  private final MasterLink master;
  private final Listener listener;
  private final Map<Long, ArrayDeque<Waiting>> waiting = new HashMap<>();

  /** Sets whose configuration is being fetched from the master, or will be after a pause. */
  private final Set<Long> fetching = new HashSet<>();

  private final Shares<String> waitingShares = new Shares<>(WAITING_MAX);
  private Renumbering renumbering = _ -> {};
  private Runnable register = () -> {};

  public AdoptedConfigs(DaemonContext context, MasterLink master, Listener listener) {
    this.context = context;
    this.master = master;
    this.listener = listener;
  }

  public void whenRenumbered(Renumbering step) {
    renumbering = step;
  }

  /** Sets how the daemon registers anew, when a replica has missed a restore. */
  void whenRestored(Runnable step) {
    register = step;
  }

  /**
   * Adopts a configuration unless the replica has a newer one. Calls {@code onDone} on any agent,
   * with OK once older epochs are refused and no request under them can change an object.
   *
   * <p>Refuses one from beyond a restore or fallback (P31). The replica may have bytes that its set
   * lacks, and only its own epoch keeps it from being healed or deleted.
   */
  public void adopt(SetConfigMessage message, BiConsumer<ErrorCode, String> onDone) {
    Replica replica = context.replicas().get(message.getSet());
    if (replica != null && EpochJumps.isBetween(replica.view().epoch(), message.getEpoch())) {
      register.run();
      onDone.accept(ErrorCode.BUSY, "the set was restored, so this daemon registers first");
    } else {
      adoptJudged(message, onDone);
    }
  }

  /** The same for the answer to a registration, in which the leader has judged each replica. */
  void adoptJudged(SetConfigMessage message, BiConsumer<ErrorCode, String> onDone) {
    Replica replica = context.replicas().get(message.getSet());
    if (replica == null) {
      onDone.accept(ErrorCode.NO_REPLICA, "no replica of this set is here");
      return;
    }
    try {
      adoptNow(replica, message);
    } catch (Outcome e) {
      onDone.accept(e.code(), e.getMessage());
      return;
    } catch (IOException e) {
      onDone.accept(ErrorCode.IO_ERROR, e.getMessage());
      return;
    }
    long set = replica.set;
    long epoch = replica.view().epoch();
    EpochBarrier.run(
        context,
        disk -> disk.table().forgetTaken(set, epoch),
        () -> onDone.accept(ErrorCode.OK, ""));
  }

  /**
   * Stores the adopted configuration once more. Answers when every disk agent has done what it had
   * to do before. If the disk hangs, there is no answer.
   */
  public void store(long set, BiConsumer<ErrorCode, String> onDone) {
    Replica replica = context.replicas().get(set);
    if (replica == null || replica.isLost()) {
      onDone.accept(ErrorCode.NO_REPLICA, "no replica of this set is here");
      return;
    }
    try {
      context.db().putConfig(replica.view().message());
    } catch (IOException e) {
      onDone.accept(ErrorCode.IO_ERROR, e.getMessage());
      return;
    }
    EpochBarrier.run(context, _ -> {}, () -> onDone.accept(ErrorCode.OK, ""));
  }

  /** The newer of two configurations, with the sets of the volume that either names (P31). */
  private static SetConfigMessage merged(SetConfigMessage own, SetConfigMessage sent) {
    Set<Long> sets = new TreeSet<>(own.getVolumeSetsList());
    sets.addAll(sent.getVolumeSetsList());
    SetConfigMessage newer = Long.compareUnsigned(sent.getEpoch(), own.getEpoch()) < 0 ? own : sent;
    return newer.toBuilder().clearVolumeSets().addAllVolumeSets(sets).build();
  }

  private void adoptNow(Replica replica, SetConfigMessage sent) throws Outcome, IOException {
    Replica.View own = replica.view();
    SetConfigMessage message = merged(own.message(), sent);
    int order = Long.compareUnsigned(message.getEpoch(), own.epoch());
    if (message.equals(own.message())) {
      return;
    }
    Replica.View adopted =
        Replica.View.of(message, context.data().daemon(), context.data().incarnation());
    if (adopted.member() != own.member() && adopted.member() != 0) {
      renumbering.before(replica.set);
    }
    context.db().putConfig(message);
    replica.become(adopted);
    if (order > 0) {
      LOG.info(
          "set {}: epoch {}, {} here, {}, members {}",
          Long.toHexString(replica.set),
          adopted.epoch(),
          adopted.mode() == null ? "not in step" : adopted.mode(),
          adopted.config().open() ? "open" : "closed",
          members(adopted));
    }
    listener.onAdopted(replica, adopted);
    wake(replica.set);
  }

  private static String members(Replica.View view) {
    List<String> members = new ArrayList<>();
    view.config().members().forEach(m -> members.add(m.id() + "=" + m.mode()));
    return String.join(" ", members);
  }

  /** Calls {@code onKnown} once the epoch is adopted, or {@code onLate} after the deadline. */
  public void await(
      String party, long set, long epoch, long deadlineNs, Runnable onKnown, Runnable onLate) {
    Replica replica = context.replicas().get(set);
    if (replica != null && Long.compareUnsigned(replica.view().epoch(), epoch) >= 0) {
      onKnown.run();
      return;
    }
    if (replica == null || !waitingShares.tryTake(party, 1)) {
      onLate.run();
      return;
    }
    waiting
        .computeIfAbsent(set, _ -> new ArrayDeque<>())
        .add(new Waiting(party, epoch, deadlineNs, onKnown, onLate));
    fetch(set);
  }

  /** Fetches the configuration if {@code epoch} is newer than the adopted one. */
  public void onEpochHeard(long set, long epoch) {
    Replica replica = context.replicas().get(set);
    if (replica != null && Long.compareUnsigned(epoch, replica.view().epoch()) > 0) {
      fetch(set);
    }
  }

  /**
   * Asks the master for newer configurations, and adopts them. {@code then} runs afterwards, also
   * if no master answers.
   *
   * @param set 0 = those of all replicas
   */
  public void catchUp(long set, Runnable then) {
    GetSetConfigs.Builder sets =
        GetSetConfigs.newBuilder()
            .addAllSets(set == 0 ? context.replicas().keySet() : List.of(set));
    master.ask(
        Request.newBuilder().setGetSetConfigs(sets).build(),
        reply -> {
          reply.getSetConfigs().getSetsList().forEach(config -> adopt(config, (_, _) -> {}));
          then.run();
        });
  }

  private void fetch(long set) {
    if (fetching.add(set)) {
      ask(set, new RetryPause(REFETCH_NS, REFETCH_MAX_NS));
    }
  }

  private void ask(long set, RetryPause pauses) {
    master.ask(
        Request.newBuilder().setGetSetConfigs(GetSetConfigs.newBuilder().addSets(set)).build(),
        reply -> onFetched(set, pauses, reply));
  }

  private void onFetched(long set, RetryPause pauses, Reply reply) {
    if (Replies.isOk(reply)) {
      for (SetConfigMessage config : reply.getSetConfigs().getSetsList()) {
        adopt(config, (_, _) -> {});
      }
    }
    dropLate(set);
    if (waiting.containsKey(set)) {
      // The master has not logged the epoch yet that the peer knows, or does not answer.
      context.control().schedule(pauses.nextNs(), () -> refetch(set, pauses));
    } else {
      fetching.remove(set);
    }
  }

  private void refetch(long set, RetryPause pauses) {
    dropLate(set);
    if (waiting.containsKey(set)) {
      ask(set, pauses);
    } else {
      fetching.remove(set);
    }
  }

  private void wake(long set) {
    Replica replica = context.replicas().get(set);
    ArrayDeque<Waiting> all = waiting.get(set);
    if (all == null || replica == null) {
      return;
    }
    List<Waiting> known = new ArrayList<>();
    for (Iterator<Waiting> each = all.iterator(); each.hasNext(); ) {
      Waiting one = each.next();
      if (Long.compareUnsigned(one.epoch(), replica.view().epoch()) <= 0) {
        each.remove();
        waitingShares.giveBack(one.party(), 1);
        known.add(one);
      }
    }
    if (all.isEmpty()) {
      waiting.remove(set);
    }
    known.forEach(one -> one.onKnown().run());
  }

  private void dropLate(long set) {
    ArrayDeque<Waiting> all = waiting.get(set);
    if (all == null) {
      return;
    }
    long nowNs = context.nowNs();
    List<Waiting> late = new ArrayList<>();
    for (Iterator<Waiting> each = all.iterator(); each.hasNext(); ) {
      Waiting one = each.next();
      if (nowNs - one.deadlineNs() > 0) {
        each.remove();
        waitingShares.giveBack(one.party(), 1);
        late.add(one);
      }
    }
    if (all.isEmpty()) {
      waiting.remove(set);
    }
    late.forEach(one -> one.onLate().run());
  }
}
