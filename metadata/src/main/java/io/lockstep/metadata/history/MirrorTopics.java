package io.lockstep.metadata.history;

import static io.lockstep.metadata.catalogue.EventTable.notice;
import static io.lockstep.metadata.catalogue.EventTable.warning;

import io.lockstep.core.Phrases;
import io.lockstep.metadata.catalogue.MirrorRows;
import io.lockstep.wire.message.MirrorRow;

/** What the history says about a mirror, at either site. Confined to its caller. */
public record MirrorTopics(MirrorRow row, EventDetector.Round round) {
  public void describe() {
    String name = row.getVolume();
    String key = "volume/" + row.getVolumeId() + "/mirror/" + row.getFollower();
    String mirror =
        row.getFollower().isEmpty()
            ? "mirror " + name
            : "mirror " + row.getFollower() + " of volume " + name;
    String lag = Phrases.duration(row.getLagMs());
    // A mirror that has just been resumed is not late any more, but has not caught up either.
    boolean behind = row.getLagMs() > 3000 * row.getRecord().getSettings().getEverySeconds();
    round.condition(
        key,
        row.getLate() || (behind && round.severity(key) > 0) ? 1 : 0,
        warning("mirror-late", name, mirror + " is " + lag + " behind: " + row.getCause()),
        notice("mirror-current", name, mirror + " has caught up"));
    if (MirrorRows.awaitsChoice(row)) {
      round
          .fact(key + "/ahead", Long.toString(row.getRecord().getSinceMs()))
          .setEvent(
              warning(
                  "mirror-ahead",
                  name,
                  mirror + " may be ahead of its source, so " + row.getCause()));
    }
    String difference = row.getRecord().getCheck().getDifference();
    if (!difference.isEmpty()) {
      round
          .fact(key + "/differs", "yes")
          .setEvent(
              warning("mirror-differs", name, mirror + " has failed its check: " + difference));
    }
  }
}
