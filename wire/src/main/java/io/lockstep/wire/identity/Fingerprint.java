package io.lockstep.wire.identity;

import io.lockstep.core.Checksums;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;

/**
 * Computes the SHA-256 of a certificate, which every process with TLS needs. It is apart from
 * {@link Authority}, because loading that class makes the JVM check the signatures of Bouncy
 * Castle's jars, which is slow. Immutable.
 */
public final class Fingerprint {
  private Fingerprint() {}

  public static byte[] of(X509Certificate certificate) {
    return Checksums.sha256(encoded(certificate));
  }

  static byte[] encoded(X509Certificate certificate) {
    try {
      return certificate.getEncoded();
    } catch (CertificateEncodingException e) {
      throw new IllegalStateException("a certificate cannot be encoded", e);
    }
  }
}
