package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.Applications.open;
import static io.lockstep.simulation.cluster.Applications.read;
import static io.lockstep.simulation.cluster.Applications.write;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

/**
 * Tests a grant that reaches its mount only after the next lockd has given the file to another
 * mount (P6).
 */
class LateGrantTest {
  /** Answers that are on their way to the reader. Each takes the change that a mutant makes. */
  private final List<Consumer<UnaryOperator<Reply>>> delayed = new ArrayList<>();

  private boolean delays;

  @Test
  void grantOfAFormerLockdIsAskedForAgain() {
    assertThat(readAcrossARestart(grant -> grant)).isEqualTo("newest");
  }

  @Test
  void mutantThatTakesTheLateGrantIsCaught() {
    assertThat(readAcrossARestart(LateGrantTest::asOfTheNewestLockd)).isEqualTo("new");
  }

  private static Reply asOfTheNewestLockd(Reply reply) {
    return reply.toBuilder()
        .setLeaseGrant(reply.getLeaseGrant().toBuilder().setLockdTerm(Long.MAX_VALUE))
        .build();
  }

  private String readAcrossARestart(UnaryOperator<Reply> change) {
    Variants variants =
        Variants.production()
            .withPeers((role, peers) -> role.equals("mount") ? slow(peers) : peers);
    try (Cluster cluster = new Cluster(1, 3, 2, variants)) {
      cluster.start();
      Applications applications = new Applications(cluster);
      MountNode reader = cluster.mounts().get(0);
      MountNode writer = cluster.mounts().get(1);
      long[] handle = new long[1];
      String[] found = new String[1];
      applications.on(reader, () -> handle[0] = open(reader).handle());
      applications.await(1);
      applications.on(writer, () -> write(writer, open(writer).handle(), "old"));
      applications.await(2);

      delays = true;
      applications.on(reader, () -> found[0] = read(reader, handle[0]));
      cluster.await("a grant to be on its way", 10, () -> !delayed.isEmpty());
      MasterNode master = cluster.masters().nodes().get(0);
      master.host().crash();
      master.start();
      applications.on(writer, () -> write(writer, open(writer).handle(), "newest"));
      applications.await(3);

      delays = false;
      reader.host().after(0, "the late grant", () -> delayed.get(0).accept(change));
      applications.await(4);
      assertThat(applications.codes()).containsOnly(ErrorCode.OK);
      return found[0];
    }
  }

  private PeerDirectory slow(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          boolean reads = request.getAcquireLease().getMode() == LeaseMode.SHARED;
          if (!delays || !request.hasAcquireLease() || !reads) {
            peers.peer(address).call(request, payload, timeoutNs, onReply);
          } else if (delayed.isEmpty()) {
            peers.peer(address).call(request, payload, timeoutNs, delay(onReply));
          } else {
            // The repeated request is lost, so the new lockd knows nothing of the lease.
            payload.release();
          }
        };
  }

  private Peer.ReplyHandler delay(Peer.ReplyHandler onReply) {
    return (reply, bytes) -> {
      bytes.release();
      delayed.add(change -> onReply.onReply(change.apply(reply), Payload.EMPTY));
    };
  }
}
