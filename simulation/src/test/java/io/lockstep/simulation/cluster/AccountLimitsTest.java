package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetQuota;
import io.lockstep.wire.message.StatFilesystemReply;
import java.io.Serializable;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What mounts grant and refuse under limits for users, groups and directories (P50). */
class AccountLimitsTest {
  private static final int BLOCK = 64 << 10;
  private static final int BLOCKS = 16;
  private static final long LIMIT = (long) BLOCKS * BLOCK;
  private static final Caller OTHER = Caller.newBuilder().setUid(9).setGid(8).build();

  private interface Scene extends Consumer<Stage>, Serializable {}

  private static void play(Scene scene) {
    Stage it = new Stage();
    try {
      it.open();
      scene.accept(it);
    } finally {
      it.close();
    }
  }

  private static void needs(String type, String piece, String replacement, Scene scene) {
    play(scene);
    Patch.of("io.lockstep." + type, piece, replacement).assertCaughtBy(() -> play(scene));
  }

  private static SetQuota.Builder bytes(long count) {
    return SetQuota.newBuilder().setMaxBytes(count);
  }

  @Test
  void eachUserStopsAtTheirOwnLimitAndDfShowsIt() {
    play(it -> {
      it.set(bytes(LIMIT).setEachUser(true));
      it.set(bytes(2 * LIMIT).setUser(OTHER.getUid()));
      assertThat(it.fill(it.first, BehindCase.USER, "a")).isEqualTo(BLOCKS);
      assertThat(it.fill(it.first, OTHER, "b")).isEqualTo(2 * BLOCKS);
      assertThat(it.fill(it.first, BehindCase.ROOT, "c")).isEqualTo(Stage.BLOCKS_MAX);
      it.pass(3);
      assertThat(it.fill(it.second, OTHER, "d")).isZero();
      it.run(it.second, () -> it.second.vfs().unlink(OTHER, it.directory, BehindCase.name("b")));
      assertThat(it.df(OTHER).getAvailableBytes()).isEqualTo(2 * LIMIT);
      assertThat(it.df(BehindCase.USER).getAvailableBytes()).isZero();
      assertThat(it.df(BehindCase.USER).getTotalBytes()).isEqualTo(LIMIT);
      assertThat(it.df(BehindCase.ROOT).getTotalBytes()).isGreaterThan(2 * LIMIT);
      assertThat(it.fill(it.second, OTHER, "e")).isEqualTo(2 * BLOCKS);
    });
  }

  @Test
  @Tag("long")
  void segmentsCountForTheOwnerOfTheirFile() {
    needs(
        "replication.segments.HeldCall",
        "piece.file().accounts().shareWith(file.head().file().accounts());",
        "",
        it -> {
          Request.Builder small = Request.newBuilder();
          small
              .getConfigureVolumeBuilder()
              .setName(Cluster.VOLUME)
              .getOptionsBuilder()
              .setSegmentBytes(4 * BLOCK);
          it.order(small);
          it.set(bytes(LIMIT).setUser(BehindCase.USER.getUid()));
          assertThat(it.fill(it.first, BehindCase.USER, "large")).isEqualTo(BLOCKS);
        });
  }

  @Test
  @Tag("long")
  void refusedWriteGivesBackWhatItTookFromOtherBudgets() {
    needs(
        "replication.client.QuotaClaim",
        "claim.end();",
        "",
        it -> {
          it.set(bytes(2 * LIMIT).setUser(BehindCase.USER.getUid()));
          it.set(bytes(LIMIT).setGroup(BehindCase.USER.getGid()));
          assertThat(it.fill(it.first, BehindCase.USER, "a")).isEqualTo(BLOCKS);
          it.set(bytes(0).setGroup(BehindCase.USER.getGid()));
          assertThat(it.fill(it.first, BehindCase.USER, "b")).isEqualTo(BLOCKS);
        });
  }

