package io.lockstep.metadata.server.sessions;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.catalogue.Delegations;
import io.lockstep.metadata.catalogue.Quota;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.QuotaRoom;
import io.lockstep.wire.message.Reply;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Tells mounts what the {@link Quota} of their volume leaves them. Confined to the master agent.
 */
public final class Quotas {
  private final MasterContext ports;
  private final Sessions sessions;
  private final Namespace namespace = new Namespace();

  public Quotas(MasterContext ports, Sessions sessions) {
    this.ports = ports;
    this.sessions = sessions;
  }

  /** Empty once the master is closed. */
  private Optional<Quota> of(long volume) {
    return Optional.ofNullable(ports.read(state -> Quota.of(state, namespace, volume)));
  }

  public void onRenewed(long session) {
    of(sessions.volume(session))
        .map(this::roomOf)
        .filter(QuotaRoom::hasBytes)
        .ifPresent(room -> sessions.pushTo(session, push(room)));
  }

  /** Sends new limits to the mounts. Returns the delegations that have to be recalled for them. */
  public List<Delegation> onConfigured(long volume) {
    of(volume).ifPresent(quota -> sessions.push(volume, push(roomOf(quota))));
    List<Delegation> held = ports.read(state -> Delegations.inVolume(state, volume));
    return held == null || allowsDelegations(volume) ? List.of() : held;
  }

  private QuotaRoom roomOf(Quota quota) {
    QuotaRoom room = quota.room();
    return room.toBuilder()
        .setTakesClosed(room.hasBytes() && ports.level() >= FeatureLevel.THIRD)
        .build();
  }

  private static Push push(QuotaRoom room) {
    return Push.newBuilder().setQuotaRoom(room).build();
  }

  public Reply room(long session) {
    return of(sessions.volume(session))
        .map(quota -> Reply.newBuilder().setQuotaRoom(roomOf(quota)).build())
        .orElseGet(() -> Replies.failure(ErrorCode.CLOSING, "the master is closed"));
  }

  /** Applies the quota to an answer to statfs(2). */
  public Reply limit(long volume, Reply disks) {
    return of(volume)
        .filter(quota -> disks.hasStatFilesystem())
        .map(
            quota ->
                disks.toBuilder().setStatFilesystem(quota.limit(disks.getStatFilesystem())).build())
        .orElse(disks);
  }

  boolean allowsDelegations(long volume) {
    LongSupplier mounts =
        () -> sessions.ids().stream().filter(id -> sessions.volume(id) == volume).count();
    return of(volume).filter(quota -> quota.allowsDelegations(mounts)).isPresent();
  }
}
