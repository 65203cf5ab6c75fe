package io.lockstep.simulation.invariants;

import io.lockstep.core.Limits;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.disk.InlineRow;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.ObjectKey;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Stream;

/**
 * Checks each copy on its disk, after each event that changes it. A program would see most of these
 * violations only if the other copies failed at the right moment.
 *
 * <ul>
 *   <li>I13: two copies are equal, unless a mark says that they may differ.
 *   <li>P1: a repair only copies. It neither invents bytes nor drops any that its source has.
 *   <li>I14: a copy is given up only if it has missed something, or its own disk has failed.
 *   <li>A settled copy has a checksum for each block with data, if its disk could read it.
 * </ul>
 *
 * <p>It cannot read layers (I12). So it leaves out the objects that have some, and stops at the
 * first snapshot. Confined to the thread of the simulation.
 */
final class CopyWatch {
  /** Unlike a disk, a member that has left its set never comes back. */
  private record Seat(ObjectKey key, int member) {}

  private final Cluster cluster;
  private final BiConsumer<String, String> violated;

  /** How many changes of mounts each copy has received, and not answered. */
  private final Map<DiskCopy, Integer> changing = new HashMap<>();

  /** The contents that members had when another one asked for them. */
  private final Map<ObjectKey, List<byte[]>> offered = new HashMap<>();

  /** What copies held before a repair freed their unreadable last block, to write it anew (I16). */
  private final Map<DiskCopy, List<byte[]>> freed = new HashMap<>();

  /** The copies that a pending mark has named since they were last complete and in step. */
  private final Set<Seat> absences = new HashSet<>();

  /** The copies that were once complete and in step. */
  private final Set<Seat> wholeOnce = new HashSet<>();

  /** The copies that the present event repairs, with their former bytes. */
  private final Map<DiskCopy, byte[]> repaired = new LinkedHashMap<>();

  private final Set<DiskCopy> remarked = new LinkedHashSet<>();
  private final Set<ObjectKey> layered = new HashSet<>();
  private final Set<StorageNode> unsound = new HashSet<>();
  private boolean stopped;

  CopyWatch(Cluster cluster, BiConsumer<String, String> violated) {
    this.cluster = cluster;
    this.violated = violated;
    cluster.storages().forEach(node -> node.disk().observe(new Observer(node)));
    cluster.time().watch(this::afterEvent);
  }

  void stop() {
    if (!stopped) {
      cluster.time().withdraw("the copies after each event, since a snapshot was ordered");
    }
    stopped = true;
  }

  void onChangeArrived(DiskCopy copy) {
    changing.merge(copy, 1, Integer::sum);
  }

  void onChangeAnswered(DiskCopy copy) {
    changing.computeIfPresent(copy, (_, count) -> count == 1 ? null : count - 1);
  }

  void onRestart(String host) {
    changing.keySet().removeIf(copy -> copy.host().equals(host));
    cluster.storages().stream()
        .filter(StorageNode::isRolledBack)
        .forEach(node -> wholeOnce.removeIf(seat -> hasVanished(seat, node)));
  }

  /** A disk that has gone back to before it had this seat takes it as a new member does. */
  private boolean hasVanished(Seat seat, StorageNode node) {
    SetConfig set = cluster.masters().config(seat.key().set());
    Member member = set == null ? null : set.member(seat.member());
    return StoredRows.config(node, seat.key().set()).map(own -> own.member(seat.member())).isEmpty()
        && (member == null || member.daemon().equals(node.id()));
  }

  /** Another member asks for the length or the bytes of this copy. */
  void onOffered(DiskCopy copy) {
    byte[] bytes = copy.bytes();
    List<byte[]> known = offered.computeIfAbsent(copy.key(), _ -> new ArrayList<>());
    if (known.stream().noneMatch(each -> Arrays.equals(each, bytes))) {
      known.add(bytes);
    }
  }

  private void afterEvent() {
    if (repaired.isEmpty() && remarked.isEmpty()) {
      return;
    }
    repaired.keySet().removeIf(copy -> !isWatched(copy) || !copy.node().host().isUp());
    repaired.forEach(this::checkRepair);
    repaired.clear();
    remarked.stream().filter(this::isWatched).forEach(this::checkMarks);
    remarked.clear();
  }

