package io.lockstep.tools.check;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.FileNames;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FindPaths;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ListSetInodes;
import io.lockstep.wire.message.ListSetInodesReply;
import io.lockstep.wire.message.ListVolumes;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import io.lockstep.wire.posix.Layouts;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Compares the objects of all members of each replica set with each other and with the namespace,
 * while the volume is in use. A part of a file that differs is compared again under a shared lease,
 * so that a write under way is not reported as damage. Writers wait only for that part.
 *
 * <p>A check may take days. If a member fails or falls out of step meanwhile, the check waits for
 * it and repeats the step. If the member stays away, the check goes on with the others.
 *
 * <p>Confined to its caller.
 */
public final class VolumeCheck {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);
  private static final int PAGE_ENTRIES = 500;

  /** The errors for an inode that was deleted or is being deleted. */
  private static final Set<ErrorCode> GONE =
      EnumSet.of(ErrorCode.NOT_FOUND, ErrorCode.STALE_HANDLE, ErrorCode.OBJECT_DELETED);

  private static final int STRAY_TRIES = 20;

  private static final int STEP_TRIES = 4;

  /** A member is awaited for so many pauses: two minutes. */
  private static final int AWAIT_PAUSES = 240;

  private static final long STRAY_PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(500);

  private final AdminConnection connection;
  private final SharedLeases leases;
  private final CheckProgress progress;
  private final long strayPauseNs;
  private @Nullable Settling settling;

  public VolumeCheck(AdminConnection connection, SharedLeases leases, CheckProgress progress) {
    this(connection, leases, progress, STRAY_PAUSE_NS);
  }

  /**
   * @param strayPauseNs the pause between two tries of a step, or two checks of an object without a
   *     file
   */
  VolumeCheck(
      AdminConnection connection, SharedLeases leases, CheckProgress progress, long strayPauseNs) {
    this.strayPauseNs = strayPauseNs;
    this.connection = connection;
    this.leases = leases;
    this.progress = progress;
  }

  /** Makes this check repair each size that differs from the length on which all members agree. */
  public VolumeCheck repairingBy(Settling port) {
    settling = port;
    return this;
  }

  private interface Step<T> {
    T run() throws Outcome;
  }

  /** One verdict for each replica set of the volume. */
  public List<SetVerdict> run(VolumeRow volume) throws Outcome {
    List<SetVerdict> verdicts = new ArrayList<>();
    for (SetConfigMessage config : volume.getSetsList()) {
      progress.onSet(config.getSet(), volume.getInodes());
      verdicts.add(check(config, volume.getReplicas()));
      progress.onSetEnd();
    }
    return verdicts;
  }

  /** A set that has moved to other daemons meanwhile is checked once more, there. */
  private SetVerdict check(SetConfigMessage listed, int replicas) throws Outcome {
    OneSet first = new OneSet(listed, replicas);
    SetVerdict verdict = first.run();
    SetConfigMessage now = verdict.verdict() == SetVerdict.Verdict.EQUAL ? listed : first.config();
    boolean moved = now.getMembersCount() > 0 && !ids(now).equals(ids(listed));
    if (!moved) {
      return verdict;
    }
    OneSet second = new OneSet(now, replicas);
    first.wrongSizes.stream()
        .filter(each -> each.state() == WrongSize.State.REPAIRED)
        .forEach(second.wrongSizes::add);
    return second.run();
  }

  private static List<Integer> ids(SetConfigMessage config) {
    return config.getMembersList().stream().map(MemberMessage::getId).toList();
  }

  /** The members of a set, without one that a move is adding to enough others in step. */
  static List<MemberMessage> needed(SetConfigMessage config, int replicas) {
    List<MemberMessage> inStep =
        config.getMembersList().stream()
            .filter(member -> member.getMode() == MemberMode.RW.number())
            .toList();
    return inStep.size() == replicas ? inStep : config.getMembersList();
  }

  /** The state of checking one replica set. Confined to the caller of the check. */
  private final class OneSet {
    private final long set;
    private final List<MemberView> members = new ArrayList<>();
    private final List<Difference> differences = new ArrayList<>();
    private final List<String> skipped = new ArrayList<>();
    private final List<WrongSize> wrongSizes = new ArrayList<>();
    private final int membersNeeded;
    private long epoch;
    private long files;
    private long bytes;

    OneSet(SetConfigMessage config, int replicas) {
      this.set = config.getSet();
      this.epoch = config.getEpoch();
      this.membersNeeded = needed(config, replicas).size();
      for (MemberMessage member : needed(config, replicas)) {
        MemberMode mode = MemberMode.ofNumber(member.getMode());
        if (mode != MemberMode.RW) {
          skipped.add(
              MemberView.name(member)
                  + " is "
                  + (mode == null ? "unknown" : mode.name())
                  + ", not RW: what it holds was not compared");
        } else if (member.getAddress().isEmpty()) {
          skipped.add(MemberView.name(member) + " is away: what it holds was not compared");
        } else {
          members.add(new MemberView(member, set, connection.peer(member.getAddress())));
        }
      }
    }

    SetVerdict run() throws Outcome {
      if (members.size() < 2) {
        skipped.add(members.size() + " members can be compared, 2 are needed");
      }
      if (!members.isEmpty()) {
        compareFiles();
        for (MemberView member : List.copyOf(members)) {
          findStrays(member);
        }
      }
      SetVerdict.Verdict verdict = SetVerdict.Verdict.EQUAL;
      if (!differences.isEmpty()) {
        verdict = SetVerdict.Verdict.DIFFERENT;
      } else if (!skipped.isEmpty()) {
        verdict = SetVerdict.Verdict.INCOMPLETE;
      }
      return new SetVerdict(
          set,
          members.stream().map(MemberView::name).toList(),
          files,
          bytes,
          verdict,
          List.copyOf(differences),
          List.copyOf(skipped),
          List.copyOf(wrongSizes));
    }

    private void compareFiles() throws Outcome {
      long cursor = 0;
      boolean end = false;
      while (!end) {
        ListSetInodesReply page = inodes(cursor);
        for (ListSetInodesReply.Row row : page.getRowsList()) {
          cursor = row.getAttributes().getInode();
          compareFile(row.getAttributes(), name(row));
        }
        end = page.getEnd() || page.getRowsCount() == 0;
      }
    }

    private ListSetInodesReply inodes(long cursor) throws Outcome {
      ListSetInodes list =
          ListSetInodes.newBuilder()
              .setSet(set)
              .setCursor(cursor)
              .setEntriesMax(PAGE_ENTRIES)
              .build();
      return connection
          .ask(Request.newBuilder().setListSetInodes(list).build(), ASK_NS)
          .getListSetInodes();
    }

    private void compareFile(Attributes attributes, String name) throws Outcome {
      long inode = attributes.getInode();
      files += attributes.getSegment() ? 0 : 1;
      try {
        FileComparison comparison = new FileComparison(set, members, inode, name);
        for (long at = 0; at == 0 || at < comparison.end(); at = comparison.next()) {
          if (at > 0) {
            progress.onPart(at, comparison.end());
          }
          long offset = at;
          List<Difference> found = patiently(() -> compare(comparison, attributes, offset));
          boolean wrongSize =
              at == 0 && comparison.hasWrongSize() && patiently(() -> areAllSound(inode));
          differences.addAll(wrongSize ? onWrongSize(comparison, attributes, found) : found);
        }
        bytes += attributes.getSize();
      } catch (Outcome e) {
        if (!GONE.contains(e.code())) {
          skipped.add(name + ": " + e.getMessage());
        }
      }
      progress.onFile(attributes.getSize());
    }

    /** A length counts only if every member vouches for it. */
    private boolean areAllSound(long inode) throws Outcome {
      for (MemberView member : members) {
        if (member.isDamaged(inode)) {
          return false;
        }
      }
      return members.size() == membersNeeded;
    }

    /** Repairs the size if it may, and returns the differences that are left of the first step. */
    private List<Difference> onWrongSize(
        FileComparison comparison, Attributes file, List<Difference> found) throws Outcome {
      if (file.getNlink() == 0) {
        wrongSizes.add(comparison.wrongSize(WrongSize.State.KEPT));
        // A snapshot's file of which no member has a byte stays a difference.
        return comparison.end() == 0 ? found : comparison.inBytes();
      }
      WrongSize repaired = comparison.wrongSize(WrongSize.State.REPAIRED);
      List<Difference> left = found;
      if (settling != null) {
        settling.settle(file.getInode(), set);
        left = patiently(() -> compareLeased(comparison, file, 0));
      }
      wrongSizes.add(
          comparison.hasWrongSize() ? comparison.wrongSize(WrongSize.State.WRONG) : repaired);
      return left;
    }

    /** Returns null if the configuration has changed: a member may have missed writes. */
    private @Nullable List<Difference> compare(
        FileComparison comparison, Attributes file, long offset) throws Outcome {
      if (comparison.step(offset, file.getSize()).isEmpty()) {
        return List.of();
      }
      return compareLeased(comparison, file, offset);
    }

    private @Nullable List<Difference> compareLeased(
        FileComparison comparison, Attributes file, long offset) throws Outcome {
      List<Difference> found =
          leases.under(
              file.getInode(), set, now -> comparison.step(offset, Layouts.objectSize(now)));
      return found.isEmpty() || config().getEpoch() == epoch ? found : null;
    }

    /** Repeats a step after a member has failed it, or if it returns null. */
    private <T> T patiently(Step<T> step) throws Outcome {
      for (int tries = 0; tries < STEP_TRIES; tries++) {
        try {
          T result = step.run();
          if (result != null) {
            return result;
          }
        } catch (Outcome e) {
          if (members.stream().noneMatch(MemberView::isAway)) {
            throw e;
          }
        }
        awaitMembers();
      }
      throw new Outcome(ErrorCode.BUSY, "the members keep failing");
    }

    /** Waits until all members answer and are in step. Leaves out those that take too long. */
    private void awaitMembers() throws Outcome {
      List<MemberView> missing = members;
      long endNs = System.nanoTime() + AWAIT_PAUSES * strayPauseNs;
      for (int tries = 0;
          !missing.isEmpty() && (tries < STEP_TRIES || System.nanoTime() - endNs < 0);
          tries++) {
        LockSupport.parkNanos(strayPauseNs);
        SetConfigMessage config = config();
        epoch = config.getEpoch();
        missing = members.stream().filter(member -> !member.isBack(config)).toList();
        if (missing.stream().noneMatch(member -> ids(config).contains(member.id()))) {
          break;
        }
      }
      missing.forEach(member ->
          skipped.add(
              member.name()
                  + " has failed during the check: the rest of what it holds was not compared"));
      members.removeAll(missing);
    }

    private SetConfigMessage config() throws Outcome {
      Request list = Request.newBuilder().setListVolumes(ListVolumes.getDefaultInstance()).build();
      return connection.ask(list, ASK_NS).getListVolumes().getVolumesList().stream()
          .flatMap(volume -> volume.getSetsList().stream())
          .filter(config -> config.getSet() == set)
          .findFirst()
          .orElse(SetConfigMessage.getDefaultInstance());
    }

    /** Finds objects without a file, which a deletion or a foreign program left behind. */
    private void findStrays(MemberView member) throws Outcome {
      long cursor = 0;
      boolean end = false;
      while (!end) {
        ListMarksReply page;
        try {
          long after = cursor;
          page =
              patiently(() ->
                  members.contains(member)
                      ? member.objects(after, PAGE_ENTRIES)
                      : ListMarksReply.getDefaultInstance());
        } catch (Outcome e) {
          skipped.add("objects without a file: " + e.getMessage());
          return;
        }
        for (ObjectState object : page.getObjectsList()) {
          cursor = object.getInode();
          if (object.getExists() && !object.getTombstone() && isStray(member, object.getInode())) {
            differences.add(
                new Difference(
                    set,
                    member.id(),
                    member.name(),
                    member.address(),
                    "inode " + object.getInode(),
                    -1,
                    0,
                    "an object of " + object.getSize() + " bytes that no file has"));
          }
        }
        end = page.getEnd() || page.getObjectsCount() == 0;
      }
    }

    /**
     * Asks repeatedly for some time, as a file just created or being deleted may have no inode now.
     */
    private boolean isStray(MemberView member, long inode) throws Outcome {
      for (int attempt = 0; attempt < STRAY_TRIES; attempt++) {
        if (hasInode(inode)) {
          return false;
        }
        ObjectState now = member.stat(inode);
        if (!now.getExists() || now.getTombstone()) {
          return false;
        }
        LockSupport.parkNanos(strayPauseNs);
      }
      return true;
    }

    private boolean hasInode(long inode) throws Outcome {
      FindPaths.Builder find = FindPaths.newBuilder().addInodes(inode);
      return connection
              .ask(Request.newBuilder().setFindPaths(find).build(), ASK_NS)
              .getFindPaths()
              .getRows(0)
              .getVolume()
          != 0;
    }
  }

  /** The path of the file in the volume, for display. */
  static String name(ListSetInodesReply.Row row) {
    return FileNames.shown(row.getPath(), row.getAttributes().getInode(), row.getFile())
        + FileNames.part(row.getOffset());
  }
}
