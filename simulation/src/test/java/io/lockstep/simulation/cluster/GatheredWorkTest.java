package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import java.io.Serializable;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Holds what the post-ops and the reaper add to the steps of {@link CommitStepsTest}, and what must
 * not wait for a batch (I5, P15).
 */
class GatheredWorkTest {
  private static final String BATCHER = "io.lockstep.replication.writes.PostOpBatcher";
  private static final String CYCLES = "io.lockstep.replication.writes.WriteCycles";
  private static final String REST = "io.lockstep.metadata.server.names.ReaperBackoff";
  private static final int PAGE_BYTES = 4096;
  private static final int SAVES = 250;

  /** 25 saves a second, as on disks whose flush takes 10 ms. */
  private static final long SAVE_NS = 40_000_000;

  @Test
  @Tag("long")
  void backgroundWorkAddsAtMostHalfAFlushToASave() {
    saveForTenSeconds();
    Patch.of(BATCHER, "gathers && file", "false && file")
        .assertCaughtBy(GatheredWorkTest::saveForTenSeconds);
    Patch.of(REST, "? REST_NS : 0", "? 0 : 0").assertCaughtBy(GatheredWorkTest::saveForTenSeconds);
  }

  /** A machine has a master and a member. On ext4, the sync of a member costs two flushes. */
  private static void saveForTenSeconds() {
    play(it -> {
      it.save(SAVES);
      long entriesBefore = it.masterLog.appliedIndex();
      long syncsBefore = it.cluster.storages().get(0).disk().syncs();
      it.save(SAVES);

      long entries = it.masterLog.appliedIndex() - entriesBefore;
      long syncs = it.cluster.storages().get(0).disk().syncs() - syncsBefore;
      assertThat(entries + 2 * syncs).isBetween(4L * SAVES, 4L * SAVES + SAVES / 2);
    });
  }

  @Test
  @Tag("long")
  void fileInConstantUseKeepsItsMarkBesideSaves() {
    overwriteBesideSaves();
    Patch.of(CYCLES, "return !cycled", "return true")
        .assertCaughtBy(GatheredWorkTest::overwriteBesideSaves);
  }

  private static void overwriteBesideSaves() {
    play(it -> {
      Files.Created[] image = {null};
      it.run(it.first, () -> image[0] = it.create("image", PAGE_BYTES));
      long inode = image[0].attributes().getInode();
      List<Request> syncs = new ArrayList<>();
      it.forge =
          request -> {
            if (request.getSyncObjects().getInodesList().contains(inode)) {
              syncs.add(request);
            }
            return null;
          };
      for (int i = 0; i < 10; i++) {
        it.save(17);
        it.run(it.first, () -> it.files.write(image[0].handle(), 0, ByteBuffer.allocate(1), true));
      }

      assertThat(syncs).as("one post-op on three members").hasSize(3);
    });
  }

  @Test
  void smallFileWaitsForTheNextBatchOfTheReaper() {
    play(it -> {
      long inode = it.removeDuringRest(PAGE_BYTES);
      assertThat(it.exists(inode)).isTrue();
      it.pass(3);
      assertThat(it.exists(inode)).isFalse();
    });
  }

  @Test
  @Tag("long")
  void largerFileDoesNotWait() {
    assertNeeded("Convert.allocated(orphan) <= OrphanAge.SMALL_BYTES", 1 << 20, it -> {});
  }

  @Test
  @Tag("long")
  void nothingWaitsOnAFullDisk() {
    assertNeeded(
        "freeBytes >= OrphanAge.SCARCE_BYTES",
        PAGE_BYTES,
        it -> it.cluster.storages().get(0).disk().capacity(48 << 20));
  }

  @Test
  @Tag("long")
  void nothingWaitsAtAFullQuota() {
    assertNeeded(
        "!Quota.of(state, namespace, orphan.getVolume()).isNearlyUsed()",
        PAGE_BYTES,
        it -> {
          it.run(it.first, () -> it.create("filler", 950 << 10));
          ConfigureVolume.Builder limit =
              ConfigureVolume.newBuilder()
                  .setName(Cluster.VOLUME)
                  .setOptions(VolumeOptions.newBuilder().setQuotaBytes(1 << 20));
          it.cluster.ask(
              it.cluster.masters().leaderAddress(),
              Request.newBuilder().setConfigureVolume(limit).build(),
              reply -> {});
        });
  }

  private interface Preparation extends Consumer<Stage>, Serializable {}

  /** The file goes in spite of the reaper's rest, and only because of this condition. */
  private static void assertNeeded(String condition, int bytes, Preparation preparation) {
    removeAtOnce(bytes, preparation);
    Patch.of(REST, condition, "true").assertCaughtBy(() -> removeAtOnce(bytes, preparation));
  }

  private static void removeAtOnce(int bytes, Preparation preparation) {
    play(it -> {
      preparation.accept(it);
      assertThat(it.exists(it.removeDuringRest(bytes))).isFalse();
    });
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

  private static final class Stage extends BehindCase {
    ReplicatedLog masterLog;
    Files files;

    void open() {
      log = opened -> masterLog = opened;
      start(BehindRules.PRODUCTION);
      files = first.vfs().files();
    }

    Files.Created create(String file, int bytes) throws Outcome {
      Files.Created made = files.create(ROOT, directory, name(file), 0644, OpenMode.READ_WRITE);
      files.write(made.handle(), 0, ByteBuffer.allocate(bytes), false);
      files.fsync(made.handle(), true);
      return made;
    }

    long createAndClose(String file, int bytes) throws Outcome {
      Files.Created made = create(file, bytes);
      files.flush(made.handle());
      files.release(made.handle());
      return made.attributes().getInode();
    }

    void save(int count) {
      run(
          first,
          () -> {
            for (int i = 0; i < count; i++) {
              createAndClose("new", PAGE_BYTES);
              first.vfs().rename(ROOT, directory, name("new"), directory, name("current"));
              first.fibers().sleep(SAVE_NS);
            }
          });
    }

    /** Removes a file 1 s after another, and returns its inode 1.75 s after the other has gone. */
    long removeDuringRest(int bytes) {
      long[] inodes = new long[2];
      run(first, () -> inodes[0] = createAndClose("earlier", PAGE_BYTES));
      run(first, () -> inodes[1] = createAndClose("later", bytes));
      pass(15);
      remove("earlier");
      pass(1);
      remove("later");
      cluster.await("the first batch", 5, () -> !exists(inodes[0]));
      pass(1.75);
      return inodes[1];
    }

    private void remove(String file) {
      run(
          first,
          () -> {
            first.vfs().unlink(ROOT, directory, name(file));
            first.vfs().fsyncDirectory(directory);
          });
    }

    boolean exists(long inode) {
      return cluster.masters().read(state -> new Namespace().attributes(state, inode) != null);
    }
  }
}
