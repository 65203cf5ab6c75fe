package io.lockstep.wire.identity;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Revocation;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;

/**
 * The machine or client that a certificate names, and what it may do. Immutable.
 *
 * @param name of the machine or client; empty for a process that proved the shared secret
 * @param grants what the holder may do
 * @param generation how often the name had enrolled before, each time with another key
 */
public record Holder(String name, List<Grant> grants, int generation) {
  /** Has proved the shared secret. */
  public static final Holder OF_SECRET = new Holder("", Grant.ALL);

  /** Has proved nothing. */
  public static final Holder GUEST = new Holder("", List.of());

  /** What a client is told when it runs a command that is not for clients. */
  public static final String ONLY_MOUNTS =
      "this machine is a client, which only mounts volumes: run this command on a server of the cluster";

  /** The random part of a serial number. The generation is above it, counted from 1. */
  static final int SERIAL_BITS = 120;

  private static final int TYPE_URI = 6;

  public Holder {
    grants = List.copyOf(grants);
  }

  /** The first holder of a name. */
  public Holder(String name, List<Grant> grants) {
    this(name, grants, 0);
  }

  /** Whether this certificate is refused by a list with the texts of {@link Revocation}s. */
  public boolean isIn(Set<String> revoked) {
    return new Revocation(name, generation + 1).isIn(revoked);
  }

  /**
   * The holder of a peer's certificate. The peer has already proved that it has the key.
   *
   * @throws Outcome UNAUTHENTICATED if the certificate is not valid now, or is not of this
   *     authority. The message continues "the certificate of the client ...".
   */
  public static Holder verified(X509Certificate certificate, X509Certificate authority, Instant now)
      throws Outcome {
    try {
      certificate.verify(authority.getPublicKey());
    } catch (GeneralSecurityException _) {
      throw refused("is not from the authority of this cluster");
    }
    Holder holder = of(certificate);
    Validity validity = Validity.of(certificate);
    if (now.isAfter(validity.until())) {
      throw refused(
          "(" + holder.name + ") expired at " + validity.until() + "; " + holder.wayBack());
    }
    if (now.isBefore(validity.from())) {
      throw refused(
          "(" + holder.name + ") is not valid before " + validity.from() + ": check the clocks");
    }
    return holder;
  }

  /** What to do when the certificate has expired. Only a valid one can be renewed. */
  public String wayBack() {
    if (may(Role.PROVISIONER)) {
      return "check the clocks";
    }
    if (isMirror()) {
      return "if the clocks are right, run 'lockstep client add "
          + name
          + " --mirror VOLUME' at the source, and the command that it prints at the mirror";
    }
    return "if the clocks are right, "
        + (isClient()
            ? "run 'lockstep client add "
                + name
                + "' on a server of the cluster, and the command that it prints on "
                + name
            : "run 'lockstep cluster token' on another server, and let "
                + name
                + " join as a new machine (see \"Replacing a machine\" in docs/machines.md)");
  }

  /** Whether the holder may only mount volumes. */
  public boolean isClient() {
    return !grants.isEmpty() && grants.stream().allMatch(grant -> grant.role() == Role.CLIENT);
  }

  /** Whether the holder is the mirror of a volume at another site. */
  public boolean isMirror() {
    for (Grant grant : grants) {
      if (grant.mirror()) {
        return true;
      }
    }
    return false;
  }

  private static Outcome refused(String why) {
    return new Outcome(ErrorCode.UNAUTHENTICATED, why);
  }

  /** Reads a certificate without judging it. */
  public static Holder of(X509Certificate certificate) throws Outcome {
    return new Holder(name(certificate), grants(certificate), generation(certificate));
  }

  private static int generation(X509Certificate certificate) {
    return Math.max(0, certificate.getSerialNumber().shiftRight(SERIAL_BITS).intValue() - 1);
  }

  private static String name(X509Certificate certificate) throws Outcome {
    try {
      LdapName subject = new LdapName(certificate.getSubjectX500Principal().getName());
      for (Rdn part : subject.getRdns()) {
        if (part.getType().equalsIgnoreCase("CN")) {
          return part.getValue().toString();
        }
      }
    } catch (InvalidNameException _) {
      // As if it had no name.
    }
    throw refused("names nobody");
  }

  private static List<Grant> grants(X509Certificate certificate) throws Outcome {
    List<Grant> grants = new ArrayList<>();
    try {
      Collection<List<?>> names = certificate.getSubjectAlternativeNames();
      for (List<?> name : names == null ? List.<List<?>>of() : names) {
        if (name.get(0).equals(TYPE_URI)) {
          grants.add(Grant.ofUri(name.get(1).toString()));
        }
      }
      return grants;
    } catch (CertificateParsingException _) {
      throw refused("has malformed grants");
    }
  }

  public boolean may(Role role) {
    return Grant.allow(grants, role);
  }
}
