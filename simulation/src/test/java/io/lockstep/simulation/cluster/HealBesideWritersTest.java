package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.storage.heal.HealScheduler;
import io.lockstep.storage.heal.Healer;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.objects.ItemOperation;
import io.lockstep.wire.message.Caller;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A heal neither visits nor remembers the files that programs create meanwhile (P9, P10). */
class HealBesideWritersTest {
  /** More than one page of a listing. */
  private static final int OLD_FILES = 300;

  private static final int NEW_FILES = 40;

  private static final class Scene implements AutoCloseable {
    final Delays delays = new Delays();
    final SizeCase it =
        new SizeCase(
            1, 3, Variants.production().withPeers((role, peers) -> delays.delaying(peers)));
    final StorageNode healing = it.cluster.storages().get(2);
    final Set<Long> visited = new HashSet<>();
    final List<Long> created = new ArrayList<>();

    /** The member misses all that these steps write. Its heal stops at the first answer. */
    Delays.Delay healAfter(SizeCase.Steps missed) {
      healing.kill(false);
      it.first.run(missed);
      it.pass(15);
      delays.delay((to, request) -> {
        if (request.hasStatObject()) {
          visited.add(request.getStatObject().getInode());
        }
        return false;
      });
      Delays.Delay heal = delays.delayAnswers((to, request) -> request.hasStatObject());
      healing.start();
      it.cluster.await("the heal", 10, () -> !heal.late().isEmpty());
      return heal;
    }

    void create(SizeCase.Program program, int count) throws Outcome {
      Files files = program.files();
      for (int i = 0; i < count; i++) {
        ByteString name = ByteString.copyFromUtf8("f" + created.size());
        long handle =
            files
                .create(
                    Caller.getDefaultInstance(),
                    program.mount.vfs().options().root(),
                    name,
                    0644,
                    OpenMode.READ_WRITE)
                .handle();
        created.add(files.inode(handle));
        files.write(handle, 0, ByteString.copyFromUtf8("new").asReadOnlyByteBuffer(), false);
        files.flush(handle);
        files.release(handle);
      }
    }

    void end(Delays.Delay heal) {
      delays.end(heal, it);
      it.cluster.await("its end", 30, () -> it.cluster.masters().config().readers().size() == 3);
    }

    String stored(long inode) {
      ObjectKey key = new ObjectKey(it.object().set(), inode);
      return new String(healing.disk().peek(healing.disk().file(key), 100), UTF_8);
    }

    @Override
    public void close() {
      it.close();
    }
  }

  @Test
  @Tag("long")
  void filesThatAreCreatedMeanwhileAreNotVisited() {
    try (Scene scene = new Scene()) {
      Delays.Delay heal = scene.healAfter(program -> scene.create(program, OLD_FILES));
      scene.it.first.run(program -> scene.create(program, NEW_FILES));
      scene.it.pass(0.2);
      scene.end(heal);

      assertThat(scene.visited)
          .as("the visited files")
          .containsExactlyInAnyOrderElementsOf(scene.created.subList(0, OLD_FILES));
      assertThat(scene.created).allMatch(inode -> scene.stored(inode).equals("new"));
    }
  }

  @Test
  @Tag("long")
  void sweepWithoutAnEndIsCaught() {
    assertThat(
            Patch.of(Healer.class, "highest.size() > sources.size()", "false")
                .assertCaughtBy(
                    () -> new HealBesideWritersTest().filesThatAreCreatedMeanwhileAreNotVisited()))
        .contains("the visited files");
  }

  /** The simulator cannot sync a whole disk, so this counts only the flushes of the marks. */
  @Test
  @Tag("long")
  void smallFilesShareTheirFlushes() {
    try (Scene scene = new Scene()) {
      scene.end(scene.healAfter(program -> scene.create(program, OLD_FILES)));

      assertThat(scene.healing.daemon().counters().get("mark_commits"))
          .as("the flushes of marks")
          .isBetween(1L, OLD_FILES / 10L);
    }
  }

  @Test
  @Tag("long")
  void healingSmallFilesOneByOneIsCaught() {
    assertThat(
            Patch.of(HealScheduler.class, "WAVES_MAX / Math.max(1, shares.size())", "0")
                .assertCaughtBy(() -> new HealBesideWritersTest().smallFilesShareTheirFlushes()))
        .contains("the flushes of marks");
  }

  @Test
  void writesAreForgottenAfterTheirPostOp() {
    try (Scene scene = new Scene()) {
      Delays.Delay heal = scene.healAfter(file -> file.append("missed").fsync());
      scene.it.first.run(program -> scene.create(program, NEW_FILES));
      scene.it.pass(0.3);
      assertThat(takenRanges(scene)).isEqualTo(NEW_FILES);
      scene.it.pass(2.5);
      assertThat(takenRanges(scene)).isZero();
      scene.end(heal);
    }
  }

  private static long takenRanges(Scene scene) {
    return scene.healing.daemon().counters().get("taken_ranges");
  }

  @Test
  void answerFromBeforeAPostOpUndoesNoWrite() {
    try (Scene scene = new Scene()) {
      Delays.Delay heal = scene.healAfter(file -> file.append("missed").fsync());
      scene.it.first.run(file -> file.append(", and received").fsync());
      scene.it.pass(2.5);
      scene.end(heal);

      assertThat(scene.stored(scene.it.first.inode()))
          .as("the healed copy")
          .isEqualTo("missed, and received");
    }
  }

  @Test
  @Tag("long")
  void forgettingTheWritesOfAClaimedObjectIsCaught() {
    assertThat(
            Patch.of(ItemOperation.class, "!replica.healClaims.holds(object.key().inode())", "true")
                .assertCaughtBy(
                    () -> new HealBesideWritersTest().answerFromBeforeAPostOpUndoesNoWrite()))
        .contains("the healed copy");
  }
}
