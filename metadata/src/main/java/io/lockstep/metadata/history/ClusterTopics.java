package io.lockstep.metadata.history;

import io.lockstep.wire.message.RecordEvents;

/** All that the history says about a cluster, causes before their effects. Immutable. */
public final class ClusterTopics {
  private ClusterTopics() {}

  /** Returns what to log; the default instance if the history lacks nothing. */
  public static RecordEvents describe(Survey survey, EventDetector.Round round) {
    new ProcessTopics(survey, round).describe();
    new ReplicaTopics(survey, round).describe();
    survey.volumes().forEach(volume -> new VolumeTopics(volume, round).describe(survey.daemons()));
    return round.end();
  }
}
