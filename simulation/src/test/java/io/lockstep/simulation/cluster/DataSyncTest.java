package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Timestamp;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Holds what the members and the master are asked for under O_DSYNC and O_SYNC (I3, I15). A sync of
 * data alone costs a real disk one flush, and one with times two.
 */
class DataSyncTest {
  private static final String DIRECT_WRITE = "io.lockstep.replication.writes.DirectWrite";
  private static final int FILE_BYTES = 32 << 10;
  private static final int PAGE_BYTES = 4096;

  @Test
  @Tag("long")
  void dataSyncLeavesTheTimesToFsync() {
    overwriteAndSync();
    Patch.of(DIRECT_WRITE, "setDurability(durability)", "setDurability(Durability.DATA_AND_TIMES)")
        .assertCaughtBy(DataSyncTest::overwriteAndSync);
    Patch.of(DIRECT_WRITE, "doneBefore, times)", "doneBefore, true)")
        .assertCaughtBy(DataSyncTest::overwriteAndSync);
  }

  private static void overwriteAndSync() {
    play(it -> {
      assertThat(it.asked(() -> it.write(0, Durability.DATA))).isEqualTo(thrice("write DATA"));
      assertThat(it.asked(() -> it.files.fsync(it.handle, false))).isEmpty();
      assertThat(it.asked(() -> it.files.fsync(it.handle, true)))
          .isEqualTo(thrice("sync with times"));
    });
  }

  @Test
  void fullSyncLeavesNothingToFsync() {
    play(it -> {
      assertThat(it.asked(() -> it.write(0, Durability.DATA_AND_TIMES)))
          .isEqualTo(thrice("write DATA_AND_TIMES"));
      assertThat(it.asked(() -> it.files.fsync(it.handle, true))).isEmpty();
    });
  }

  @Test
  void onlyFsyncTellsTheMasterOfTheWriteAfterAChosenTime() {
    play(it -> {
      AttributeChange old =
          new AttributeChange().mtime(Timestamp.newBuilder().setSeconds(1).build());
      it.asked(() -> it.first.vfs().setAttributes(BehindCase.ROOT, it.inode, old));

      assertThat(it.asked(() -> it.write(0, Durability.DATA))).isEqualTo(thrice("write DATA"));
      assertThat(it.asked(() -> it.files.fsync(it.handle, true))).contains("report");
    });
  }

  @Test
  @Tag("long")
  void growthUnderDataSyncSurvivesAPowerCut() {
    appendAndCutThePower();
    Patch.of(
            DIRECT_WRITE,
            "setDurability(durability)",
            "setDurability(durability == Durability.DATA ? Durability.RECEIVED : durability)")
        .assertCaughtBy(DataSyncTest::appendAndCutThePower);
  }

  private static void appendAndCutThePower() {
    play(it -> {
      assertThat(it.asked(() -> it.write(Files.APPEND, Durability.DATA))).doesNotContain("report");
      it.first.host().crash();
      it.cluster.storages().forEach(StorageNode::killLosingUnsynced);
      it.cluster.storages().forEach(StorageNode::start);
      it.pass(30);

      List<String> found = new ArrayList<>();
      it.run(
          it.second,
          () -> {
            Files files = it.second.vfs().files();
            ByteBuffer end = ByteBuffer.allocate(2 * PAGE_BYTES);
            files.read(files.open(BehindCase.ROOT, it.inode, OpenMode.READ), FILE_BYTES, end);
            found.add(ByteString.copyFrom(end.flip()).toStringUtf8());
          });
      assertThat(found).containsExactly("x".repeat(PAGE_BYTES));
    });
  }

  @Test
  void theFifthDirectWriteTakesItsSyncAlong() {
    for (boolean times : new boolean[] {false, true}) {
      play(it -> {
        it.learn(times);
        String write = times ? "write DATA_AND_TIMES" : "write DATA";
        assertThat(it.asked(() -> it.write(0, Durability.RECEIVED))).isEqualTo(thrice(write));
        assertThat(it.asked(() -> it.files.fsync(it.handle, times))).isEmpty();
      });
    }
  }

  @Test
  void aWrongGuessCostsOneFlushAndNoSyncIsMissed() {
    play(it -> {
      it.learn(/* times= */ false);
      assertThat(it.asked(() -> it.write(0, Durability.RECEIVED))).isEqualTo(thrice("write DATA"));
      assertThat(it.asked(() -> it.write(0, Durability.RECEIVED)))
          .isEqualTo(thrice("write RECEIVED"));
      assertThat(it.asked(() -> it.files.fsync(it.handle, false))).isEqualTo(thrice("sync"));
      assertThat(it.asked(() -> it.write(0, Durability.RECEIVED)))
          .isEqualTo(thrice("write RECEIVED"));
    });
  }

  @Test
  void aGuessedDataSyncLeavesTheTimesToFsync() {
    play(it -> {
      it.learn(/* times= */ false);
      it.asked(() -> it.write(0, Durability.RECEIVED));
      assertThat(it.asked(() -> it.files.fsync(it.handle, true)))
          .isEqualTo(thrice("sync with times"));
    });
  }

  private static List<String> thrice(String request) {
    return List.of(request, request, request);
  }

  private static void play(Consumer<Stage> scene) {
    Stage it = new Stage();
    try {
      it.open();
      scene.accept(it);
    } finally {
      it.close();
    }
  }

  /** The first mount has a synced file open, which is too large to be inline. */
  private static final class Stage extends BehindCase {
    private final List<String> requests = new ArrayList<>();
    Files files;
    long handle;
    long inode;

    void open() {
      start(BehindRules.PRODUCTION);
      files = first.vfs().files();
      forge =
          request -> {
            note(request);
            return null;
          };
      run(
          first,
          () -> {
            Files.Created made =
                files.create(ROOT, directory, name("f"), 0644, OpenMode.READ_WRITE);
            handle = made.handle();
            inode = made.attributes().getInode();
            files.write(handle, 0, ByteBuffer.allocate(FILE_BYTES), true);
          });
    }

    private void note(Request request) {
      if (request.hasWriteObject()) {
        requests.add("write " + request.getWriteObject().getDurability());
      } else if (request.hasSyncObjects()) {
        requests.add(request.getSyncObjects().getTimes() ? "sync with times" : "sync");
      } else if (request.hasRefreshInodes()) {
        requests.add("report");
      }
    }

    /** Opens the file with O_DIRECT, and syncs each of four writes. */
    void learn(boolean times) {
      OpenMode direct = new OpenMode(true, true, false, false, /* direct= */ true);
      run(first, () -> handle = files.open(ROOT, inode, direct));
      for (int i = 0; i < 4; i++) {
        assertThat(asked(() -> write(0, Durability.RECEIVED))).isEqualTo(thrice("write RECEIVED"));
        assertThat(asked(() -> files.fsync(handle, times))).hasSize(3);
      }
    }

    List<String> asked(Applications.Task call) {
      requests.clear();
      run(first, call);
      return List.copyOf(requests);
    }

    void write(long offset, Durability durability) throws Outcome {
      ByteBuffer page = name("x".repeat(PAGE_BYTES)).asReadOnlyByteBuffer();
      first.kernel(() -> {}).write(handle, offset, page, durability);
    }
  }
}
