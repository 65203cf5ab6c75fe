package io.lockstep.metadata.namespace;

import static io.lockstep.metadata.namespace.LoggedVolume.entry;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.wire.message.AdvanceRevert;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.RevertRecord.Phase;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Changes a volume at random, makes and deletes snapshots, and reverts to older and newer ones. The
 * model of a snapshot is the manifest of the volume at its cut. After any entry of a revert, the
 * leader may lose its memory, an entry may come late or twice, and the reaper and the deletion of
 * snapshots go on.
 */
final class RevertingFuzzTest {
  private static final int SEEDS = Integer.getInteger("seeds", 1);
  private static final int ROUNDS = 40;
  private static final int SNAPSHOTS = 5;

  enum Mutant {
    LEAVES_WRITTEN_FILES(Patch.of(Replacements.class, "written || deleted", "deleted")),
    REVIVES_DELETED_FILES(Patch.of(Replacements.class, "written || deleted", "written")),
    USES_THE_COPY_OF_AN_EARLIER_TRY(
        Patch.of(Replacements.class, "begun.getObject() != copy.getTo()", "false")),
    KEEPS_NO_ROWS(
        Patch.of(
            Reverting.class, "SnapshotRowVersions.over(state, all.getSnapshotsList())", "state"));

    private final Patch patch;

    Mutant(Patch patch) {
      this.patch = patch;
    }
  }

  @Test
  @Tag("long")
  void revertIsAllOrNothingAndEverySnapshotStays() {
    long first = Long.getLong("seed", 1);
    Set<Phase> met = EnumSet.of(Phase.NONE, Phase.UNRECOGNIZED);
    for (long seed = first; seed < first + SEEDS; seed++) {
      System.out.println("RevertingFuzzTest seed " + seed);
      met.addAll(new Run(seed).run());
    }
    assertThat(met).contains(Phase.values());
  }

  @ParameterizedTest
  @EnumSource(Mutant.class)
  @Tag("long")
  void aTestKillsEachMutant(Mutant mutant) {
    // The first two seeds miss that mutant.
    long first = mutant == Mutant.REVIVES_DELETED_FILES ? 3 : 1;
    for (long seed = first; seed < first + 10; seed++) {
      long tried = seed;
      try {
        mutant.patch.run(() -> new Run(tried).run());
      } catch (AssertionError e) {
        System.out.println(mutant + " dies with seed " + seed);
        return;
      }
    }
    throw new AssertionError(mutant + " survives");
  }

  private record Cut(long id, String name, Map<String, List<Object>> manifest) {}

  /** One cluster. */
  private static final class Run extends RandomUse {
    private final long otherRoot;
    private final List<Cut> cuts = new ArrayList<>();
    private final Set<Phase> met = EnumSet.noneOf(Phase.class);

    /** Files that were orphans: lockd may have condemned them, so they must get no name again. */
    private final Set<Long> condemned = new HashSet<>();

    Run(long seed) {
      super(seed);
      otherRoot = volume.addVolume("other").getRoot();
    }

    /** Returns the phases that reverts were in. */
    Set<Phase> run() {
      for (int round = 1; round <= ROUNDS; round++) {
        change(30);
        String name = "s" + round;
        cuts.add(new Cut(volume.snapshot(name), name, volume.manifest()));
        volume.create(otherRoot, name, FileType.FIFO);
        change(random.nextInt(30));
        if (random.nextBoolean()) {
          revert(pick(cuts), round);
        }
        if (cuts.size() > SNAPSHOTS) {
          delete(pick(cuts));
        }
        cuts.forEach(this::compare);
      }
      List.copyOf(cuts).forEach(this::delete);
      volume.prune(Integer.MAX_VALUE);
      volume.audit();
      assertThat(inodes(Inode::isDead)).as("objects that nothing needs").isEmpty();
      return met;
    }

    private void revert(Cut to, long requestId) {
      // An orphan that the reaper has not seen yet.
      volume.remove(directory(), name(), false);
      Map<String, List<Object>> before = volume.manifest();
      condemned.addAll(inodes(inode -> inode.isRegular() && inode.isDead()));
      boolean diskFills = random.nextInt(5) == 0;
      Tree.ok(volume.revert(to.name(), requestId));
      List<FileCopy> copies = List.of();
      for (int entries = 0; volume.isReverting(); entries++) {
        assertThat(entries).as("entries of one revert").isLessThan(10_000);
        met.add(volume.snapshots().getRevert().getPhase());
        AdvanceRevert.Builder step = makeSome(copies, diskFills);
        late.add(entry().setAdvanceRevert(step));
        boolean newLeader = random.nextInt(5) == 0;
        copies = volume.advance(newLeader ? volume.step(step.getRowsMax()) : step);
        background();
        Cut other = pick(cuts);
        compare(other);
        if (other.id() != to.id() && random.nextInt(100) == 0) {
          delete(other);
        }
      }
      Phase end = volume.snapshots().getRevert().getPhase();
      met.add(end);
      assertThat(end == Phase.DONE || diskFills).isTrue();
      assertThat(volume.manifest()).isEqualTo(end == Phase.DONE ? to.manifest() : before);
      assertThat(inodes(inode -> !inode.isDead() && condemned.contains(inode.id()))).isEmpty();
      if (random.nextBoolean()) {
        volume.audit();
      }
    }

    private AdvanceRevert.Builder makeSome(List<FileCopy> copies, boolean diskFills) {
      AdvanceRevert.Builder step = volume.step(1 + random.nextInt(random.nextBoolean() ? 4 : 60));
      step.setBatches(step.getRowsMax() % 2 == 0);
      for (FileCopy copy : copies) {
        if (random.nextInt(4) != 0) {
          volume.copy(copy);
          step.addWhole(copy);
        } else if (diskFills) {
          step.setFailedFile(copy.getFile());
        }
      }
      return step;
    }

    private void compare(Cut cut) {
      assertThat(volume.manifest(cut.id())).as(cut.name()).isEqualTo(cut.manifest());
    }

    private void delete(Cut cut) {
      Tree.ok(volume.retire(cut.id()));
      cuts.remove(cut);
    }
  }
}
