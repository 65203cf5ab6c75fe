package io.lockstep.tools.cli.doctor;

import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.Clients;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Validity;
import io.lockstep.wire.message.IdentityRow;
import io.lockstep.wire.message.ListIdentitiesReply;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Finds certificates that have expired, or soon will. Immutable. */
public final class ExpiryFindings {
  /** A running mount would have renewed the certificate two days earlier. */
  private static final Duration SOON = Duration.ofDays(28);

  private static final String OWN = "the certificate of this machine";
  private static final String NOT_RENEWED = "only a running mount renews it, and none has done so";
  private static final String RENEW =
      "mount a volume, which renews it; if one is mounted, the log of that mount says what fails";

  private ExpiryFindings() {}

  /** Present if all servers refuse the certificate of this machine because of its dates. */
  public static Optional<Finding> refused(Holder holder, Validity validity, Instant now) {
    if (validity.contains(now)) {
      return Optional.empty();
    }
    return Optional.of(
        now.isBefore(validity.from())
            ? new Finding(
                OWN,
                "is not valid before " + time(validity.from()),
                "the clock of this machine says " + time(now),
                "set the clock")
            : new Finding(
                OWN,
                "expired at " + time(validity.until()),
                "nothing ran here to renew it, or the clock of this machine is wrong",
                holder.wayBack()));
  }

  static Optional<Finding> endsSoon(Validity validity, Instant now) {
    return isSoon(validity.until(), now)
        ? Optional.of(new Finding(OWN, "expires at " + time(validity.until()), NOT_RENEWED, RENEW))
        : Optional.empty();
  }

  /**
   * Those of the cluster's clients.
   *
   * @param cluster the options that name the cluster in a command
   */
  static List<Finding> ofClients(ListIdentitiesReply known, Instant now, String cluster) {
    List<Finding> found = new ArrayList<>();
    for (IdentityRow row : Clients.admitted(known)) {
      Instant end = Instant.ofEpochSecond(0, row.getExpiresNs());
      if (row.getExpiresNs() == 0 || row.getMaybeRenewed() || !isSoon(end, now)) {
        continue;
      }
      String name = row.getName();
      String about = "the certificate of client " + name;
      String otherwise =
          "; if the client is gone for good: lockstep client revoke " + name + cluster;
      found.add(
          Clients.hasEnded(row, now)
              ? new Finding(
                  about,
                  "expired at " + time(end),
                  NOT_RENEWED,
                  "let it join again, with the same rights: lockstep client add "
                      + name
                      + cluster
                      + otherwise)
              : new Finding(
                  about,
                  "expires at " + time(end),
                  NOT_RENEWED,
                  "on " + name + ", " + RENEW + otherwise));
    }
    return found;
  }

  private static boolean isSoon(Instant end, Instant now) {
    return now.plus(SOON).isAfter(end);
  }

  private static String time(Instant instant) {
    return Words.time(instant.toEpochMilli());
  }
}
