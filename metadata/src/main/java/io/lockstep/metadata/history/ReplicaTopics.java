package io.lockstep.metadata.history;

import static io.lockstep.metadata.catalogue.EventTable.notice;
import static io.lockstep.metadata.catalogue.EventTable.warning;

import io.lockstep.core.Member;
import io.lockstep.core.Phrases;
import io.lockstep.core.SetConfig;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.EventNote;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.VolumeRecord;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the history says about replicas. Each topic covers the whole cluster, however many sets a
 * disk has. Confined to its caller.
 */
final class ReplicaTopics {
  private static final String MISSING = "replicas/missing";
  private static final String STOPPED = "replicas/stopped";
  private static final String REPAIR = "replicas/repair";
  private static final String STALLED = "replicas/stalled";
  private static final String DAMAGED = "replicas/damaged";

  private final Survey survey;
  private final EventDetector.Round round;
  private final Map<UUID, DaemonRow> alive = new HashMap<>();

  /** By volume, the number of replicas below which some are missing. */
  private final Map<Long, Integer> expected = new HashMap<>();

  ReplicaTopics(Survey survey, EventDetector.Round round) {
    this.survey = survey;
    this.round = round;
    survey.daemons().stream()
        .filter(DaemonRow::getAlive)
        .forEach(row -> alive.put(Convert.uuid(row.getDaemon()), row));
  }

  void describe() {
    Stream.of(MISSING, STOPPED, REPAIR, STALLED, DAMAGED).forEach(round::keep);
    survey.volumes().forEach(this::describeNumber);
    if (!survey.heardAll()) {
      return;
    }
    List<String> missing = volumes((set, replicas) -> inStep(set) < replicas);
    describe(
        MISSING,
        missing,
        "replicas-missing",
        "replicas are missing in %s",
        notice("replicas-complete", "", "all files have all their replicas again"));
    describe(
        STOPPED,
        volumes((set, _) -> !set.open() || inStep(set) < set.minReplicas()),
        "writes-stopped",
        "files of %s cannot be written: too few replicas are left",
        notice("writes-resumed", "", "all files can be written again"));

    // A repair goes from set to set with pauses between them, so it counts until no replica is
    // missing.
    List<String> copying =
        volumes((set, replicas) -> inStep(set) < replicas && heard(set.writers()) > inStep(set));
    if (round.severity(MISSING) == 0) {
      round.fact(REPAIR, "");
    } else if (!copying.isEmpty()) {
      round
          .fact(REPAIR, "begun")
          .setEvent(notice("repair-started", "", "the repair of the missing replicas has begun"));
    }
    describe(
        STALLED,
        reporting(ReplicaRow::hasHealStall),
        "repair-stalled",
        "the repair of %s keeps failing; see lockstep doctor",
        null);
    // The damage also seems to be over when its daemon stops, so no event says so.
    describe(
        DAMAGED,
        reporting(row -> row.getScrub().getLostBlocks() > 0),
        "blocks-lost",
        "damaged blocks of %s could not be repaired; see lockstep doctor",
        null);
  }

  /** A number that an operator has raised counts only once it was reached. */
  private void describeNumber(Survey.Volume volume) {
    VolumeRecord record = volume.record();
    String key = "volume/" + record.getVolume() + "/replicas";
    String stored = round.keep(key);
    int before = stored.isEmpty() ? record.getReplicas() : Integer.parseInt(stored);
    int now = volume.isComplete() ? record.getReplicas() : Math.min(before, record.getReplicas());
    expected.put(record.getVolume(), now);
    EventNote.Builder note = round.fact(key, Integer.toString(now));
    if (now > before) {
      note.setEvent(
          notice(
              "replicas-raised",
              record.getName(),
              "all files of volume " + record.getName() + " now have " + now + " replicas"));
    }
  }

  /** Warns again each time that the number of volumes doubles. */
  private void describe(
      String key, List<String> volumes, String kind, String sentence, @Nullable EventRow over) {
    boolean one = volumes.size() == 1;
    String names = (one ? "volume " : "volumes ") + Phrases.some(volumes, ", ");
    round.consequence(
        key,
        Integer.SIZE - Integer.numberOfLeadingZeros(volumes.size()),
        warning(kind, one ? volumes.getFirst() : "", sentence.formatted(names)),
        over);
  }

  private long inStep(SetConfig set) {
    return heard(set.readers());
  }

  private long heard(List<Member> members) {
    return members.stream().filter(member -> alive.containsKey(member.daemon())).count();
  }

  /** The volumes that have such a set. The test also gets the expected number of replicas. */
  private List<String> volumes(BiPredicate<SetConfig, Integer> test) {
    return survey.volumes().stream()
        .filter(volume ->
            volume.sets().stream()
                .anyMatch(set -> test.test(set, expected.get(volume.record().getVolume()))))
        .map(volume -> volume.record().getName())
        .toList();
  }

  /** The volumes of which a daemon reports such a replica. */
  private List<String> reporting(Predicate<ReplicaRow> test) {
    Set<Long> sets =
        alive.values().stream()
            .flatMap(daemon -> daemon.getReplicasList().stream())
            .filter(test)
            .map(ReplicaRow::getSet)
            .collect(Collectors.toSet());
    return volumes((set, _) -> sets.contains(set.set()));
  }
}
