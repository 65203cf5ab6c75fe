package io.lockstep.metadata.catalogue;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.message.EnrolIdentity;
import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.IdentityRecord;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.message.RoleMessage;
import io.lockstep.wire.message.TokenRecord;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Executes the log's operations on the authority, join tokens and identities.
 *
 * <p>A name belongs to one machine or client. The name of a revoked identity is never given out
 * again, because the certificates of the former owner are refused by their name. If a client enrols
 * again under its name, its older certificates are refused by their generation. Immutable.
 */
public final class IdentityOperations {
  private static final long DAY_NS = 86_400_000_000_000L;

  /** How long a token stays known after its end, so that its user learns what is wrong with it. */
  private static final long TOKEN_KEPT_NS = 7 * DAY_NS;

  private final IdentityRules rules;

  public IdentityOperations(IdentityRules rules) {
    this.rules = rules;
  }

  Reply setAuthority(KvTransaction state, AuthorityRecord authority) {
    AuthorityRecord former = new Identities(state).authority();
    if (former != null && !former.equals(authority)) {
      return Replies.failure(ErrorCode.CONFLICT, "this cluster has another authority already");
    }
    Identities.put(state, authority);
    return Replies.OK;
  }

  // ---- tokens

  Reply addToken(KvTransaction state, TokenRecord token, long nowNs) {
    Identities identities = new Identities(state);
    Reply checked = checkToken(identities, token);
    if (!Replies.isOk(checked)) {
      return checked;
    }
    for (TokenRecord other : identities.tokens()) {
      boolean replaced = !token.getName().isEmpty() && other.getName().equals(token.getName());
      if (replaced || nowNs - other.getExpiresNs() > TOKEN_KEPT_NS) {
        Identities.removeToken(state, other.getId());
      }
    }
    Identities.put(state, token);
    return Replies.OK;
  }

  private Reply checkToken(Identities identities, TokenRecord token) {
    if (identities.authority() == null) {
      return Replies.failure(
          ErrorCode.NOT_SUPPORTED,
          "this cluster has no certificates, so other machines cannot join it:"
              + " make one that has them with 'lockstep cluster init --listen ADDRESS'");
    }
    if (token.getGrantsCount() == 0 || token.getUsesLeft() <= 0) {
      return Replies.failure(ErrorCode.BAD_REQUEST, "a join token needs a role and a use");
    }
    String name = token.getName();
    IdentityRecord owner = name.isEmpty() ? null : identities.identity(name);
    if (owner == null) {
      return Replies.OK;
    }
    if (rules.isRefused(owner.getRevokedNs())) {
      return wasRevoked(name, "choose another name");
    }
    // The new certificate replaces the old one at its next renewal, so it must be good for the
    // same.
    return owner.getGrantsCount() == 0
            || roles(owner.getGrantsList()).equals(roles(token.getGrantsList()))
        ? Replies.OK
        : Replies.failure(
            ErrorCode.EXISTS,
            "'" + name + "' has joined this cluster as something else: choose another name");
  }

  private static Set<RoleMessage> roles(List<GrantMessage> grants) {
    Set<RoleMessage> roles = EnumSet.noneOf(RoleMessage.class);
    grants.forEach(grant -> roles.add(grant.getRole()));
    return roles;
  }

  // ---- names

  Reply enrol(KvTransaction state, EnrolIdentity asked, long nowNs) {
    Reply checked = checkEnrol(state, asked, nowNs);
    if (!Replies.isOk(checked)) {
      return checked;
    }
    Identities identities = new Identities(state);
    TokenRecord token = identities.token(asked.getToken());
    IdentityRecord owner = identities.identity(asked.getName());
    if (!isRepeat(owner, asked)) {
      Identities.put(
          state, token.toBuilder().setUsesLeft(rules.usesLeftAfter(token.getUsesLeft())).build());
      Identities.put(
          state,
          IdentityRecord.newBuilder()
              .setName(asked.getName())
              .addAllGrants(token.getGrantsList())
              .setKeyHash(asked.getKeyHash())
              .setEnrolledNs(nowNs)
              .setExpiresNs(asked.getExpiresNs())
              .setToken(token.getId())
              .setGeneration(nextGeneration(owner))
              .build());
    }
    return Replies.OK;
  }

  /**
   * Returns OK if the name may enrol, else a refusal that says what its user can do. The leader
   * asks this first, so that strangers do not fill the log.
   */
  public Reply checkEnrol(KvReader state, EnrolIdentity asked, long nowNs) {
    Identities identities = new Identities(state);
    String name = asked.getName();
    TokenRecord token = identities.token(asked.getToken());
    if (token == null || !isSame(token.getSecretHash(), asked.getSecretHash())) {
      return refused(
          "this cluster does not know the join token: copy the whole line again, or make a new one"
              + " with 'lockstep cluster token' on a machine of the cluster, or 'lockstep client add NAME' there");
    }
    IdentityRecord owner = identities.identity(name);
    if (owner != null && rules.isRefused(owner.getRevokedNs())) {
      return wasRevoked(name, "join with a new token under another name");
    }
    if (isRepeat(owner, asked)) {
      return Replies.OK;
    }
    if (token.getUsesLeft() <= 0) {
      return refused("the join token has been used: " + another(token));
    }
    if (nowNs >= token.getExpiresNs()) {
      return refused("the join token has expired: " + another(token));
    }
    if (!token.getName().isEmpty() && !token.getName().equals(name)) {
      return refused(
          "the join token is for the name '"
              + token.getName()
              + "', not for '"
              + name
              + "': leave out the name");
    }
    if (owner != null && token.getName().isEmpty()) {
      return Replies.failure(
          ErrorCode.EXISTS,
          "another machine has joined as '" + name + "': choose another name with --machine NAME");
    }
    return Replies.OK;
  }