  private boolean isWatched(DiskCopy copy) {
    SetConfig set = config(copy);
    return !stopped
        && !layered.contains(copy.key())
        && set != null
        && set.memberOn(copy.node().id()) != null
        && isSound(copy.node());
  }

  private boolean isSound(StorageNode node) {
    boolean sound = !node.isRolledBack() && !node.disk().wasDamaged();
    if (!sound && unsound.add(node)) {
      cluster
          .time()
          .withdraw("the copies of one disk after each event, since it is damaged or old");
    }
    return sound;
  }

  private SetConfig config(DiskCopy copy) {
    return cluster.masters().config(copy.key().set());
  }

  private Member member(DiskCopy copy) {
    return config(copy).memberOn(copy.node().id());
  }

  private static boolean isLive(ObjectMarks marks) {
    return !marks.tombstone() && !marks.equals(ObjectMarks.NONE);
  }

  private void checkRepair(DiskCopy copy, byte[] before) {
    ObjectMarks marks = copy.marks();
    if (!isLive(marks)) {
      return;
    }
    byte[] after = copy.bytes();
    List<byte[]> origins = new ArrayList<>(List.of(before));
    origins.addAll(offered.getOrDefault(copy.key(), List.of()));
    origins.addAll(freed.getOrDefault(copy, List.of()));
    boolean mayBeQuarantined = copy.node().disk().hasRefusedFiles();
    if (!mayBeQuarantined && origins.stream().allMatch(origin -> after.length < origin.length)) {
      report(
          copy,
          "P1 a repair cut "
              + copy.host()
              + "'s copy from "
              + before.length
              + " bytes to "
              + after.length);
    }
    if (origins.stream().anyMatch(origin -> Arrays.equals(origin, after))) {
      return;
    }
    if (member(copy).mode() != MemberMode.RW || marks.isMissing()) {
      // Settling never keeps this copy, so it may get its length before its bytes.
      origins.add(new byte[after.length]);
    }
    for (int at = 0; at < after.length; at++) {
      if (!anyHas(origins, at, after[at])) {
        report(copy, "P1 a repair on " + copy.host() + " invented byte " + at);
        return;
      }
    }
  }

  private static boolean anyHas(List<byte[]> contents, int at, byte value) {
    for (byte[] content : contents) {
      if (at < content.length && content[at] == value) {
        return true;
      }
    }
    return false;
  }

  private Stream<DiskCopy> copiesOf(DiskCopy copy) {
    return cluster.members(config(copy)).stream().map(node -> new DiskCopy(node, copy.key()));
  }

  private void checkMarks(DiskCopy copy) {
    ObjectMarks marks = copy.marks();
    marks.pending().keySet().forEach(member -> absences.add(new Seat(copy.key(), member)));
    if (member(copy).mode() == MemberMode.RW && !marks.healing()) {
      Seat seat = new Seat(copy.key(), member(copy).id());
      wholeOnce.add(seat);
      absences.remove(seat);
    }
    if (marks.isMissing() && !mayBeGivenUp(copy)) {
      report(copy, "I14 " + copy.host() + " has given up a good copy that missed nothing");
    } else if (marks.isMissing()) {
      // The pending mark that allows it may be on a disk that is not watched, and is cleared next.
      absences.add(new Seat(copy.key(), member(copy).id()));
    }
    if (marks.isSettled()) {
      checkSums(copy, marks);
      copiesOf(copy)
          .filter(other -> !other.equals(copy) && isWatched(other))
          .forEach(other -> compare(copy, marks, other, other.marks()));
    }
  }

  private void checkSums(DiskCopy copy, ObjectMarks marks) {
    if (!isLive(marks) || copy.wasUnreadable()) {
      return;
    }
    BitSet checked = StoredRows.checkedBlocks(copy);
    byte[] bytes = copy.bytes();
    // A block of zeros may be a hole, which has no checksum.
    for (int at = checked.nextClearBit(0) * Limits.BLOCK_BYTES; at < bytes.length; at++) {
      if (bytes[at] != 0 && !checked.get(at / Limits.BLOCK_BYTES)) {
        report(
            copy, "checksum of byte " + at + " is missing in the settled copy on " + copy.host());
        return;
      }
    }
  }

