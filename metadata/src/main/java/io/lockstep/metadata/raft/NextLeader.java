package io.lockstep.metadata.raft;

import io.lockstep.wire.Peer;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.Request;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Finds a master that can lead at once. A new leader answers nobody before it has executed its
 * whole log, and Ratis waits only until that log is copied. Immutable.
 */
final class NextLeader {
  /** A follower that keeps up is never further behind. */
  private static final long BEHIND_ENTRIES_MAX = 64;

  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(1);

  private NextLeader() {}

  /**
   * Asks all candidates, and calls {@code then} once, on any thread: with the first that has caught
   * up, or with none.
   *
   * @param applied the last entry that the leader has executed
   */
  static void find(Map<String, Peer> candidates, long applied, Consumer<Optional<String>> then) {
    Request list = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    AtomicBoolean found = new AtomicBoolean();
    AtomicInteger unfit = new AtomicInteger();
    candidates.forEach((name, peer) ->
        peer.call(
            list,
            ASK_NS,
            (reply, payload) -> {
              payload.release();
              if (!hasCaughtUp(reply.getListMasters(), name, applied)) {
                if (unfit.incrementAndGet() == candidates.size()) {
                  then.accept(Optional.empty());
                }
              } else if (!found.getAndSet(true)) {
                then.accept(Optional.of(name));
              }
            }));
  }

  private static boolean hasCaughtUp(ListMastersReply said, String name, long applied) {
    return said.getSelf().equals(name)
        && !said.hasInstall()
        && said.getMastersList().stream()
            .noneMatch(row -> row.getMaster().equals(name) && row.getHealth().hasDown())
        && applied - said.getApplied() <= BEHIND_ENTRIES_MAX;
  }
}
