package io.lockstep.metadata.server;

import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Identities;
import io.lockstep.metadata.catalogue.Ownership;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.identity.Validity;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.DescribeClientReply;
import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.IdentityRecord;
import io.lockstep.wire.message.IdentityRow;
import io.lockstep.wire.message.KnownMount;
import io.lockstep.wire.message.ListIdentitiesReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RoleMessage;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.TokenRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Describes the machines and clients of the cluster, for people. Immutable. */
final class IdentityListing {
  private final Catalogue catalogue;
  private final Identities identities;

  IdentityListing(KvReader state) {
    this.catalogue = new Catalogue(state);
    this.identities = new Identities(state);
  }

  /** Answers ListIdentities. */
  Reply all(long nowNs) {
    Map<String, Integer> sessions = new HashMap<>();
    catalogue.sessions().forEach(each -> sessions.merge(each.getClient(), 1, Integer::sum));
    ListIdentitiesReply.Builder rows = ListIdentitiesReply.newBuilder();
    for (IdentityRecord each : identities.all()) {
      rows.addIdentities(row(each, nowNs).setSessions(sessions.getOrDefault(each.getName(), 0)));
    }
    for (TokenRecord token : identities.tokens()) {
      if (token.getUsesLeft() > 0 && !token.getName().isEmpty()) {
        IdentityRow invited =
            IdentityRow.newBuilder()
                .setName(token.getName())
                .addAllGrants(withNames(token.getGrantsList()))
                .setInvitedUntilNs(token.getExpiresNs())
                .build();
        rows.addUnusedTokens(invited);
        if (token.getExpiresNs() > nowNs && identities.identity(token.getName()) == null) {
          rows.addIdentities(invited);
        }
      }
    }
    rows.addAllAway(mounts(away(), _ -> true));
    return Reply.newBuilder().setListIdentities(rows).build();
  }

  private IdentityRow.Builder row(IdentityRecord identity, long nowNs) {
    IdentityRow.Builder row =
        IdentityRow.newBuilder()
            .setName(identity.getName())
            .addAllGrants(withNames(identity.getGrantsList()))
            .setEnrolledNs(identity.getEnrolledNs())
            .setRevokedNs(identity.getRevokedNs());
    if (Ownership.provisions(identity.getGrantsList())) {
      return row;
    }
    boolean client =
        identity.getGrantsList().stream().allMatch(grant -> grant.getRole() == RoleMessage.CLIENT);
    if (identity.getExpiresNs() != 0 || !client) {
      return row.setExpiresNs(identity.getExpiresNs());
    }
    Validity first =
        Validity.startingAt(Instant.ofEpochSecond(0, identity.getEnrolledNs()), List.of());
    return row.setExpiresNs(TimeUnit.SECONDS.toNanos(first.until().getEpochSecond()))
        .setMaybeRenewed(Instant.ofEpochSecond(0, nowNs).isAfter(first.renewAt()));
  }

  /** Answers DescribeClient. The client learns of no mount that it could not have made. */
  Reply of(Holder client, long cluster, List<String> masters) {
    Predicate<SessionRecord> own =
        session ->
            session.getClient().equals(client.name())
                && Grant.allowVolume(
                    client.grants(), Role.CLIENT, Long.toUnsignedString(session.getVolume()), true);
    DescribeClientReply.Builder reply =
        DescribeClientReply.newBuilder()
            .setCluster(cluster)
            .setLevel(catalogue.level())
            .addAllMasters(masters)
            .addAllMounts(mounts(catalogue.sessions(), own))
            .addAllAway(mounts(away(), own));
    for (DaemonRecord daemon : catalogue.daemons()) {
      if (!daemon.getRetirement().getGone()) {
        reply.addDaemonsBuilder().setName(daemon.getName()).setAddress(daemon.getAddress());
      }
    }
    return Reply.newBuilder().setDescribeClient(reply).build();
  }

  /** A mount will not come back if another one has taken its directory. */
  private List<SessionRecord> away() {
    Set<List<String>> taken =
        catalogue.sessions().stream().map(IdentityListing::place).collect(Collectors.toSet());
    return catalogue.courtesyStates().stream()
        .filter(each -> !taken.contains(place(each)))
        .toList();
  }

  private static List<String> place(SessionRecord session) {
    return List.of(session.getClient(), session.getHost(), session.getMountPoint());
  }

  private static List<KnownMount> mounts(
      List<SessionRecord> sessions, Predicate<SessionRecord> shown) {
    return sessions.stream()
        .filter(shown)
        .map(session ->
            KnownMount.newBuilder()
                .setClient(session.getClient())
                .setHost(session.getHost())
                .setPid(session.getPid())
                .setMountPoint(session.getMountPoint())
                .setVersion(session.getVersion())
                .build())
        .toList();
  }

  /** Replaces the ids of volumes by their names. */
  private List<GrantMessage> withNames(List<GrantMessage> grants) {
    List<GrantMessage> named = new ArrayList<>();
    for (GrantMessage grant : grants) {
      VolumeRecord volume =
          grant.getVolume().isEmpty()
              ? null
              : catalogue.volume(Long.parseUnsignedLong(grant.getVolume()));
      named.add(
          volume == null || volume.hasDeletion()
              ? grant
              : grant.toBuilder().setVolume(volume.getName()).build());
    }
    return named;
  }
}