  @Test
  @Tag("long")
  void writesCountForTheNewOwnerAfterAChownOnAnotherMount() {
    needs(
        "replication.writes.Refresher",
        "sent.file.accounts().onAnswer(sent.accounts, answered);",
        "",
        it -> {
          it.set(bytes(LIMIT).setUser(BehindCase.USER.getUid()));
          Files.Created file = it.create(it.first, BehindCase.ROOT, "a");
          it.append(it.first, file, 1);
          it.chown(it.second, file, BehindCase.USER);
          it.append(it.first, file, 1);
          it.pass(3);
          assertThat(it.append(it.first, file, Stage.BLOCKS_MAX)).isEqualTo(BLOCKS - 2);
          it.chown(it.second, file, OTHER);
          assertThat(it.append(it.first, file, 5)).isEqualTo(5);
        });
  }

  @Test
  @Tag("long")
  void writesCountForTheNewOwnerAtOnceAfterAChownOnTheirMount() {
    needs(
        "fs.vfs.AttributeCalls",
        "holder.onAttributesSet(after);",
        "",
        it -> {
          it.set(bytes(LIMIT).setUser(BehindCase.USER.getUid()));
          Files.Created file = it.create(it.first, BehindCase.ROOT, "a");
          it.append(it.first, file, 1);
          it.chown(it.first, file, BehindCase.USER);
          assertThat(it.append(it.first, file, Stage.BLOCKS_MAX)).isEqualTo(BLOCKS - 1);
        });
  }

  @Test
  @Tag("long")
  void mountDropsTheCachedDirectoryThatHasGotALimit() {
    needs(
        "fs.vfs.Names",
        "if (version != tagsVersion)",
        "if (false)",
        it -> {
          it.run(it.first, () -> it.makeLinksWhileSetting(bytes(LIMIT).setDirectory("d")));
          assertThat(it.untar("a", 3 * BLOCKS, BLOCK)).isEqualTo(BLOCKS);
          assertThat(it.df(BehindCase.ROOT).getTotalBytes()).isEqualTo(LIMIT);
        });
  }

  @Test
  @Tag("long")
  void nothingIsWrittenBehindNearALimitOfFiles() {
    needs(
        "replication.client.QuotaBudgets",
        "room.getFiles() < needed",
        "false",
        it -> {
          it.set(SetQuota.newBuilder().setUser(BehindCase.USER.getUid()).setMaxFiles(30));
          assertThat(it.untar("a", 50, 1)).isEqualTo(30);
        });
  }

  @Test
  @Tag("long")
  void tarFarFromItsLimitsNeedsNoMoreEntriesOrMessages() {
    List<Map<String, Long>> costs = new ArrayList<>();
    for (boolean limited : List.of(false, true)) {
      play(it -> {
        if (limited) {
          it.set(bytes(1L << 30).setMaxFiles(1_000_000).setEachUser(true));
          it.set(bytes(1L << 30).setGroup(BehindCase.USER.getGid()));
          it.set(bytes(1L << 30).setMaxFiles(1_000_000).setDirectory("d"));
          it.set(bytes(4096).setMaxFiles(1).setUser(OTHER.getUid()));
        }
        // The first limit of a directory costs each mount its cached names, once.
        it.untar("warm", 20, 1);
        it.pass(60 - it.cluster.time().nowNs() / 1e9 % 30);
        costs.add(it.costOfUntar());
      });
    }
    System.out.println("without and with limits: " + costs);
    assertThat(costs.get(0)).containsKey("APPLY_CHANGES");
    assertThat(costs.get(1).keySet()).as("kinds of requests").isSubsetOf(costs.get(0).keySet());
    for (String waitedFor : List.of("CREATE_INODE", "DELEGATE")) {
      assertThat(costs.get(1).get(waitedFor)).isEqualTo(costs.get(0).get(waitedFor));
    }
    // Timers cut the batches, so two runs of 1,000 files can differ by a few.
    assertThat(costs.get(1).get("log entries"))
        .isLessThanOrEqualTo(costs.get(0).get("log entries") + 4);
  }

  private static final class Stage extends BehindCase {
    static final int BLOCKS_MAX = 5 * BLOCKS;

