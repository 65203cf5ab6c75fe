package io.lockstep.metadata.catalogue;

import com.google.protobuf.ByteString;
import io.lockstep.core.Revocation;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.message.IdentityRecord;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.message.RoleMessage;
import io.lockstep.wire.message.TokenRecord;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads and writes the records of the cluster's authority, of join tokens, and of the names that
 * have a certificate. Immutable.
 */
public final class Identities {
  private final KvReader state;

  public Identities(KvReader state) {
    this.state = state;
  }

  /** The authority, or null if this cluster has no certificates. */
  public AuthorityRecord authority() {
    return Catalogue.read(AuthorityRecord.parser(), state.get(Keys.of(Tables.AUTHORITY)));
  }

  /** The token, or null. */
  public TokenRecord token(long id) {
    return Catalogue.read(TokenRecord.parser(), state.get(Keys.of(Tables.JOIN_TOKEN, id)));
  }

  /** All tokens, also those that are used up or have expired not long ago. */
  public List<TokenRecord> tokens() {
    return Catalogue.some(
        state,
        TokenRecord.parser(),
        Keys.of(Tables.JOIN_TOKEN),
        Keys.endOf(Tables.JOIN_TOKEN),
        Integer.MAX_VALUE);
  }

  /** The identity with this name, also if it was revoked; or null. */
  public IdentityRecord identity(String name) {
    return Catalogue.read(IdentityRecord.parser(), state.get(key(name)));
  }

  /** All identities, in order of name. */
  public List<IdentityRecord> all() {
    return Catalogue.some(
        state,
        IdentityRecord.parser(),
        Keys.of(Tables.IDENTITY),
        Keys.endOf(Tables.IDENTITY),
        Integer.MAX_VALUE);
  }

  /** The texts of all {@link Revocation}s. */
  public List<String> revoked() {
    List<String> revoked = new ArrayList<>();
    for (IdentityRecord identity : all()) {
      if (identity.getRevokedNs() != 0) {
        revoked.add(identity.getName());
      }
      if (identity.getGeneration() > 0) {
        revoked.add(new Revocation(identity.getName(), identity.getGeneration()).text());
      }
    }
    return revoked;
  }

  /** The operation that adds this entry to {@link #revoked}, whether or not its name is known. */
  public static RevokeIdentity operation(String entry) {
    Revocation revocation = Revocation.of(entry);
    return RevokeIdentity.newBuilder()
        .setName(revocation.name())
        .setUnknownOk(true)
        .setBelowGeneration(revocation.below() == Revocation.ALL ? 0 : revocation.below())
        .build();
  }

  /** The names of the machines that may run a master, and were not revoked. */
  public List<String> servers() {
    return all().stream()
        .filter(identity -> identity.getRevokedNs() == 0)
        .filter(identity ->
            identity.getGrantsList().stream()
                .anyMatch(grant -> grant.getRole() == RoleMessage.MASTER))
        .map(IdentityRecord::getName)
        .toList();
  }

  /**
   * Sets the authority of a restored state.
   *
   * @param isNew whether it has signed nothing yet. The servers can then join under their names
   *     again. Clients can always do that, and keep their rights.
   */
  public static void restore(KvTransaction state, AuthorityRecord authority, boolean isNew) {
    put(state, authority);
    if (isNew) {
      new Identities(state).servers().forEach(name -> remove(state, name));
    }
  }

  static void put(KvTransaction state, AuthorityRecord authority) {
    state.put(Keys.of(Tables.AUTHORITY), authority.toByteArray());
  }

  static void put(KvTransaction state, TokenRecord token) {
    state.put(Keys.of(Tables.JOIN_TOKEN, token.getId()), token.toByteArray());
  }

  static void removeToken(KvTransaction state, long id) {
    state.delete(Keys.of(Tables.JOIN_TOKEN, id));
  }

  static void put(KvTransaction state, IdentityRecord identity) {
    state.put(key(identity.getName()), identity.toByteArray());
  }

  static void remove(KvTransaction state, String name) {
    state.delete(key(name));
  }

  private static byte[] key(String name) {
    return Keys.of(Tables.IDENTITY, ByteString.copyFromUtf8(name));
  }
}
