package io.lockstep.simulation.outage;

import io.lockstep.core.Check;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * The unlinks of a {@link TreeJob}. A file that another mount finds after its unlink has returned
 * must stay (P32). As a subject of {@link Causes}, this stands for skipped unlinks. Confined to the
 * simulation and its fibers.
 */
final class Unlinks {
  private record Unlink(String name, int step) {}

  private final Map<Long, Unlink> byInode = new HashMap<>();
  private final Map<String, Integer> lastCreation = new HashMap<>();
  private final Map<String, Long> mustStay = new TreeMap<>();

  void onUnlink(String name, long inode, int step) {
    byInode.putIfAbsent(inode, new Unlink(name, step));
  }

  void onCreation(String name, int step) {
    lastCreation.put(name, step);
  }

  /** Another mount has found these, by calls that began when so many steps had returned. */
  void onFound(Collection<Long> inodes, int returned, long beganNs, Causes causes) {
    for (long inode : inodes) {
      Unlink unlink = byInode.get(inode);
      if (unlink == null || !causes.hasLostSession()) {
        continue;
      }
      causes.add(this, beganNs);
      if (lastCreation.getOrDefault(unlink.name, 0) > unlink.step) {
        causes.add(Causes.Scope.REMOVALS, beganNs);
      }
      if (unlink.step < returned) {
        mustStay.put(unlink.name, inode);
      }
    }
  }

  boolean hasUnlinked(long inode) {
    return byInode.containsKey(inode);
  }

  boolean hasUnlinkedSince(String name, int step) {
    return byInode.values().stream().anyMatch(each -> each.name.equals(name) && each.step >= step);
  }

  void judge(String directory, Map<String, Long> listed) {
    mustStay.forEach((name, inode) ->
        Check.that(
            inode.equals(listed.get(name)),
            "a late change has removed %s/%s, which another mount had seen",
            directory,
            name));
  }
}