    void open() {
      start(BehindRules.PRODUCTION);
    }

    void set(SetQuota.Builder limit) {
      order(Request.newBuilder().setSetQuota(limit.setVolume(Cluster.VOLUME)));
    }

    void order(Request.Builder request) {
      List<Reply> replies = new ArrayList<>();
      cluster.ask(cluster.masters().leaderAddress(), request.build(), reply -> replies.add(reply));
      pass(2);
      assertThat(replies).singleElement().matches(Replies::isOk);
    }

    /** The mount writes behind all the while, so no answer brings it the directory anew. */
    void makeLinksWhileSetting(SetQuota.Builder limit) throws Outcome {
      Request set = Request.newBuilder().setSetQuota(limit.setVolume(Cluster.VOLUME)).build();
      for (int i = 0; i < 200; i++) {
        first.vfs().symlink(ROOT, directory, name("more" + i), name("target"));
        first.fibers().sleep(SECOND_NS / 100);
        if (i == 50) {
          cluster.ask(cluster.masters().leaderAddress(), set, reply -> {});
        }
      }
    }

    Files.Created create(MountNode mount, Caller caller, String file) {
      Files.Created[] made = {null};
      run(
          mount,
          () ->
              made[0] =
                  mount
                      .vfs()
                      .files()
                      .create(caller, directory, name(file), 0666, OpenMode.READ_WRITE));
      return made[0];
    }

    /** Returns how many blocks were accepted. */
    int append(MountNode mount, Files.Created file, int blocksMax) {
      int[] done = {0};
      run(
          mount,
          () -> {
            try {
              for (; done[0] < blocksMax; done[0]++) {
                mount
                    .vfs()
                    .files()
                    .write(file.handle(), Files.APPEND, ByteBuffer.allocate(BLOCK), false);
              }
            } catch (Outcome e) {
              assertThat(e.code()).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
            }
          });
      return done[0];
    }

    int fill(MountNode mount, Caller caller, String called) {
      Files.Created file = create(mount, caller, called);
      int blocks = append(mount, file, BLOCKS_MAX);
      run(
          mount,
          () -> {
            mount.vfs().files().flush(file.handle());
            mount.vfs().files().release(file.handle());
          });
      return blocks;
    }

    void chown(MountNode mount, Files.Created file, Caller to) {
      AttributeChange change = new AttributeChange().uid(to.getUid());
      run(mount, () -> mount.vfs().setAttributes(ROOT, file.attributes().getInode(), change));
    }

    StatFilesystemReply df(Caller caller) {
      StatFilesystemReply[] shown = {null};
      run(second, () -> shown[0] = second.vfs().statFilesystem(caller, directory));
      return shown[0];
    }

    /** Makes small files in a new directory, as tar does. Returns how many got their bytes. */
    int untar(String called, int count, int bytes) {
      int[] done = {0};
      Vfs vfs = first.vfs();
      run(
          first,
          () -> {
            long parent = vfs.makeDirectory(ROOT, directory, name(called), 0777).getInode();
            try {
              for (; done[0] < count; done[0]++) {
                Files.Created file =
                    vfs.files()
                        .create(USER, parent, name("f" + done[0]), 0644, OpenMode.READ_WRITE);
                vfs.files().write(file.handle(), 0, ByteBuffer.allocate(bytes), false);
                vfs.files().flush(file.handle());
                vfs.files().release(file.handle());
              }
            } catch (Outcome e) {
              assertThat(e.code()).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
            }
          });
      return done[0];
    }

    Map<String, Long> costOfUntar() {
      sent.clear();
      long before = cluster.masters().appliedIndex();
      assertThat(untar("tree", 1000, 100)).isEqualTo(1000);
      pass(5);
      Map<String, Long> costs = new TreeMap<>();
      sent.forEach((kind, count) -> costs.put(kind.name(), (long) count));
      costs.put("log entries", cluster.masters().appliedIndex() - before);
      return costs;
    }
  }
}
