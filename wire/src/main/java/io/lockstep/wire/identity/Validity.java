package io.lockstep.wire.identity;

import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * When a certificate is valid, and when it should be renewed. Immutable.
 *
 * @param from it is refused before
 * @param until it is refused after
 */
public record Validity(Instant from, Instant until) {
  static final Duration LIFE = Duration.ofDays(90);

  /**
   * Of a machine that runs a master or storage. It renews its certificate as often as the others,
   * but a cluster that was off for a year must start again.
   */
  static final Duration MACHINE_LIFE = Duration.ofDays(10 * 365);

  /** Certificates begin early, since the clocks of machines differ. */
  static final Duration EARLY = Duration.ofDays(1);

  /** The life of a certificate for these grants that is signed now. */
  public static Validity startingAt(Instant now, List<Grant> grants) {
    return new Validity(now.minus(EARLY), now.plus(life(grants)));
  }

  private static Duration life(List<Grant> grants) {
    return Grant.allow(grants, Role.MASTER) || Grant.allow(grants, Role.STORAGE)
        ? MACHINE_LIFE
        : LIFE;
  }

  /**
   * The same, but valid since the authority is. If the signer's clock is ahead, or the clock of a
   * peer is behind, the certificate is still accepted.
   */
  public Validity backdatedTo(X509Certificate authority) {
    Instant birth = of(authority).from();
    return birth.isBefore(from) ? new Validity(birth, until) : this;
  }

  public static Validity of(X509Certificate certificate) {
    return new Validity(
        certificate.getNotBefore().toInstant(), certificate.getNotAfter().toInstant());
  }

  /** When to renew a certificate for these grants. Only its end tells when it was signed. */
  public Instant renewAt(List<Grant> grants) {
    return startingAt(until.minus(life(grants)), grants).renewAt();
  }

  /** When two thirds of {@link #LIFE} are over, unless the certificate is backdated. */
  public Instant renewAt() {
    return from.plus(EARLY.plus(LIFE).multipliedBy(2).dividedBy(3));
  }

  public boolean contains(Instant now) {
    return !now.isBefore(from) && !now.isAfter(until);
  }
}
