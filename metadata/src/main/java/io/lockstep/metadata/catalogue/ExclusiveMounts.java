package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import org.jspecify.annotations.Nullable;

/** Allows a volume only one session at a time that has the option {@code exclusive}. Immutable. */
final class ExclusiveMounts {
  private ExclusiveMounts() {}

  /** Masters of an earlier level ignore the option, and all must reach the same state (P19). */
  static boolean isAsked(Catalogue catalogue, OpenSession open) {
    return open.getExclusive() && catalogue.level() >= FeatureLevel.THIRD;
  }

  /**
   * OK, or the refusal.
   *
   * @param replaced the session that ends for the new one (P17)
   */
  static Reply check(
      Catalogue catalogue, OpenSession open, long volume, @Nullable SessionRecord replaced) {
    if (!isAsked(catalogue, open)) {
      return Replies.OK;
    }
    // A mount that was cut off, and finds itself replaced, must not wait for the volume.
    ErrorCode refusal =
        open.getFormerSession() == 0 ? ErrorCode.RESOURCE_BUSY : ErrorCode.STALE_HANDLE;
    return catalogue.sessions().stream()
        .filter(
            other -> other.getExclusive() && other.getVolume() == volume && !other.equals(replaced))
        .filter(other -> other.getSession() != open.getFormerSession())
        .findFirst()
        .map(other ->
            Replies.failure(
                refusal,
                String.format(
                    "volume '%s' is mounted exclusively on %s at %s: unmount it there, or wait 10 s if that mount has died",
                    open.getVolume(), other.getHost(), other.getMountPoint())))
        .orElse(Replies.OK);
  }
}
