package io.lockstep.metadata.raft;

import io.lockstep.core.Agent;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.Calls;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks the log and the vote of a running master, so that damage does not gather on several
 * masters until they all restart (P39). Checkpoints bound what it reads. Confined to its agent,
 * which it blocks meanwhile.
 */
final class LogScrub {
  private static final Logger LOG = LoggerFactory.getLogger(LogScrub.class);
  private static final long ROUND_NS = TimeUnit.HOURS.toNanos(1);
  private static final long AGAIN_NS = TimeUnit.MINUTES.toNanos(1);
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(2);

  private final MasterDirectory directory;
  private final PeerDirectory peers;
  private final RaftEvents events;

  /** What the last look has found; empty = nothing. */
  private String suspicion = "";

  LogScrub(MasterDirectory directory, PeerDirectory peers, RaftEvents events) {
    this.directory = directory;
    this.peers = peers;
    this.events = events;
  }

  void lookLater(Agent agent) {
    agent.schedule(
        suspicion.isEmpty() ? ROUND_NS : AGAIN_NS,
        () -> {
          look();
          lookLater(agent);
        });
  }

  /** Ratis writes meanwhile, so damage counts only if two looks agree. */
  void look() {
    try {
      LogCheck check = LogCheck.ofRunning(directory);
      String found =
          check.finding().compareTo(LogCheck.Finding.ALIGNED) > 0 && !directory.isCopying()
              ? check.text()
              : "";
      if (found.isEmpty() || !found.equals(suspicion)) {
        suspicion = found;
        return;
      }
      suspicion = "";
      if (canOthersGoOn()) {
        events.onFailure(OldLog.STOPS, MasterDamage.ofLog(found, null));
      } else {
        LOG.warn(
            "{}; this master goes on, because the cluster needs it; take a metadata backup", found);
      }
    } catch (IOException | UncheckedIOException e) {
      LOG.info("the log is checked again later: {}", e.toString());
    }
  }

  private boolean canOthersGoOn() throws IOException {
    Request list = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    Collection<String> others = directory.others().values();
    return others.size() > 1
        && others.stream()
            .allMatch(
                address -> Replies.isOk(Calls.async(peers.peer(address), list, ASK_NS).join()));
  }
}
