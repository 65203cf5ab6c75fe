package io.lockstep.wire.netty;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.wire.Convert;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Hello;
import io.lockstep.wire.message.HelloProof;
import io.lockstep.wire.message.HelloReply;
import java.net.SocketAddress;

/**
 * Decides what the server answers in the handshake, without using the network. Confined to the
 * event loop of its connection.
 */
final class ServerHandshake {
  static final int PROTOCOL_VERSION = 1;

  enum State {
    /** The client has not sent its hello yet. */
    AWAIT_HELLO,
    /** The client has our challenge and proof. */
    AWAIT_PROOF,
    /** The client knows the secret. */
    PROVED,
    /** The answer carries a code, and the connection is to be closed. */
    REFUSED
  }

  private final Credentials credentials;
  private final long cluster;
  private final Identity identity;
  private final byte[] challenge;
  private State state = State.AWAIT_HELLO;
  private Hello hello;
  private Holder holder;
  private Role role;

  /**
   * @param cluster the id of the cluster if it is known, else 0
   * @param challenge 32 random bytes
   */
  ServerHandshake(Credentials credentials, long cluster, Identity identity, byte[] challenge) {
    this.credentials = credentials;
    this.cluster = cluster;
    this.identity = identity;
    this.challenge = challenge;
  }

  State state() {
    return state;
  }

  /** What the client announced. Do not trust it unless the state is PROVED. */
  Hello hello() {
    return hello;
  }

  /**
   * The client as it has announced itself. Do not trust it unless the state is PROVED.
   *
   * @param pusher sends to it
   */
  PeerIdentity client(SocketAddress remote, PeerIdentity.Pusher pusher) {
    String address = String.valueOf(remote);
    return new PeerIdentity(
        role,
        holder,
        address.startsWith("/") ? address.substring(1) : address,
        hello.getSession(),
        hello.getConnection(),
        hello.getDaemon().isEmpty() ? null : Convert.uuid(hello.getDaemon()),
        hello.getIncarnation(),
        pusher,
        hello.getLevel());
  }

  /**
   * @param proved what the certificate or the secret of the client allows
   */
  HelloReply onHello(Hello received, Holder proved) {
    Check.that(state == State.AWAIT_HELLO, "hello in state %s", state);
    hello = received;
    holder = proved;
    if (received.getVersion() != PROTOCOL_VERSION) {
      return refuse(
          ErrorCode.WRONG_VERSION,
          "this server speaks protocol version "
              + PROTOCOL_VERSION
              + ", the client speaks "
              + Integer.toUnsignedString(received.getVersion()));
    }
    if (received.getLevel() < FeatureLevel.OLDEST_SERVED) {
      return refuse(
          ErrorCode.WRONG_VERSION,
          "this version of lockstep is too old for the server, which speaks only with 0.6 and"
              + " newer: use a newer lockstep");
    }
    role = Role.of(received.getRole());
    if (received.getChallenge().size() != Handshakes.CHALLENGE_BYTES || role == null) {
      return refuse(ErrorCode.BAD_REQUEST, "malformed hello");
    }
    if (!isAllowed()) {
      return refuse(
          ErrorCode.UNAUTHENTICATED,
          holder.grants().isEmpty()
              ? "the client has no certificate: lockstep join TOKEN gets one"
              : "the certificate of the client ("
                  + holder.name()
                  + ") is for "
                  + holder.grants()
                  + ", not for "
                  + role);
    }
    state = State.AWAIT_PROOF;
    byte[] proof =
        Handshakes.proof(credentials, "server", received.getChallenge().toByteArray(), challenge);
    HelloReply.Builder reply =
        HelloReply.newBuilder()
            .setVersion(PROTOCOL_VERSION)
            .setChallenge(ByteString.copyFrom(challenge))
            .setProof(ByteString.copyFrom(proof))
            .setCluster(cluster)
            .setIncarnation(identity.incarnation());
    if (identity.daemon() != null) {
      reply.setDaemon(Convert.message(identity.daemon()));
    }
    return reply.build();
  }

  /** Only masters have guests: machines that ask for a certificate. */
  private boolean isAllowed() {
    return role == Role.GUEST
        ? identity.role() == Role.MASTER && credentials instanceof Credentials.Certificate
        : holder.may(role);
  }

  /**
   * Returns a refusal, or null if the proof is right. The caller then decides when to accept the
   * client.
   */
  HelloReply onProof(HelloProof received) {
    Check.that(state == State.AWAIT_PROOF, "proof in state %s", state);
    if (received.getProof().isEmpty()) {
      return refuse(
          ErrorCode.UNAUTHENTICATED, "the client does not accept the proof of this server");
    }
    if (!Handshakes.isProof(
        received.getProof().toByteArray(),
        credentials,
        "client",
        hello.getChallenge().toByteArray(),
        challenge)) {
      return refuse(
          ErrorCode.UNAUTHENTICATED,
          "the proof of the client is wrong: it has another cluster secret than this server");
    }
    // Only after the proof, since the server acts on a wrong cluster of a storage daemon.
    if (hello.getCluster() != 0 && cluster != 0 && hello.getCluster() != cluster) {
      return refuse(ErrorCode.WRONG_CLUSTER, Handshakes.wrongCluster(cluster, hello.getCluster()));
    }
    state = State.PROVED;
    return null;
  }

  private HelloReply refuse(ErrorCode code, String message) {
    state = State.REFUSED;
    return Handshakes.refusal(code, message);
  }
}
