package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Injury;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.metadata.store.StoreChecks;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Injures each file below a master's {@code state/}. The master then reports damage, or has all
 * rows once it has replayed its log. The same holds for a checkpoint that it hands out (P38).
 */
class EveryStateByteTest {
  /** So many fill a block of the first table file that no start reads. */
  private static final int OLD_ENTRIES = 130;

  private static final int ENTRIES = OLD_ENTRIES + 9;

  /** When the master has stopped. */
  enum Moment {
    /** Its last table file came from a checkpoint. */
    AFTER_CHECKPOINT,
    /** Its last table file came from a start, so no write-ahead log precedes the current one. */
    AFTER_RESTART
  }

  @TempDir Path top;
  private Path sound;
  private long hash;

  private void makeMaster(Moment moment) throws IOException {
    sound = Files.createTempDirectory(top, "sound");
    try (TestMaster master = TestMaster.alone(sound)) {
      master.apply(OLD_ENTRIES);
      master.takeCheckpoint();
      master.apply(3);
      if (moment == Moment.AFTER_CHECKPOINT) {
        master.takeCheckpoint();
        finish(master);
        return;
      }
    }
    try (TestMaster master = TestMaster.alone(sound)) {
      finish(master);
    }
  }

  private void finish(TestMaster master) {
    master.applyUpTo(ENTRIES);
    master.scrubFor(StateScrub.PAUSE_NS);
    hash = master.hash();
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void someInjuriesOfEachFile(Moment moment) throws IOException {
    injure(moment, 1);
  }

  @Tag("soak")
  @Timeout(value = 15, unit = TimeUnit.MINUTES)
  @ParameterizedTest
  @EnumSource
  void allInjuriesOfEachFile(Moment moment) throws IOException {
    injure(moment, Integer.getInteger("injuries", Integer.MAX_VALUE));
  }

  @ParameterizedTest
  @EnumSource
  void cutManifestLeavesNoHole(Moment moment) throws IOException {
    makeMaster(moment);
    Path manifest = TestMaster.file(sound.resolve("live"), "MANIFEST");
    for (int size = (int) Files.size(manifest) - 1; size > 0; size -= 40) {
      isRefused(new Injury(sound.relativize(manifest), Injury.Kind.CUT, size));
    }
  }

  @Test
  void blockThatNobodyReadsIsNotHandedOut() throws IOException {
    makeMaster(Moment.AFTER_RESTART);
    Path table = TestMaster.file(TestMaster.file(sound, "checkpoint"), ".sst");

    assertThat(isRefused(new Injury(sound.relativize(table), Injury.Kind.FLIPPED, 12))).isTrue();
  }

  /** Each file that is there is injured, so a new kind of file needs no new test. */
  private void injure(Moment moment, int count) throws IOException {
    makeMaster(moment);
    int tried = 0;
    int refused = 0;
    for (Path file : Injury.files(sound)) {

      // RocksDB never parses these long texts.
      boolean text = String.valueOf(file.getFileName()).matches("(LOG|OPTIONS).*");
      for (Injury injury :
          Injury.sample(Injury.all(sound, file), text ? Math.min(count, 4) : count)) {
        tried++;
        refused += isRefused(injury) ? 1 : 0;
      }
    }
    System.out.println(moment + ": " + refused + " of " + tried + " injuries were refused");
    assertThat(refused).isPositive();
  }

  private boolean isRefused(Injury injury) throws IOException {
    Path copy = injury.applyToCopy(sound, sound.resolveSibling(sound.getFileName() + "-injured"));
    try {
      Path store = copy.resolve(injury.file().getName(0));
      for (Checkpoint checkpoint : new Checkpoints(copy).list()) {
        if (checkpoint.path().equals(store)) {
          return isNotHandedOut(injury, checkpoint);
        }
      }
      boolean passed = !meetsDamage(() -> StoreChecks.checkAll(copy.resolve("live")));
      boolean refused = meetsDamage(() -> assertAllRows(injury, copy));
      assertThat(passed && refused).as("the full check has missed %s", injury).isFalse();
      return refused;
    } finally {
      DurableFiles.deleteTree(copy);
    }
  }

  private boolean isNotHandedOut(Injury injury, Checkpoint checkpoint) throws IOException {
    if (meetsDamage(() -> new CheckpointManifest(checkpoint).step())) {
      return true;
    }
    Path other = Files.createDirectory(checkpoint.path().resolveSibling("other"));
    Files.move(checkpoint.path(), other.resolve(checkpoint.path().getFileName()));
    assertThat(meetsDamage(() -> assertAllRows(injury, other)))
        .as("%s was copied", injury)
        .isFalse();
    return false;
  }

  private void assertAllRows(Injury injury, Path state) throws IOException {
    try (TestMaster master = TestMaster.alone(state)) {
      master.applyUpTo(ENTRIES);
      assertThat(master.hash()).as("the rows after %s", injury).isEqualTo(hash);
      // Unlike a scan, these reads ask the filters.
      try (KvStore.Snapshot rows = master.snapshot()) {
        rows.scan(
            new byte[] {0},
            null,
            (key, value) -> {
              assertThat(rows.get(key)).as("%s", injury).isEqualTo(value);
              return true;
            });
      }
    }
  }

  private interface Use {
    void run() throws IOException;
  }

  private static boolean meetsDamage(Use use) throws IOException {
    try {
      use.run();
      return false;
    } catch (IOException | RocksKvStore.StoreFailure e) {
      if (MasterDamage.in(e).isEmpty()) {
        throw e;
      }
      return true;
    }
  }

  @Test
  void zerosInTheMiddleOfTheWriteAheadLogAreRefused() throws IOException {
    try (TestMaster master = TestMaster.alone(top)) {
      master.apply(1000);
    }
    new Injury(TestMaster.file(top.resolve("live"), ".log"), Injury.Kind.ZEROED, 0).apply(top);

    assertThatThrownBy(() -> TestMaster.alone(top)).isInstanceOf(MasterDamage.class);
  }

  @Test
  void endThatACrashHasTornIsNoDamage() throws IOException {
    makeMaster(Moment.AFTER_CHECKPOINT);
    Path log = TestMaster.file(sound.resolve("live"), ".log");
    byte[] whole = Files.readAllBytes(log);
    for (int lost = 1; lost < 100; lost += 3) {
      byte[] cut = Arrays.copyOf(whole, whole.length - lost);
      Files.write(log, lost % 2 == 0 ? cut : Arrays.copyOf(cut, 40_000));
      StoreChecks.checkStructure(log.getParent());
    }
  }

  @Test
  @Tag("long")
  void trustingTheManifestIsCaught() {
    String directory = top.toString();
    Patch.of(StoreChecks.class, "first > next.get()", "first == 0")
        .assertCaughtBy(() -> in(directory).cutManifestLeavesNoHole(Moment.AFTER_CHECKPOINT));
  }

  @Test
  @Tag("long")
  void handingOutUncheckedTablesIsCaught() {
    String directory = top.toString();
    Patch.of(CheckpointManifest.class, "StoreChecks.checkTable(file);", "")
        .assertCaughtBy(() -> in(directory).blockThatNobodyReadsIsNotHandedOut());
  }

  private static EveryStateByteTest in(String directory) {
    EveryStateByteTest test = new EveryStateByteTest();
    test.top = Path.of(directory);
    return test;
  }
}
