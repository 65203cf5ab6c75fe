package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Revocation;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Identities;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevokeIdentity;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * The leader's list of refused certificates. A restored state lacks the revocations that came after
 * its backup, so the leader logs those that the storage daemons remember, and admits no client
 * before that (P56). Confined to the master agent.
 */
final class RevokedCertificates {
  private static final int UNDER_WAY_MAX = 64;

  private final BiConsumer<RevokeIdentity, Consumer<Reply>> revoke;
  private final Set<String> underWay = new HashSet<>();
  private List<String> logged = List.of();
  private boolean isRestored;

  /** Whether the log has all that some daemon remembers. */
  private boolean isComplete;

  RevokedCertificates(BiConsumer<RevokeIdentity, Consumer<Reply>> revoke) {
    this.revoke = revoke;
  }

  void start(KvReader state) {
    isRestored =
        new Catalogue(state).sets().stream().anyMatch(set -> RestorePhase.of(set).isUnderWay());
    onChanged(state);
  }

  void onChanged(KvReader state) {
    logged = new Identities(state).revoked();
  }

  List<String> all() {
    return logged;
  }

  /** If the log does not take an entry, the next heartbeat brings it again. */
  void onRemembered(List<String> remembered, int level) {
    List<String> missing =
        Revocation.missing(remembered, logged).stream()
            .filter(each -> level >= FeatureLevel.SEVENTH || !each.contains("<"))
            .toList();
    isComplete |= missing.isEmpty();
    for (String entry : missing) {
      if (underWay.size() < UNDER_WAY_MAX && underWay.add(entry)) {
        revoke.accept(Identities.operation(entry), _ -> underWay.remove(entry));
      }
    }
  }

  /**
   * Returns OK if this holder may open a session. A server never waits, so that its operator can
   * look at the names while all daemons are away.
   */
  Reply checkSession(Holder holder) {
    if (!isRestored || holder.name().isEmpty()) {
      return Replies.OK;
    } else if (holder.isIn(Set.copyOf(logged))) {
      // Its connection is older than that entry, and is about to be closed.
      return Replies.failure(
          ErrorCode.UNAUTHENTICATED,
          "the certificate of '" + holder.name() + "' was revoked: join with a new token");
    }
    return isComplete || Grant.allow(holder.grants(), Role.ADMIN)
        ? Replies.OK
        : Replies.failure(
            ErrorCode.BUSY,
            "the master was restored, and admits clients once a storage daemon has told it which"
                + " certificates are revoked: start the storage daemons");
  }
}
