package io.lockstep.metadata.raft;

import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.Request;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Knows where the other masters listen. The log has their addresses, but masters that have moved
 * must find each other before they can change the log. So what a master says of itself holds until
 * the log has a new address for it.
 *
 * <p>All fields guard themselves. If a race keeps an old address, the next failed call corrects it.
 */
final class MasterAddresses {
  private static final long SEARCH_NS = TimeUnit.SECONDS.toNanos(1);
  private static final Request WHO =
      Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();

  private final String self;
  private final PeerDirectory peers;
  private final List<String> seeds;
  private final Map<String, String> logged = new ConcurrentHashMap<>();
  private final Map<String, String> current = new ConcurrentHashMap<>();
  private final AtomicLong nextSearchNs;

  /**
   * @param seeds further addresses at which masters may be
   */
  MasterAddresses(String self, PeerDirectory peers, List<String> seeds, long nowNs) {
    this.self = self;
    this.peers = peers;
    this.seeds = seeds;
    this.nextSearchNs = new AtomicLong(nowNs);
  }

  /** The last known address of another master, or an empty text. */
  String of(String master) {
    return current.getOrDefault(master, "");
  }

  Set<String> masters() {
    return Set.copyOf(current.keySet());
  }

  /** The log has this address. Each new leader repeats the old ones there, which is no news. */
  void onLogged(String master, String address) {
    if (!address.isEmpty() && !address.equals(logged.put(master, address))) {
      onHeard(master, address);
    }
  }

  /** A master has said where it listens. */
  void onHeard(String master, String address) {
    if (!master.equals(self) && !address.isEmpty()) {
      current.put(master, address);
    }
  }

  /**
   * A call has failed: asks at all known addresses who is there, at most once a second. Does not
   * wait.
   */
  void maybeSearch(long nowNs) {
    long dueNs = nextSearchNs.get();
    if (nowNs - dueNs < 0 || !nextSearchNs.compareAndSet(dueNs, nowNs + SEARCH_NS)) {
      return;
    }
    Set<String> all = new HashSet<>(seeds);
    all.addAll(logged.values());
    for (String address : all) {
      peers
          .peer(address)
          .call(
              WHO,
              SEARCH_NS,
              (reply, payload) -> {
                payload.release();
                onAnswer(reply.getListMasters());
              });
    }
  }

  private void onAnswer(ListMastersReply answer) {
    answer.getMastersList().stream()
        .filter(row -> row.getMaster().equals(answer.getSelf()))
        .forEach(row -> onHeard(row.getMaster(), row.getAddress()));
  }
}
