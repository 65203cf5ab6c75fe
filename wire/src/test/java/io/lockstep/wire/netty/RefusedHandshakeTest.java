package io.lockstep.wire.netty;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.HelloReply;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** How a refused handshake ends the calls that have waited for it (I10). */
class RefusedHandshakeTest {
  private static final Credentials SECRET = new Credentials.Secret(Loopback.SECRET, 0);

  /** The client's view of a refusal, at the server's first answer and at its second one. */
  private static void assertSeenAs(ErrorCode refusal, ErrorCode expected) throws Exception {
    for (boolean afterProof : new boolean[] {false, true}) {
      ClientHandshake client =
          new ClientHandshake(SECRET, 0, Identity.of(Role.CLIENT), 7, 1, new byte[32]);
      HelloReply refused = Handshakes.refusal(refusal, "the reason");
      if (afterProof) {
        client.onReply(
            new ServerHandshake(SECRET, 0, Identity.of(Role.MASTER), new byte[32])
                .onHello(client.hello(), Holder.OF_SECRET));
      }
      assertThatThrownBy(
              () -> {
                if (afterProof) {
                  client.onVerdict(refused);
                } else {
                  client.onReply(refused);
                }
              })
          .hasMessage("the reason")
          .isInstanceOfSatisfying(
              Outcome.class, seen -> assertThat(seen.code()).as("%s", refusal).isEqualTo(expected));
    }
  }

  /** Servers of release 0.5 send the first two. */
  @Test
  void refusalThatIsWorthRepeatingCountsAsABrokenConnection() throws Exception {
    assertSeenAs(ErrorCode.TIMED_OUT, ErrorCode.DISCONNECTED);
    assertSeenAs(ErrorCode.CONFLICT, ErrorCode.DISCONNECTED);
    assertSeenAs(ErrorCode.CLOSING, ErrorCode.DISCONNECTED);
  }

  @Test
  void busyServerIsNotBlamed() throws Exception {
    assertSeenAs(ErrorCode.BUSY, ErrorCode.BUSY);
  }

  @Test
  void refusalThatLastsKeepsItsCode() throws Exception {
    for (ErrorCode code :
        List.of(
            ErrorCode.UNAUTHENTICATED,
            ErrorCode.WRONG_VERSION,
            ErrorCode.WRONG_CLUSTER,
            ErrorCode.BAD_REQUEST)) {
      assertSeenAs(code, code);
    }
  }

  @Test
  @Tag("long")
  void passingOnTheCodeIsCaught() {
    Patch.of(ClientHandshake.class, "passes ? ErrorCode.DISCONNECTED : code", "code")
        .assertCaughtBy(() ->
            new RefusedHandshakeTest().refusalThatIsWorthRepeatingCountsAsABrokenConnection());
  }

  /** A mount of release 0.5 passes the code on. */
  @Test
  void lateHandshakeIsRefusedAsABrokenConnection() throws Exception {
    Loopback net = new Loopback();
    ServerLimits hasty = ServerLimits.DEFAULT.withHandshakes(10, Loopback.SECOND / 10);
    NettyServer server =
        net.server(net.serverOptions(0).with(hasty), (request, payload, to) -> payload.release());
    try (RawClient silent = new RawClient(server)) {
      assertThat(silent.verdict()).isEqualTo(ErrorCode.DISCONNECTED.number());
    } finally {
      net.close();
    }
  }
}
