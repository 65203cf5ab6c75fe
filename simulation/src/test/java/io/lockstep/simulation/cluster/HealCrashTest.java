package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.rows.RowStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Cuts the power at each operation that a heal or a rebuild does on a disk (E-B1). Of the writes
 * that were not synced, a random part of the sectors, names and rows stays. The daemon must open at
 * the first try, a second open must change nothing, and the heal must then end with every byte on
 * every member, durably.
 */
@Tag("long")
class HealCrashTest {
  /** A seed decides the order of events, and what a cut leaves. 0 = a sample of one seed's cuts. */
  private static final int SEEDS = Integer.getInteger("heal.seeds", 0);

  /** Whose power is cut. */
  private enum Victim {
    HEALING_MEMBER(37),
    SOURCE_OF_A_HEAL(5),
    REBUILT_MEMBER(181),
    SOURCE_OF_A_REBUILD(4);

    /** The sample has one cut in so many operations. */
    final int sampleStride;

    Victim(int sampleStride) {
      this.sampleStride = sampleStride;
    }

    boolean rebuilds() {
      return this == REBUILT_MEMBER || this == SOURCE_OF_A_REBUILD;
    }

    boolean isSource() {
      return this == SOURCE_OF_A_HEAL || this == SOURCE_OF_A_REBUILD;
    }
  }

  @ParameterizedTest
  @EnumSource
  void powerCutAtEachStepIsHealed(Victim victim) throws Exception {
    for (long seed = 1; seed <= Math.max(1, SEEDS); seed++) {
      int stride = SEEDS == 0 ? victim.sampleStride : 1;
      for (SmallFiles small : SmallFiles.values()) {
        int cuts = cutEverywhere(victim, seed, stride, small::variants);
        System.out.println(victim + ", " + small + ", seed " + seed + ": " + cuts + " cuts");
        assertThat(cuts).isPositive();
      }
    }
  }

  /** A mutant: after a crash, a rebuild that had begun counts as finished. */
  private static final class RebuildsOnce extends HealRules {
    private boolean begun;

    @Override
    public boolean comparesAll(boolean whole) {
      boolean all = !whole && !begun;
      begun |= all;
      return all;
    }
  }

  @Test
  void rebuildThatDoesNotGoOnIsCaught() {
    Supplier<Variants> mutant = () -> Variants.production().with(new RebuildsOnce());
    assertThatThrownBy(() -> cutEverywhere(Victim.REBUILT_MEMBER, 1, 300, mutant))
        .rootCause()
        .hasMessageContaining("every object");
  }

  /** Returns the number of cuts. */
  private static int cutEverywhere(
      Victim victim, long seed, int stride, Supplier<Variants> variants) throws Exception {
    for (int cuts = 0; ; cuts++) {
      int operation = cuts * stride;
      try (HealCase heal = new HealCase(seed, victim.rebuilds() ? 1 : 0, variants.get())) {
        if (!cutAt(heal, victim, operation)) {
          return cuts;
        }
      } catch (AssertionError e) {
        throw new AssertionError(victim + ", seed " + seed + ", operation " + operation, e);
      }
    }
  }

  /** Returns false if the heal has ended before this operation. */
  private static boolean cutAt(HealCase heal, Victim victim, int operation) throws Exception {
    Cluster cluster = heal.cluster();
    StorageNode target = heal.leaveOneBehind();
    StorageNode source = heal.members().get(1);
    if (victim.rebuilds()) {
      target = heal.replace(target);
    } else {
      target.start();
    }
    StorageNode node = victim.isSource() ? source : target;
    node.disk().cutAfter(operation);
    cluster.await("the cut", 120, () -> !node.host().isUp() || heal.isInStep());
    boolean cut = !node.host().isUp();
    node.disk().heal();
    if (cut) {
      Map<String, ByteString> opened = openAndKill(node);
      assertThat(openAndKill(node)).as("after a second open").isEqualTo(opened);
      node.start();
      cluster.await("the heal to end", 120, heal::isInStep);
    }
    // The others have no mark about this member any more. What it has not synced is lost for good.
    target.kill(true);
    target.start();
    cluster.await("the healed member to return", 120, heal::isInStep);
    heal.assertEveryMemberHasEverything();
    return cut;
  }

  /** Lets the daemon scan its disk, and no more. Returns the files and rows that it leaves. */
  private static Map<String, ByteString> openAndKill(StorageNode node) throws IOException, Outcome {
    node.start();
    assertThat(node.daemon()).as("the daemon opens at the first try").isNotNull();
    node.kill(false);
    Map<String, ByteString> all = new TreeMap<>();
    addFiles(node.disk().root().resolve("replicas"), all);
    addFiles(node.disk().root().resolve("quarantine"), all);
    try (RowStore rows = node.disk().openRows()) {
      rows.scan(
          new byte[0],
          new byte[] {-1},
          (key, value) -> {
            all.put(HexFormat.of().formatHex(key), ByteString.copyFrom(value));
            return true;
          });
    }
    // The counter that numbers what waits to be deleted.
    all.remove("4e0000000000000000");
    return all;
  }

  private static void addFiles(Path path, Map<String, ByteString> all) throws IOException {
    // What waits to be deleted in the background gets a new number in each run.
    String name = path.toString().replaceFirst("[.]gone-file-\\p{XDigit}{8}", ".gone-file-");
    if (Files.isDirectory(path)) {
      all.put(name, ByteString.EMPTY);
      for (Path entry : DurableFiles.list(path)) {
        addFiles(entry, all);
      }
    } else if (Files.exists(path)) {
      all.put(name, ByteString.copyFrom(Files.readAllBytes(path)));
    }
  }
}
