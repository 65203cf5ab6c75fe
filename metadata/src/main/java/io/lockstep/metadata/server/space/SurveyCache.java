package io.lockstep.metadata.server.space;

import io.lockstep.metadata.namespace.SpaceHistory;
import io.lockstep.metadata.server.space.SurveyJob.Target;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Holds the last survey and the history of each volume, and the last surveys of single directories.
 * Beyond its limit of memory, it forgets the volumes that nobody has asked for the longest.
 * Confined to the master agent.
 */
final class SurveyCache {
  static final long HEAP_BYTES_MAX = 16 << 20;

  private static final int DIRECTORIES_MAX = 64;

  /** How long the survey of one directory serves while its volume changes. */
  private static final long DIRECTORY_NS = TimeUnit.MINUTES.toNanos(1);

  private static final class Shelved {
    /** That of the last survey, even if the survey is forgotten; -1 = there was none. */
    long index = -1;

    @Nullable FinishedSurvey survey;
    SpaceHistory history = SpaceHistory.EMPTY;

    /** The number of the last question for this volume; 0 = there was none. */
    long question;

    long heapBytes() {
      return survey == null ? 0 : survey.report().heapBytes() + history.heapBytes();
    }
  }

  private final long heapBytesMax;
  private final Map<Long, Shelved> volumes = new HashMap<>();
  private final Map<Long, FinishedSurvey> directories = new LinkedHashMap<>();
  private long questions;

  SurveyCache(long heapBytesMax) {
    this.heapBytesMax = heapBytesMax;
  }

  private Shelved of(long volume) {
    return volumes.computeIfAbsent(volume, _ -> new Shelved());
  }

  /**
   * The newest survey that lists the directory and is new enough; or null.
   *
   * @param changedIndex of the last change of the volume
   */
  @Nullable FinishedSurvey find(Target target, long indexMin, long changedIndex, long nowNs) {
    Shelved volume = of(target.volume());
    volume.question = ++questions;
    FinishedSurvey own = directories.get(target.directory());
    if (own != null
        && own.index() >= Math.max(indexMin, volume.index)
        && (own.index() >= changedIndex || nowNs - own.endedNs() < DIRECTORY_NS)) {
      return own;
    }
    FinishedSurvey whole = volume.survey;
    return whole != null && whole.index() >= indexMin && whole.report().lists(target.directory())
        ? whole
        : null;
  }

  SpaceHistory history(long volume) {
    return of(volume).history;
  }

  void put(Target target, FinishedSurvey survey) {
    if (!target.isWhole()) {
      directories.remove(target.directory());
      directories.put(target.directory(), survey);
      if (directories.size() > DIRECTORIES_MAX) {
        directories.remove(directories.keySet().iterator().next());
      }
      return;
    }
    Shelved volume = of(target.volume());
    volume.index = survey.index();
    volume.survey = survey;
    volume.history = volume.history.with(survey.report(), survey.beganNs());
    makeRoom();
  }

  /** Whether the last survey of the volume has all its changes. */
  boolean isCurrent(long volume, long changedIndex) {
    return of(volume).index >= changedIndex;
  }

  /** Notes that the last survey is still true, so that growth ages while nothing changes. */
  void confirm(long volume, long nowNs) {
    Shelved shelved = of(volume);
    if (shelved.survey != null) {
      shelved.history = shelved.history.with(shelved.survey.report(), nowNs);
    }
  }

  /** Forgets all other volumes. */
  void retain(Set<Long> existing) {
    volumes.keySet().retainAll(existing);
  }

  private void makeRoom() {
    long excess = volumes.values().stream().mapToLong(Shelved::heapBytes).sum() - heapBytesMax;
    if (excess <= 0) {
      return;
    }
    List<Shelved> unwanted =
        volumes.values().stream().sorted(Comparator.comparingLong(each -> each.question)).toList();
    for (int i = 0; excess > 0; i++) {
      excess -= unwanted.get(i).heapBytes();
      unwanted.get(i).survey = null;
      unwanted.get(i).history = SpaceHistory.EMPTY;
    }
  }
}
