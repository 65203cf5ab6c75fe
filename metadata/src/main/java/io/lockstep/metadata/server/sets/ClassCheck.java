package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.sets.PlacementRules.Place;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import java.util.Collection;
import java.util.List;

/**
 * Refuses a class of disks on which a volume could not be placed, such as a misspelt one.
 * Immutable.
 */
record ClassCheck(Collection<Place> places) {
  /** OK if so many machines have a disk of this class that takes replicas, or if it is empty. */
  Reply of(String diskClass, int replicas) {
    if (diskClass.isEmpty()) {
      return Replies.OK;
    }
    List<String> known =
        places.stream()
            .map(Place::diskClass)
            .filter(each -> !each.isEmpty())
            .distinct()
            .sorted()
            .toList();
    if (!known.contains(diskClass)) {
      return Replies.failure(
          ErrorCode.INVALID_ARGUMENT,
          "no disk has the class '%s'; %s; to give a disk a class: lockstep storage set DAEMON --class CLASS"
              .formatted(
                  diskClass,
                  known.isEmpty()
                      ? "this cluster has no classes yet"
                      : "those of this cluster are " + String.join(", ", known)));
    }
    long machines =
        places.stream()
            .filter(place -> place.takesReplicas() && place.diskClass().equals(diskClass))
            .map(Place::host)
            .distinct()
            .count();
    return machines >= replicas
        ? Replies.OK
        : Replies.failure(
            ErrorCode.NOT_ENOUGH_REPLICAS,
            "the replicas need running disks of class %s on different machines: expected %d, found %d; start or add such disks, or choose fewer replicas"
                .formatted(diskClass, replicas, machines));
  }
}
