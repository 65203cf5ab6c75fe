package io.lockstep.metadata.namespace;

import static io.lockstep.metadata.namespace.LoggedVolume.entry;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.message.AdvanceClone;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.CloneRecord.Phase;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.VolumeRecord;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Clones snapshots of a volume that is changed at random all the while. The model of a clone is the
 * manifest of the volume at the cut. After any entry, the leader may lose its memory, an entry may
 * come late or twice, a disk may be full, and the user may delete the new volume.
 */
final class CloningFuzzTest {
  private static final int SEEDS = Integer.getInteger("seeds", 2);
  private static final int ROUNDS = 10;

  enum Mutant {
    USES_THE_COPY_OF_AN_EARLIER_TRY(
        Patch.of(Cloning.class, "begun.getObject() == copy.getTo()", "true")),
    USES_THE_COPY_OF_A_FILE_THAT_WAS_WRITTEN_MEANWHILE(
        Patch.of(Cloning.class, "source == copy.getFrom()", "true"));

    private final Patch patch;

    Mutant(Patch patch) {
      this.patch = patch;
    }
  }

  @Test
  void cloneIsAllOrNothingAndChangesNothingElse() {
    long first = Long.getLong("seed", 1);
    Set<Phase> met = EnumSet.of(Phase.NONE, Phase.UNRECOGNIZED);
    for (long seed = first; seed < first + SEEDS; seed++) {
      System.out.println("CloningFuzzTest seed " + seed);
      met.addAll(new CloneRun(seed).run());
    }
    assertThat(met).contains(Phase.values());
  }

  @ParameterizedTest
  @EnumSource(Mutant.class)
  @Tag("long")
  void aTestKillsEachMutant(Mutant mutant) {
    for (long seed = 1; seed <= 10; seed++) {
      long tried = seed;
      try {
        mutant.patch.run(() -> new CloneRun(tried).run());
      } catch (AssertionError e) {
        System.out.println(mutant + " dies with seed " + seed);
        return;
      }
    }
    throw new AssertionError(mutant + " survives");
  }

  /** One cluster. */
  private static final class CloneRun extends RandomUse {
    private final long otherRoot;
    private final Set<Phase> met = EnumSet.noneOf(Phase.class);

    /** The manifests of the clones that were made, by name. */
    private final Map<String, Map<String, List<Object>>> clones = new HashMap<>();

    CloneRun(long seed) {
      super(seed);
      otherRoot = volume.addVolume("other").getRoot();
    }

    /** Returns the phases that clones were in. */
    Set<Phase> run() {
      for (int round = 1; round <= ROUNDS; round++) {
        String name = "c" + round;
        volume.create(otherRoot, name, FileType.FIFO);
        change(30);
        if (round == 2) {
          volume.raise(FeatureLevel.FIFTH);
        }
        volume.index(30);
        long snapshot = volume.snapshot(name);
        Map<String, List<Object>> cut = volume.manifest();
        change(random.nextInt(20));
        CloneRecord begun = Tree.ok(volume.beginClone(name, name, round)).getClone().getClone();
        if (advance(begun.getNewVolume(), round)) {
          assertThat(volume.manifestOf(name)).isEqualTo(cut);
          clones.put(name, cut);
        }
        assertThat(volume.manifest(snapshot)).isEqualTo(cut);
        Tree.ok(volume.retire(snapshot));
      }
      volume.prune(Integer.MAX_VALUE);
      volume.audit();
      clones.forEach((each, model) -> assertThat(volume.manifestOf(each)).isEqualTo(model));
      return met;
    }

    /** Runs a clone to its end. Returns whether the new volume is there. */
    private boolean advance(long made, int round) {
      boolean diskFills = round % 5 == 0;
      boolean cancelled = false;
      List<FileCopy> copies = List.of();
      for (int entries = 0; volume.isCloning(); entries++) {
        assertThat(entries).as("entries of one clone").isLessThan(10_000);
        met.add(newest().getPhase());
        AdvanceClone.Builder step = makeSome(made, copies, diskFills);
        late.add(entry().setAdvanceClone(step));
        boolean newLeader = random.nextInt(5) == 0;
        step = newLeader ? makeSome(made, List.of(), false) : step;
        copies = volume.log(entry().setAdvanceClone(step)).getClone().getCopiesList();
        change(1);
        if (!copies.isEmpty() && random.nextInt(4) == 0) {
          maybeWrite(pick(copies).getFile());
        }
        maybeSnapshot();
        if (volume.isCloning() && random.nextInt(200) == 0) {
          cancelled = true;
          Tree.ok(volume.retireVolume(made));
        }
      }
      met.add(newest().getPhase());
      boolean done = newest().getPhase() == Phase.DONE;
      assertThat(done || diskFills || cancelled).isTrue();
      assertThat(volume.record(newest().getNewName()).getState())
          .isEqualTo(done ? VolumeRecord.State.LIVE : VolumeRecord.State.DELETING);
      if (!done) {
        volume.removeVolume(made, 1 + random.nextInt(50));
      }
      return done;
    }

    private CloneRecord newest() {
      return volume.snapshots().getClones(volume.snapshots().getClonesCount() - 1);
    }

    private void maybeWrite(long file) {
      if (inodes(inode -> !inode.isDead()).contains(file)) {
        volume.write(file, 1);
      }
    }

    /** The bytes of a file are then kept for the newer snapshot, and passed on when it goes. */
    private void maybeSnapshot() {
      if (random.nextInt(20) == 0) {
        long newer = volume.snapshot("newer");
        change(3);
        Tree.ok(volume.retire(newer));
      }
    }

    private AdvanceClone.Builder makeSome(long made, List<FileCopy> copies, boolean diskFills) {
      AdvanceClone.Builder step = AdvanceClone.newBuilder().setVolume(made);
      step.setRowsMax(1 + random.nextInt(random.nextBoolean() ? 4 : 60));
      step.setBatches(step.getRowsMax() % 2 == 0);
      for (FileCopy copy : copies) {
        if (random.nextInt(4) != 0) {
          volume.copy(copy);
          step.addWhole(copy);
        } else if (diskFills) {
          step.setFailed(copy).setFailure("a disk is full");
        }
      }
      return step;
    }
  }
}
