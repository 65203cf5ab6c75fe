package io.lockstep.metadata.server.sets;

import io.lockstep.core.Member;
import io.lockstep.core.Room;
import io.lockstep.core.SetConfig;
import java.util.List;
import java.util.Objects;
import java.util.stream.LongStream;

/**
 * Tells the largest change for which a member may ask deleted volumes to give up their room (P48).
 * Room on one disk is of no use to a write that the other members refuse, or to a heal that cannot
 * be finished. Confined to the master agent.
 *
 * @param supply the room that can come on the disk of a daemon
 */
record ChangeLimits(Daemons daemons, Daemons.FreedRoom supply, long nowNs) {
  Room of(SetConfig set, Daemon asking) {
    List<Daemon> inStep =
        set.readers().stream()
            .map(Member::daemon)
            .map(daemons::get)
            .filter(Objects::nonNull)
            .toList();
    return inStep.contains(asking) ? ofWrite(set, inStep) : ofHeal(set, inStep, asking);
  }

  /** A write fails if most members in step are full, or if too few others are left. */
  private Room ofWrite(SetConfig set, List<Daemon> inStep) {
    int needed = Math.clamp(set.minReplicas(), Math.ceilDiv(inStep.size(), 2), inStep.size());
    List<Room> rooms = inStep.stream().map(each -> share(each, inStep)).toList();
    return new Room(
        reachedBy(needed, rooms.stream().mapToLong(Room::bytes)),
        reachedBy(needed, rooms.stream().mapToLong(Room::inodes)));
  }

  /** Members on one filesystem each store the change. A silent one refuses nothing. */
  private Room share(Daemon member, List<Daemon> all) {
    if (!daemons.isAlive(member.id(), nowNs)) {
      return Room.UNLIMITED;
    }
    long sharing =
        all.stream().filter(each -> each.filesystem().equals(member.filesystem())).count();
    Room room = reachable(member);
    return new Room(room.bytes() / sharing, room.inodes() / sharing);
  }

  private static long reachedBy(int count, LongStream amounts) {
    long[] rising = amounts.sorted().toArray();
    return rising[rising.length - count];
  }

  private Room ofHeal(SetConfig set, List<Daemon> inStep, Daemon healing) {
    Room whole = inStep.stream().map(each -> each.ownRoom(set.set())).reduce(Room.NONE, Room::max);
    return reachable(healing).covers(whole.minus(healing.ownRoom(set.set())))
        ? Room.UNLIMITED
        : Room.NONE;
  }

  private Room reachable(Daemon daemon) {
    return new Room(daemon.freeBytes(), daemon.freeInodes()).plus(supply.on(daemon));
  }
}
