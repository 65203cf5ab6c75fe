package io.lockstep.tools.cluster;

import io.lockstep.core.Outcome;
import io.lockstep.wire.message.DescribeClient;
import io.lockstep.wire.message.DescribeClientReply;
import io.lockstep.wire.message.IdentityRow;
import io.lockstep.wire.message.ListIdentities;
import io.lockstep.wire.message.ListIdentitiesReply;
import io.lockstep.wire.message.Request;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Asks the leading master about the machines that only mount. Immutable. */
public final class Clients {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(8);

  private Clients() {}

  /** Only a server may ask this. */
  public static ListIdentitiesReply list(AdminConnection connection) throws Outcome {
    Request list =
        Request.newBuilder().setListIdentities(ListIdentities.getDefaultInstance()).build();
    return connection.ask(list, ASK_NS).getListIdentities();
  }

  /** What the master tells a client about itself. */
  public static DescribeClientReply self(AdminConnection connection) throws Outcome {
    Request ask =
        Request.newBuilder().setDescribeClient(DescribeClient.getDefaultInstance()).build();
    return connection.ask(ask, ASK_NS).getDescribeClient();
  }

  /** The clients that have joined, and were not revoked. */
  public static List<IdentityRow> admitted(ListIdentitiesReply known) {
    return known.getIdentitiesList().stream()
        .filter(row -> ClientRights.of(row).isPresent())
        .filter(row -> row.getRevokedNs() == 0 && row.getInvitedUntilNs() == 0)
        .toList();
  }

  /** Whether the last certificate that the masters know of has ended. */
  public static boolean hasEnded(IdentityRow row, Instant now) {
    return row.getExpiresNs() != 0 && now.isAfter(Instant.ofEpochSecond(0, row.getExpiresNs()));
  }
}
