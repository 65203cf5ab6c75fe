package io.lockstep.wire;

import com.google.protobuf.ByteString;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Decides which of the regular calls to a peer are padded (P8). A switch port that has lost its
 * jumbo frames still passes small packets, so small calls prove nothing about a link. Once a padded
 * call is due, all calls are padded until one is answered. Guarded by its concurrent map.
 *
 * @param <P> names a peer
 */
public final class LinkPadding<P> {
  /** More than a jumbo frame, but little enough for TCP to send without a further round trip. */
  public static final ByteString FRAME = ByteString.copyFrom(new byte[10 << 10]);

  private final long periodNs;
  private final Map<P, Long> passedNs = new ConcurrentHashMap<>();

  private LinkPadding(long periodSeconds) {
    this.periodNs = TimeUnit.SECONDS.toNanos(periodSeconds);
  }

  /** A leader with a bad link must lose its lead before it blames a storage daemon, after 5 s. */
  public static LinkPadding<String> forMasters() {
    return new LinkPadding<>(2);
  }

  public static LinkPadding<UUID> forDaemons() {
    return new LinkPadding<>(5);
  }

  /** The padding of a call that is sent now; mostly empty. */
  public ByteString next(P peer, long nowNs) {
    Long lastNs = passedNs.get(peer);
    return lastNs == null || nowNs - lastNs >= periodNs ? FRAME : ByteString.EMPTY;
  }

  /** The peer has answered a call that was sent with this padding. */
  public void onAnswered(P peer, ByteString padding, long nowNs) {
    if (!padding.isEmpty()) {
      passedNs.put(peer, nowNs);
    }
  }
}