  /** A provisioner uses its token again and again, each time with a new key. */
  private static boolean isRepeat(IdentityRecord owner, EnrolIdentity asked) {
    return owner != null
        && owner.getToken() == asked.getToken()
        && (owner.getKeyHash().equals(asked.getKeyHash())
            || Ownership.provisions(owner.getGrantsList()));
  }

  /** The mounts of a provisioner go on when it gets a new token. */
  private static int nextGeneration(@Nullable IdentityRecord owner) {
    return owner == null || Ownership.provisions(owner.getGrantsList())
        ? 0
        : owner.getGeneration() + 1;
  }

  private static String another(TokenRecord token) {
    String command =
        token.getName().isEmpty()
            ? "lockstep cluster token"
            : "lockstep client add " + token.getName();
    if (token.getGrantsList().stream().anyMatch(GrantMessage::getMirror)) {
      command += " --mirror VOLUME";
    }
    return "make a new one with '" + command + "' on a machine of the cluster";
  }

  /** Takes the same time wherever the first difference is. */
  private static boolean isSame(ByteString right, ByteString found) {
    int difference = right.size() ^ found.size();
    for (int i = 0; i < Math.min(right.size(), found.size()); i++) {
      difference |= right.byteAt(i) ^ found.byteAt(i);
    }
    return difference == 0;
  }

  /** Adds an identity that has a certificate already, or notes the end of its renewed one. */
  Reply note(KvTransaction state, IdentityRecord identity) {
    IdentityRecord known = new Identities(state).identity(identity.getName());
    if (known == null
        || (known.getOutdated()
            && known.getRevokedNs() == 0
            && identity.getGeneration() >= known.getGeneration())) {
      Identities.put(state, identity);
    } else if (identity.getGeneration() >= known.getGeneration()
        && identity.getExpiresNs() > known.getExpiresNs()) {
      Identities.put(state, known.toBuilder().setExpiresNs(identity.getExpiresNs()).build());
    }
    return Replies.OK;
  }

  Reply revoke(KvTransaction state, RevokeIdentity revoke, long nowNs) {
    String name = revoke.getName();
    Identities identities = new Identities(state);
    IdentityRecord identity = identities.identity(name);
    if (identity != null && revoke.getLeft()) {
      Identities.remove(state, name);
      return Replies.OK;
    }
    if (identity == null && revoke.getUnknownOk()) {
      identity = IdentityRecord.newBuilder().setName(name).build();
    }
    if (identity != null && revoke.getBelowGeneration() > 0) {
      if (identity.getGeneration() < revoke.getBelowGeneration()) {
        IdentityRecord.Builder later = identity.toBuilder().setOutdated(true).clearExpiresNs();
        later.setGeneration(revoke.getBelowGeneration()).setEnrolledNs(nowNs);
        Identities.put(state, later.build());
      }
      return Replies.OK;
    }
    if (identity != null) {
      boolean again = identity.getRevokedNs() != 0;
      Identities.put(state, again ? identity : identity.toBuilder().setRevokedNs(nowNs).build());
      return Replies.OK;
    }
    List<TokenRecord> invitations =
        identities.tokens().stream()
            .filter(token -> !name.isEmpty() && token.getName().equals(name))
            .toList();
    invitations.forEach(token -> Identities.removeToken(state, token.getId()));
    return invitations.isEmpty()
        ? Replies.failure(
            ErrorCode.NOT_FOUND,
            "no client or machine is named '" + name + "': see 'lockstep client list'")
        : Replies.OK;
  }

  /** Returns OK if the certificate of the client is good for this volume. */
  Reply checkMount(KvReader state, OpenSession open, long volume) {
    String client = open.getClient();
    Reply checked = checkName(state, client);
    if (client.isEmpty() || !Replies.isOk(checked)) {
      return checked;
    }
    String id = Long.toUnsignedString(volume);
    boolean reads = false;
    for (GrantMessage grant : open.getGrantsList()) {
      if (grant.getVolume().isEmpty() || grant.getVolume().equals(id)) {
        reads = true;
        if (open.getReadOnly() || !grant.getReadOnly()) {
          return Replies.OK;
        }
      }
    }
    String subject = "'" + client + "' may ";
    return Replies.failure(
        ErrorCode.ACCESS_DENIED,
        reads
            ? subject + "only read volume '" + open.getVolume() + "': mount it with -o ro"
            : subject
                + "not mount volume '"
                + open.getVolume()
                + "': join with a token for it, from 'lockstep client add NAME --volume VOLUME' on a server of the cluster");
  }

  /** Returns OK unless the identity with this name was revoked. */
  public Reply checkName(KvReader state, String name) {
    IdentityRecord identity = name.isEmpty() ? null : new Identities(state).identity(name);
    return identity != null && rules.isRefused(identity.getRevokedNs())
        ? wasRevoked(name, "join with a new token under another name")
        : Replies.OK;
  }

  private static Reply wasRevoked(String name, String next) {
    return refused("the identity '" + name + "' was revoked: " + next);
  }

  private static Reply refused(String message) {
    return Replies.failure(ErrorCode.UNAUTHENTICATED, message);
  }
}
