package io.lockstep.replication.members;

import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.GetSetConfigs;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;

/**
 * Keeps the newest known configuration of each replica set. It comes with the session, as a push,
 * with the refusal of a member, or as an answer of the master. Confined to the replication agent,
 * but for {@link #view}.
 */
public final class ConfigCache {
  private static final SetConfig UNKNOWN_CLOSED = new SetConfig(0, 0, 1, false, List.of());

  private final MountSession session;
  private final LongConsumer onChanged;
  private final Map<Long, SetView> views = new ConcurrentHashMap<>();
  private final Map<Long, List<Runnable>> waiting = new HashMap<>();
  private final TreeSet<Long> asking = new TreeSet<>();
  private boolean inFlight;

  /**
   * @param onChanged called with the set that has a newer configuration
   */
  public ConfigCache(MountSession session, LongConsumer onChanged) {
    this.session = session;
    this.onChanged = onChanged;
  }

  /** By any thread. The newest known configuration. For an unknown set: a closed one at epoch 0. */
  public SetView view(long set) {
    SetView view = views.get(set);
    return view == null ? new SetView(UNKNOWN_CLOSED, Map.of()) : view;
  }

  /** A number that rises whenever any known set reopens with a possible loss (P3). */
  public long reopenings() {
    return views.values().stream().mapToLong(view -> view.config().lossEpoch()).sum();
  }

  /**
   * Takes a configuration that a peer sent. Returns the newest one, or null if the message is
   * malformed.
   */
  public SetView learn(SetConfigMessage message) {
    SetView heard;
    try {
      heard = SetView.of(message);
    } catch (Outcome _) {
      return null;
    }
    long set = heard.config().set();
    SetView before = views.get(set);
    SetView after = before == null ? heard : before.merge(heard);
    views.put(set, after);
    if (before == null || after.config().epoch() > before.config().epoch()) {
      if (after.isIncomplete()) {
        fetch(set, () -> {});
      }
      onChanged.accept(set);
    }
    return after;
  }

  /** A peer mentioned an epoch. Asks the master if it is newer than the known one. */
  public void heardOf(long set, long epoch) {
    SetView view = views.get(set);
    if (view == null || view.config().epoch() < epoch) {
      fetch(set, () -> {});
    }
  }

  /** Asks the master. {@code then} runs after its answer, or when none came. */
  void fetch(long set, Runnable then) {
    waiting.computeIfAbsent(set, _ -> new ArrayList<>()).add(then);
    asking.add(set);
    pump();
  }

  private void pump() {
    if (inFlight || asking.isEmpty()) {
      return;
    }
    List<Long> sets = List.copyOf(asking);
    asking.clear();
    List<Runnable> then = new ArrayList<>();
    sets.forEach(set -> then.addAll(waiting.remove(set)));
    inFlight = true;
    session.ask(
        Request.newBuilder().setGetSetConfigs(GetSetConfigs.newBuilder().addAllSets(sets)).build(),
        session.times().memberCallNs(),
        reply -> onFetched(reply, then));
  }

  private void onFetched(Reply reply, List<Runnable> then) {
    inFlight = false;
    if (Replies.isOk(reply)) {
      reply.getSetConfigs().getSetsList().forEach(this::learn);
    }
    then.forEach(Runnable::run);
    pump();
  }

  long nowNs() {
    return session.nowNs();
  }

  boolean isHard() {
    return session.isHard();
  }
}
