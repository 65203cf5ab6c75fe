package io.lockstep.simulation.outage;

import io.lockstep.simulation.cluster.MountNode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.Consumer;

/**
 * The exact model of a file that one program changes, until another mount changes it or takes its
 * lock. From then on, the program only finishes the call that is under way. Confined to the
 * simulation.
 */
final class FileStates {
  private final String name;
  private final MountNode owner;
  private final long inode;

  /** The bytes after each change that has begun. */
  private final List<byte[]> states = new ArrayList<>(List.of(new byte[0]));

  private int returned;
  private int sent;
  private long sentNs;
  private Optional<Edit> underWay = Optional.empty();
  private Optional<Contest> contest = Optional.empty();
  private Optional<byte[]> seenByIntruder = Optional.empty();
  private boolean failed;

  /** The two calls that may take effect in either order, and the index of the state before them. */
  private record Contest(int before, Optional<Edit> own, Optional<Edit> foreign) {
    List<byte[]> results(byte[] bytes, int pieceBytes) {
      List<byte[]> results = new ArrayList<>();
      results.add(apply(foreign, apply(own, bytes)));
      if (own.isPresent() && foreign.isPresent()) {
        results.addAll(own.get().interruptedBy(foreign.get(), bytes, pieceBytes));
        results.addAll(foreign.get().interruptedBy(own.get(), bytes, pieceBytes));
      }
      results.add(apply(own, apply(foreign, bytes)));
      return results;
    }
  }

  FileStates(String name, MountNode owner, long inode) {
    this.name = name + " (inode " + inode + ")";
    this.owner = owner;
    this.inode = inode;
  }

  Edit begin(Random chance, boolean plain) {
    byte[] before = states.get(returned);
    Edit edit = Edit.any(chance, before.length, 1 + returned % 100, plain);
    underWay = Optional.of(edit);
    states.add(edit.applyTo(before));
    return edit;
  }

  void onReturned() {
    returned++;
    underWay = Optional.empty();
  }

  /** The members have all changes that have returned. */
  void onSent() {
    sent = returned;
    sentNs = owner.host().time().nowNs();
  }

  /** A program was told of an error. */
  void onFailed() {
    failed = true;
  }

  boolean isContested() {
    return contest.isPresent();
  }

  boolean isUndisturbed() {
    return !failed && !isContested();
  }

  Edit beginForeignChange(Random chance) {
    Edit edit = Edit.any(chance, states.get(returned).length, Byte.MAX_VALUE, chance.nextBoolean());
    contest = Optional.of(new Contest(returned, underWay, Optional.of(edit)));
    return edit;
  }

  void onForeignLock() {
    contest = Optional.of(new Contest(returned, underWay, Optional.empty()));
  }

  /** What the intruder has read after its change, or under its lock. */
  void onSeenByIntruder(byte[] found) {
    seenByIntruder = Optional.of(found);
  }

  private boolean hasForeignChange() {
    return contest.flatMap(Contest::foreign).isPresent();
  }

  /** Whether the owner has read just what it has written, or another mount has written, too. */
  boolean isCurrent(byte[] found) {
    return hasForeignChange() || Arrays.equals(found, states.get(returned));
  }

  /** Returns the check of a read that begins now. */
  Consumer<byte[]> beginRead() {
    int returnedBefore = returned;
    int sentBefore = sent;
    long sinceNs = sentNs;
    return found -> {
      if (hasForeignChange()) {
        owner.host().time().withdraw("a read of a file that two mounts have changed");
        return;
      }
      if (owner.lapses().hasLostLeaseSince(inode, sinceNs)) {
        Edit.requireMixOf(from(sentBefore), found, name + " lacks bytes that were sent");
      } else {
        Edit.requireMixOf(from(returnedBefore), found, name + " is old, though no lease has ended");
      }
    };
  }

  private static byte[] apply(Optional<Edit> change, byte[] before) {
    return change.map(edit -> edit.applyTo(before)).orElse(before);
  }

  private List<byte[]> from(int first) {
    return states.subList(first, states.size());
  }

  void judge(byte[] found) {
    Contest last = contest.orElse(new Contest(returned, underWay, Optional.empty()));
    seenByIntruder.ifPresent(seen ->
        Edit.requireMixOf(
            List.of(seen, apply(last.own, seen)),
            found,
            "late bytes in " + name + " have come after a foreign change or lock"));

    if (!failed) {
      Edit.requireOneOf(
          last.results(states.get(last.before), Math.toIntExact(owner.segmentBytes())),
          found,
          name + " is wrong, though no call has failed");
    } else if (!hasForeignChange()) {
      Edit.requireMixOf(from(sent), found, name + " lacks bytes that were sent");
    } else {
      owner.host().time().withdraw("a contested file's own writes, since one of them has failed");
    }
  }
}
