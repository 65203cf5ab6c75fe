package io.lockstep.wire.identity;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.CertificateReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.PKCS8EncodedKeySpec;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.pkcs.jcajce.JcaPKCS10CertificationRequestBuilder;

/**
 * A new private key, and the request for a certificate of it. The key never leaves the machine.
 * Immutable.
 */
public final class KeyRequest {
  static final String SIGNATURE = "SHA256withECDSA";

  private final PrivateKey key;
  private final byte[] request;

  private KeyRequest(PrivateKey key, byte[] request) {
    this.key = key;
    this.request = request;
  }

  /** Makes a key. The authority chooses the name and the grants of the certificate. */
  public static KeyRequest create() {
    KeyPair pair = newKey();
    try {
      byte[] request =
          new JcaPKCS10CertificationRequestBuilder(new X500Name(""), pair.getPublic())
              .build(new JcaContentSignerBuilder(SIGNATURE).build(pair.getPrivate()))
              .getEncoded();
      return new KeyRequest(pair.getPrivate(), request);
    } catch (OperatorCreationException | IOException e) {
      throw new IllegalStateException("this JVM cannot sign with " + SIGNATURE, e);
    }
  }

  static KeyPair newKey() {
    try {
      KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
      generator.initialize(new ECGenParameterSpec("secp256r1"));
      return generator.generateKeyPair();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JVM has no keys on the curve P-256", e);
    }
  }

  /** The key (PKCS #8) and the request, to go on after a crash. A secret. */
  public byte[] secret() {
    byte[] secret = key.getEncoded();
    return ByteBuffer.allocate(Integer.BYTES + secret.length + request.length)
        .putInt(secret.length)
        .put(secret)
        .put(request)
        .array();
  }

  /** Reads {@link #secret}. Throws CORRUPT if it is damaged. */
  public static KeyRequest of(byte[] secret) throws Outcome {
    try {
      ByteBuffer all = ByteBuffer.wrap(secret);
      byte[] key = new byte[all.getInt()];
      all.get(key);
      byte[] request = new byte[all.remaining()];
      all.get(request);
      return new KeyRequest(
          KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(key)), request);
    } catch (GeneralSecurityException | RuntimeException _) {
      throw new Outcome(ErrorCode.CORRUPT, "the stored key is damaged");
    }
  }

  /** The request (PKCS #10, DER), for {@link Authority#sign}. */
  public byte[] encoded() {
    return request.clone();
  }

  /** The key with the certificate that the authority has signed for it. */
  public CertifiedKey with(X509Certificate certificate, X509Certificate authority) {
    return new CertifiedKey(key, certificate, authority);
  }

  /** The same with what a master has issued. Throws BAD_REQUEST if that is damaged. */
  public CertifiedKey with(CertificateReply issued) throws Outcome {
    return with(
        CertifiedKey.certificate(issued.getCertificate().toByteArray()),
        CertifiedKey.certificate(issued.getAuthority().toByteArray()));
  }
}
