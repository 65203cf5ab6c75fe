package io.lockstep.wire;

import io.lockstep.core.FeatureLevel;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Push;
import java.util.UUID;

/**
 * The process at the other end of a connection, as it proved or announced in the handshake.
 * Immutable.
 *
 * @param role what it acts as; {@code holder} allows it
 * @param holder the name and the grants of its certificate
 * @param address of the other end, for logs and status
 * @param session the session that a client announced; 0 = none yet
 * @param connection the client's number of this connection to this server (P11)
 * @param daemon the id of a storage daemon, else null
 * @param incarnation the incarnation of a storage daemon
 * @param pusher sends one-way messages on this connection
 * @param level the highest feature level that it knows
 */
public record PeerIdentity(
    Role role,
    Holder holder,
    String address,
    long session,
    long connection,
    UUID daemon,
    long incarnation,
    Pusher pusher,
    int level) {
  /** A process that runs this software. */
  public PeerIdentity(
      Role role,
      Holder holder,
      String address,
      long session,
      long connection,
      UUID daemon,
      long incarnation,
      Pusher pusher) {
    this(
        role,
        holder,
        address,
        session,
        connection,
        daemon,
        incarnation,
        pusher,
        FeatureLevel.HIGHEST);
  }

  /** A client that proved the shared secret. */
  public static PeerIdentity client(String address, long session, long connection, Pusher pusher) {
    return new PeerIdentity(
        Role.CLIENT, Holder.OF_SECRET, address, session, connection, null, 0, pusher);
  }

  /** One-way messages from a server to a client. */
  public interface Pusher {
    /**
     * Sends {@code push}. Returns false if the connection is gone or its queue is full. Pushes can
     * get lost, so the sender must be able to repeat them.
     */
    boolean push(Push push);
  }
}
