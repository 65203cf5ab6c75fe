package io.lockstep.wire.netty;

import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.identity.Fingerprint;
import io.lockstep.wire.identity.Holder;

/** How a process proves to others that it belongs to a cluster. Immutable. */
public sealed interface Credentials {
  /** The id of the cluster; 0 = learn it from the first server that proves it belongs to it. */
  long cluster();

  /** The same, for a process that has learned the id of its cluster. */
  Credentials withCluster(long newCluster);

  /** What others let this process do. */
  Holder holder();

  /** Both sides prove in the handshake that they know this. */
  byte[] proofKey();

  /**
   * For a cluster on one machine: connections are plain TCP, and only loopback addresses are used.
   *
   * @param secret shared by all processes of the cluster; not empty, never logged or sent
   */
  @SuppressWarnings("ArrayRecordComponent")
  record Secret(byte[] secret, long cluster) implements Credentials {
    public Secret {
      if (secret.length == 0) {
        throw new IllegalArgumentException("the cluster secret is empty");
      }
      secret = secret.clone();
    }

    @Override
    public Secret withCluster(long newCluster) {
      return new Secret(secret, newCluster);
    }

    @Override
    public Holder holder() {
      return Holder.OF_SECRET;
    }

    @Override
    public byte[] proofKey() {
      return secret.clone();
    }

    /** Leaves out the secret. */
    @Override
    public String toString() {
      return "Secret[cluster=" + Long.toUnsignedString(cluster, 16) + "]";
    }
  }

  /** For a cluster on several machines: connections are mutual TLS 1.3, also on loopback. */
  record Certificate(CertifiedKey key, long cluster) implements Credentials {
    @Override
    public Certificate withCluster(long newCluster) {
      return new Certificate(key, newCluster);
    }

    @Override
    public Holder holder() {
      return key.holder();
    }

    /** TLS has proved more than this, but so there is only one kind of handshake. */
    @Override
    public byte[] proofKey() {
      return Fingerprint.of(key.authority());
    }
  }

  /**
   * For a machine that joins: it talks TLS to masters only, and has no certificate yet.
   *
   * @param authority the fingerprint of the cluster's authority, by which a guest knows the masters
   */
  @SuppressWarnings("ArrayRecordComponent")
  record Guest(byte[] authority, long cluster) implements Credentials {
    public Guest {
      authority = authority.clone();
    }

    @Override
    public Guest withCluster(long newCluster) {
      return new Guest(authority, newCluster);
    }

    @Override
    public Holder holder() {
      return Holder.GUEST;
    }

    @Override
    public byte[] proofKey() {
      return authority.clone();
    }
  }
}
