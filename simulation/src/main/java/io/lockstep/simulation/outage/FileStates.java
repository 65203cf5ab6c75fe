package io.lockstep.simulation.outage;

import io.lockstep.simulation.cluster.MountNode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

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
  private UnaryOperator<byte[]> underWay = UnaryOperator.identity();
  private Optional<Contest> contest = Optional.empty();
  private Optional<byte[]> seenByIntruder = Optional.empty();
  private boolean failed;

  /** The two calls that may take effect in either order, and the index of the state before them. */
  private record Contest(int before, UnaryOperator<byte[]> own, Optional<Edit> foreign) {}

  FileStates(String name, MountNode owner, long inode) {
    this.name = name + " (inode " + inode + ")";
    this.owner = owner;
    this.inode = inode;
  }

  Edit begin(Random chance, boolean plain) {
    byte[] before = states.get(returned);
    Edit edit = Edit.any(chance, before.length, 1 + returned % 100, plain);
    underWay = edit::applyTo;
    states.add(edit.applyTo(before));
    return edit;
  }

  void onReturned() {
    returned++;
    underWay = UnaryOperator.identity();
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
        return;
      }
      if (owner.lapses().hasLostLeaseSince(inode, sinceNs)) {
        Edit.requireMixOf(from(sentBefore), found, name + " lacks bytes that were sent");
      } else {
        Edit.requireMixOf(from(returnedBefore), found, name + " is old, though no lease has ended");
      }
    };
  }

  private List<byte[]> from(int first) {
    return states.subList(first, states.size());
  }

  void judge(byte[] found) {
    Contest last = contest.orElse(new Contest(returned, underWay, Optional.empty()));
    seenByIntruder.ifPresent(
        seen ->
            Edit.requireMixOf(
                List.of(seen, last.own.apply(seen)),
                found,
                "late bytes in " + name + " have come after a foreign change or lock"));
    UnaryOperator<byte[]> foreign =
        bytes -> last.foreign.map(edit -> edit.applyTo(bytes)).orElse(bytes);
    byte[] before = states.get(last.before);
    if (!failed) {
      Edit.requireOneOf(
          List.of(foreign.apply(last.own.apply(before)), last.own.apply(foreign.apply(before))),
          found,
          name + " is wrong, though no call has failed");
    } else if (!hasForeignChange()) {
      Edit.requireMixOf(from(sent), found, name + " lacks bytes that were sent");
    }
  }
}
