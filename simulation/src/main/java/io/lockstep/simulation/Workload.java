package io.lockstep.simulation;

import io.lockstep.simulation.world.Chance;
import java.util.Collections;
import java.util.stream.Stream;

/** What the applications of a seed do. */
enum Workload {
  /** Files get a few changes, and are then left alone. */
  BURSTS(30),
  /** All applications write, append to, rename and lock the same few files. */
  SHARED_FILES(15),
  /** Many names change in a row, so that mounts write them behind (P18). */
  TREES(5),
  /** A whole tree is read again and again, while it changes (P20). */
  SCANS(5),
  /** Small writes are scattered over large files (I13). */
  IMAGES(5),
  /** One disk damages the old blocks of a file, while its other blocks are written (P37). */
  AGED_FILE(8),
  /** A few files change in every way, and all caches are judged after each event. */
  WATCHED_FILES(10),
  /** Files of several segments change hands, and faults aim at each step (P26). */
  LARGE_FILES(7),
  /** Programs work through outages, and each error needs a cause (P32, P33). */
  OUTAGES(16),
  /** Programs work while backups of the metadata are restored (P31). */
  RESTORES(4),
  /** Masters start from old copies of their directories (P30). */
  OLD_LOGS(3),
  /** One machine has a slow disk or a bad link, and the others must go on (P8). */
  SICK_MACHINE(0),
  /** Programs share, inherit and reopen descriptors, and must hear of each lost write (P45). */
  DESCRIPTORS(0),
  /** One volume follows another while that changes, and the two switch roles (P51). */
  MIRRORS(0),
  /** Programs never sync, replace files by rename, and ignore the error of close (P45, P59). */
  HABITS(0);

  /** Its share of the seeds of a hunt, in relation to the others. */
  private final int weight;

  Workload(int weight) {
    this.weight = weight;
  }

  static Workload draw(Chance chance) {
    // Draws of their own: a new weight would change the workload of every seed.
    if (chance.oneIn("sick machine", 25)) {
      return SICK_MACHINE;
    }
    if (chance.oneIn("descriptors", 12)) {
      return DESCRIPTORS;
    }
    if (chance.oneIn("mirrors", 40)) {
      return MIRRORS;
    }
    if (chance.oneIn("habits", 25)) {
      return HABITS;
    }
    return chance.pick(
        "workload",
        Stream.of(values())
            .flatMap(each -> Collections.nCopies(each.weight, each).stream())
            .toList());
  }
}