  private boolean mayBeGivenUp(DiskCopy copy) {
    return copy.node().disk().hasFailed()
        || absences.contains(new Seat(copy.key(), member(copy).id()))
        || copiesOf(copy).anyMatch(each -> each.marks().hasPendingFor(member(copy).id()))
        || !wasInStep(copy);
  }

  private void compare(DiskCopy one, ObjectMarks its, DiskCopy other, ObjectMarks theirs) {
    boolean mustBeEqual =
        isLive(its)
            && isLive(theirs)
            && theirs.isSettled()
            && (vouches(one, its, other) || vouches(other, theirs, one));
    int at = mustBeEqual ? Arrays.mismatch(one.bytes(), other.bytes()) : -1;
    if (at >= 0 && !isBeingDeleted(one.key()) && !mayBeFreed(one, at) && !mayBeFreed(other, at)) {
      report(
          one,
          "I13 "
              + one.host()
              + " and "
              + other.host()
              + " differ at byte "
              + at
              + ", and no mark says so");
    }
  }

  /**
   * An unreadable last block is freed before it is written again (I16). A power cut in between
   * leaves it damaged, as it was, and its checksum shows that.
   */
  private static boolean mayBeFreed(DiskCopy copy, int offset) {
    int block = offset / Limits.BLOCK_BYTES;
    return copy.wasUnreadable()
        && block == copy.bytes().length / Limits.BLOCK_BYTES
        && offset < copy.bytes().length
        && SimDisk.isFreed(copy.bytes()[offset])
        && StoredRows.checkedBlocks(copy).get(block);
  }

  /** A record in the log then replaces the marks, until every member has deleted its copy (P15). */
  private boolean isBeingDeleted(ObjectKey key) {
    return cluster.masters().catalogue(catalogue -> catalogue.isDead(key.set(), key.inode()));
  }

  /** Whether a copy in step knows of nothing that the other has missed (P2). */
  private boolean vouches(DiskCopy copy, ObjectMarks marks, DiskCopy other) {
    // At epoch 0, a restored master does not know yet who is in step.
    return config(copy).epoch() > 0
        && member(copy).mode() == MemberMode.RW
        && !marks.hasPendingFor(member(other).id())
        && wasInStep(other);
  }

  /** No marks say what a new member lacks (P9). */
  private boolean wasInStep(DiskCopy copy) {
    return wholeOnce.contains(new Seat(copy.key(), member(copy).id()));
  }

  private void report(DiskCopy copy, String what) {
    violated.accept("inode " + copy.key().inode(), what);
  }

  private final class Observer implements SimDisk.Observer {
    private final StorageNode node;

    Observer(StorageNode node) {
      this.node = node;
    }

    @Override
    public void beforeChange(Path file) {
      DiskCopy.inFile(node, file).ifPresent(this::beforeNewBytes);
    }

    @Override
    public void beforeFree(Path file) {
      DiskCopy.inFile(node, file)
          .filter(copy -> !changing.containsKey(copy))
          .ifPresent(copy -> freed.computeIfAbsent(copy, _ -> new ArrayList<>()).add(copy.bytes()));
    }

    @Override
    public void beforeMove(Path from, Path to) {
      beforeChange(from);
      if (to.toString().contains("/layers/")) {
        DiskCopy.inFile(node, from).ifPresent(copy -> layered.add(copy.key()));
      }
    }

    @Override
    public void beforeChange(byte[] row) {
      MarkRows.objectOf(row).ifPresent(key -> remarked.add(new DiskCopy(node, key)));
      InlineRow.objectOf(row).ifPresent(key -> beforeNewBytes(new DiskCopy(node, key)));
    }

    private void beforeNewBytes(DiskCopy copy) {
      if (!changing.containsKey(copy)) {
        repaired.computeIfAbsent(copy, DiskCopy::bytes);
      }
    }
  }
}
