package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.Applications.open;
import static io.lockstep.simulation.cluster.Applications.read;
import static io.lockstep.simulation.cluster.Applications.write;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.wire.PeerDirectory;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/**
 * Tests a grant that its mount gets only when a new session has replaced the one that asked (P5).
 */
class ReplacedSessionTest {
  private final List<Runnable> lateGrants = new ArrayList<>();
  private long formerSession = -1;
  private boolean renews;

  /** The former session gets no grant, and is not renewed. */
  private PeerDirectory slow(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          boolean former = request.getSession() == formerSession;
          if (former && request.hasAcquireLease()) {
            peers
                .peer(address)
                .call(
                    request,
                    payload,
                    timeoutNs,
                    (reply, body) -> lateGrants.add(() -> onReply.onReply(reply, body)));
          } else if (!former || !request.hasRenewSession() || renews) {
            peers.peer(address).call(request, payload, timeoutNs, onReply);
          }
        };
  }

  /** Returns what the reader finds after the writer has replaced "old" by "newer". */
  private String readAfterLateGrant(CoherenceRules rules) {
    Variants variants = Variants.production().with(rules).withPeers((role, peers) -> slow(peers));
    try (Cluster cluster = new Cluster(1, 1, 2, variants)) {
      cluster.start();
      Applications applications = new Applications(cluster);
      MountNode reader = cluster.mounts().get(0);
      MountNode writer = cluster.mounts().get(1);
      long[] handle = new long[1];
      applications.on(reader, () -> handle[0] = open(reader).handle());
      applications.await(1);
      applications.on(writer, () -> write(writer, open(writer).handle(), "old"));
      applications.await(2);

      formerSession = reader.session();
      applications.on(reader, () -> read(reader, handle[0]));
      cluster.time().runUntil(cluster.time().nowNs() + TimeUnit.SECONDS.toNanos(12));
      renews = true;
      cluster.await(
          "a new session", 10, () -> reader.session() != formerSession && reader.isLeaseValid());
      lateGrants.get(0).run();
      applications.await(3);

      applications.on(writer, () -> write(writer, open(writer).handle(), "newer"));
      applications.await(4);
      String[] found = new String[1];
      applications.on(reader, () -> found[0] = read(reader, handle[0]));
      applications.await(5);
      assertThat(applications.codes()).containsOnly(ErrorCode.OK);
      return found[0];
    }
  }

  @Test
  void mountAsksAgain() {
    assertThat(readAfterLateGrant(CoherenceRules.PRODUCTION)).isEqualTo("newer");
  }

  @Test
  void takingItIsCaught() {
    CoherenceRules mutant =
        new CoherenceRules() {
          @Override
          public boolean takesGrant(boolean toThisSession) {
            return true;
          }
        };
    assertThat(readAfterLateGrant(mutant)).as("with the old size").isEqualTo("new");
  }
}
