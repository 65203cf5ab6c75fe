package io.lockstep.wire.netty;

import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * What a connection is for. Immutable.
 *
 * @param address host:port
 * @param daemon the storage daemon that must answer; null = anybody
 * @param lane see {@link io.lockstep.wire.Lanes}
 */
record PeerTarget(String address, @Nullable UUID daemon, int lane) {}
