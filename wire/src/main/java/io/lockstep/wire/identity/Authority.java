package io.lockstep.wire.identity;

import com.google.protobuf.ByteString;
import io.lockstep.core.Checksums;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.AuthorityRecord;
import java.io.IOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import java.util.regex.Pattern;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.X500NameBuilder;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.operator.jcajce.JcaContentVerifierProviderBuilder;
import org.bouncycastle.pkcs.PKCSException;
import org.bouncycastle.pkcs.jcajce.JcaPKCS10CertificationRequest;

/**
 * Signs the certificates of one cluster. Its key is the greatest secret of the cluster: it can make
 * a certificate with any name and grant. Immutable.
 */
public final class Authority {
  /** What a client says of a server of another cluster. */
  public static final String FOREIGN = "the certificate of the server is from another authority";

  /** Longer than any cluster lives: a new authority would mean that every machine joins again. */
  private static final Duration LIFE = Duration.ofDays(100 * 365);

  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9._:-]{1,64}");

  private final X509Certificate certificate;
  private final PrivateKey key;

  private Authority(X509Certificate certificate, PrivateKey key) {
    this.certificate = certificate;
    this.key = key;
  }

  /** Makes the authority of a new cluster, with a key of its own. */
  public static Authority create(Instant now) {
    KeyPair pair = KeyRequest.newKey();
    X500Name name = name("lockstep authority");
    X509v3CertificateBuilder builder =
        new JcaX509v3CertificateBuilder(
            name,
            serial(0),
            Date.from(now.minus(Validity.EARLY)),
            Date.from(now.plus(LIFE)),
            name,
            pair.getPublic());
    try {
      builder
          .addExtension(Extension.basicConstraints, true, new BasicConstraints(0))
          .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign));
      return new Authority(signed(builder, pair.getPrivate()), pair.getPrivate());
    } catch (IOException | Outcome e) {
      throw new IllegalStateException("the certificate of the authority cannot be made", e);
    }
  }

  /** The authority that a master has stored. Throws CORRUPT if the record is damaged. */
  public static Authority of(AuthorityRecord record) throws Outcome {
    try {
      PrivateKey key =
          KeyFactory.getInstance("EC")
              .generatePrivate(new PKCS8EncodedKeySpec(record.getKey().toByteArray()));
      return new Authority(CertifiedKey.certificate(record.getCertificate().toByteArray()), key);
    } catch (GeneralSecurityException _) {
      throw new Outcome(ErrorCode.CORRUPT, "the key of the authority is damaged");
    }
  }

  /** Throws CORRUPT unless the certificate is whole, and the key is its key. */
  public void check() throws Outcome {
    try {
      certificate.verify(certificate.getPublicKey());
      sign(KeyRequest.create().encoded(), "probe", Grant.ALL, Validity.of(certificate))
          .verify(certificate.getPublicKey());
    } catch (GeneralSecurityException | IllegalStateException _) {
      throw new Outcome(ErrorCode.CORRUPT, "the key of the authority does not fit its certificate");
    }
  }

  /** A secret: it contains the key. */
  public AuthorityRecord record() {
    return AuthorityRecord.newBuilder()
        .setCertificate(ByteString.copyFrom(Fingerprint.encoded(certificate)))
        .setKey(ByteString.copyFrom(key.getEncoded()))
        .build();
  }

  public X509Certificate certificate() {
    return certificate;
  }

  /** By which a machine that joins recognizes the cluster: SHA-256 of the certificate. */
  public static byte[] fingerprint(X509Certificate authority) {
    return Fingerprint.of(authority);
  }

  /**
   * Signs a certificate for the key of {@code request}.
   *
   * @param request PKCS #10, DER; its name and extensions are ignored
   * @param name of the machine or client: up to 64 letters, digits, dots, dashes, colons or
   *     underscores
   * @throws Outcome BAD_REQUEST if the request is malformed, or not signed with its key
   */
  public X509Certificate sign(byte[] request, String name, List<Grant> grants, Validity validity)
      throws Outcome {
    return sign(request, new Holder(name, grants), validity);
  }

  /** Signs a certificate for a holder whose name may have had other ones before. */
  public X509Certificate sign(byte[] request, Holder holder, Validity validity) throws Outcome {
    String name = holder.name();
    List<Grant> grants = holder.grants();
    if (!isName(name)) {
      throw new Outcome(
          ErrorCode.BAD_REQUEST,
          "'" + name + "' is no name: expected up to 64 letters, digits, or any of . _ : -");
    }
    if (grants.isEmpty()) {
      throw new Outcome(
          ErrorCode.BAD_REQUEST, "a certificate for " + name + " would allow nothing");
    }
    X509v3CertificateBuilder builder =
        new JcaX509v3CertificateBuilder(
            X500Name.getInstance(certificate.getSubjectX500Principal().getEncoded()),
            serial(holder.generation()),
            Date.from(validity.from()),
            Date.from(validity.until()),
            name(name),
            publicKey(request));
    GeneralName[] uris =
        grants.stream()
            .map(grant -> new GeneralName(GeneralName.uniformResourceIdentifier, grant.uri()))
            .toArray(GeneralName[]::new);
    KeyPurposeId[] purposes = {KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth};
    try {
      builder
          .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
          .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature))
          .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purposes))
          .addExtension(Extension.subjectAlternativeName, false, new GeneralNames(uris));
    } catch (IOException e) {
      throw new IllegalStateException("a certificate for " + name + " cannot be made", e);
    }
    return signed(builder, key);
  }

  public static boolean isName(String name) {
    return NAME.matcher(name).matches();
  }

  /** SHA-256 of the public key in a request, by which a repeated request is recognized. */
  public static byte[] keyHash(byte[] request) throws Outcome {
    return Checksums.sha256(publicKey(request).getEncoded());
  }

  private static PublicKey publicKey(byte[] request) throws Outcome {
    try {
      JcaPKCS10CertificationRequest parsed = new JcaPKCS10CertificationRequest(request);
      PublicKey key = parsed.getPublicKey();
      if (key.getAlgorithm().equals("EC")
          && parsed.isSignatureValid(new JcaContentVerifierProviderBuilder().build(key))) {
        return key;
      }
    } catch (IOException
        | GeneralSecurityException
        | OperatorCreationException
        | PKCSException
        | RuntimeException _) {
      // The parser throws any of these when a peer sends garbage.
    }
    throw new Outcome(ErrorCode.BAD_REQUEST, "malformed request for a certificate");
  }

  private static X509Certificate signed(X509v3CertificateBuilder builder, PrivateKey key)
      throws Outcome {
    try {
      return CertifiedKey.certificate(
          builder.build(new JcaContentSignerBuilder(KeyRequest.SIGNATURE).build(key)).getEncoded());
    } catch (OperatorCreationException | IOException e) {
      throw new IllegalStateException("this JVM cannot sign certificates", e);
    }
  }

  private static X500Name name(String commonName) {
    return new X500NameBuilder(BCStyle.INSTANCE).addRDN(BCStyle.CN, commonName).build();
  }

  /** A random number, with the generation above it. */
  private static BigInteger serial(int generation) {
    return new BigInteger(Holder.SERIAL_BITS, new SecureRandom())
        .add(BigInteger.valueOf(generation + 1L).shiftLeft(Holder.SERIAL_BITS));
  }
}
