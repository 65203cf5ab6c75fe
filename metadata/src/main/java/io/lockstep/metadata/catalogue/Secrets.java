package io.lockstep.metadata.catalogue;

import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.message.MirrorCredentials;
import org.jspecify.annotations.Nullable;

/**
 * Takes the secrets out of the rows of the store, for copies that lie on disks which get discarded.
 * Certificates stay: they are public, and a restore recognizes the right key by them. Immutable.
 */
public final class Secrets {
  private Secrets() {}

  /** Returns the value of a row without its secrets, or null if the row must be left out. */
  public static byte @Nullable [] without(byte[] key, byte[] value) {
    return switch (key[0]) {
      case Tables.AUTHORITY ->
          Catalogue.read(AuthorityRecord.parser(), value).toBuilder()
              .clearKey()
              .build()
              .toByteArray();
      case Tables.MIRROR_CREDENTIALS ->
          Catalogue.read(MirrorCredentials.parser(), value).toBuilder()
              .clearKey()
              .build()
              .toByteArray();
      // The token of a provisioner's nodes follows from the stored hash. A restore ends all tokens.
      case Tables.JOIN_TOKEN -> null;
      default -> value;
    };
  }
}
