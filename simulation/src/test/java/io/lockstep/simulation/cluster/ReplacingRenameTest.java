package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.replication.client.ImplicitSyncs;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A file that replaces another by rename is synced first, and no other file is (P59). */
class ReplacingRenameTest extends BehindCase {
  private static final String RENAMES = "io.lockstep.fs.vfs.Renames";
  private static final List<String> FILES = IntStream.range(0, 12).mapToObj(i -> "f" + i).toList();

  /** The ways in which a draft takes the name of a file, each with the mutant that it shows. */
  enum Way {
    PLAIN("case UNSYNCED -> true;", "case UNSYNCED -> false;"),
    EXCHANGE("maybeSync(asked.getNewParent(), asked.getNewName());", ""),
    ON_ANOTHER_MOUNT("file.getSize() > 0 &&", "false &&"),
    WHILE_THE_NAME_APPEARS("setNoReplace(seemsFree)", "setNoReplace(false)");

    final Patch mutant;

    Way(String original, String replacement) {
      this.mutant = Patch.of(RENAMES, original, replacement);
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void newContentsSurviveAPowerCut(Way way) {
    replaceAndCutPower(way);
    String name = way.name();
    way.mutant.assertCaughtBy(() -> inNewTest(test -> test.replaceAndCutPower(Way.valueOf(name))));
  }

  private void replaceAndCutPower(Way way) {
    start(Variants.production().withNamesSync());
    // The disks may keep unsynced bytes by chance.
    for (String file : FILES.subList(0, 4)) {
      replace(way, file);
      cutPower();
      run(second, () -> assertThat(read(second, file)).isEqualTo("new " + file));
    }
  }

  private void replace(Way way, String file) {
    String draft = "draft of " + file;
    run(first, () -> save(first, draft, "new " + file, false));
    if (way == Way.WHILE_THE_NAME_APPEARS) {
      int ended = applications.codes().size();
      holding.add(BodyCase.RENAME_ENTRY);
      applications.on(first, () -> rename(first, draft, file, RenameMode.PLAIN));
      cluster.await("the rename to be sent", 10, () -> !held.isEmpty());
      run(second, () -> save(second, file, "old", true));
      letGo();
      applications.await(ended + 2);
      return;
    }
    run(first, () -> save(first, file, "old", true));
    switch (way) {
      case EXCHANGE ->
          run(first, () -> rename(first, file, draft, new RenameMode(false, true, false)));
      case ON_ANOTHER_MOUNT -> {
        // The writer begins a sync when it gives the file up, but nobody waits for that one.
        cluster.storages().forEach(node -> node.disk().syncNs(SECOND_NS / 4));
        run(second, () -> rename(second, draft, file, RenameMode.PLAIN));
      }
      default -> run(first, () -> rename(first, draft, file, RenameMode.PLAIN));
    }
  }

  @Test
  void fileThatHasLostItsBytesReplacesNothing() {
    start(Variants.production().withNamesSync());
    run(first, () -> save(first, "file", "old", true));
    run(first, () -> save(first, "draft", "new", false));
    cutPower();

    assertThat(outcome(first, () -> rename(first, "draft", "file", RenameMode.PLAIN)))
        .isEqualTo(ErrorCode.IO_ERROR);
    run(second, () -> assertThat(read(second, "file")).isEqualTo("old"));
  }

  @Test
  @Tag("long")
  void renameThatIgnoresALossIsCaught() {
    Patch.of(ImplicitSyncs.class, "if (loss != null) {", "if (false) {")
        .assertCaughtBy(
            () -> inNewTest(ReplacingRenameTest::fileThatHasLostItsBytesReplacesNothing));
  }

  @Test
  void onlyAnUnsyncedReplacementCostsARoundTrip() {
    start(Variants.production().withNamesSync());
    String unchanged = "{CREATE_INODE=1, RENAME_ENTRY=1, WRITE_OBJECT=3}";

    assertThat(callsOfASave(false)).as("to a free name").isEqualTo(unchanged);
    assertThat(callsOfASave(true)).as("synced").isEqualTo(unchanged);
    assertThat(callsOfASave(false))
        .isEqualTo("{CREATE_INODE=1, RENAME_ENTRY=1, SYNC_OBJECTS=3, WRITE_OBJECT=3}");
  }

  private String callsOfASave(boolean synced) {
    run(
        first,
        () -> {
          lookUp(first, "draft");
          lookUp(first, "file");
          sent.clear();
          save(first, "draft", "text", synced);
          rename(first, "draft", "file", RenameMode.PLAIN);
        });
    sent.keySet().removeAll(List.of(BodyCase.RENEW_SESSION, BodyCase.CLOSE_INODES));
    Map<String, Integer> calls = new TreeMap<>();
    sent.forEach((kind, count) -> calls.put(kind.name(), count));
    return calls.toString();
  }

  @Test
  void smallFileThatIsWrittenBehindIsSyncedWithItsMark() {
    start(BehindRules.PRODUCTION);
    run(first, () -> save(first, "file", "old", false));
    pass(0.5);
    long before = flushesOfMembers();
    run(
        first,
        () -> {
          save(first, "draft", "new", false);
          rename(first, "draft", "file", RenameMode.PLAIN);
        });

    assertThat(sent).doesNotContainKeys(BodyCase.CREATE_INODE, BodyCase.SYNC_OBJECTS);
    assertThat(flushesOfMembers() - before).isEqualTo(3);
    cutPower();
    run(second, () -> assertThat(read(second, "file")).isEqualTo("new"));
  }

  @Test
  void programsThatReplaceFilesAtOnceShareTheirSyncs() {
    start(Variants.production().withNamesSync());
    for (String file : FILES) {
      run(first, () -> save(first, file, "old", true));
      run(first, () -> save(first, "draft of " + file, "new", false));
    }
    sent.clear();
    int ended = applications.codes().size();
    for (String file : FILES) {
      applications.on(first, () -> rename(first, "draft of " + file, file, RenameMode.PLAIN));
    }
    applications.await(ended + FILES.size());

    assertThat(applications.codes()).containsOnly(ErrorCode.OK);
    assertThat(sent.get(BodyCase.SYNC_OBJECTS)).as("two for each member").isEqualTo(6);
  }

  private static void inNewTest(Consumer<ReplacingRenameTest> scene) {
    ReplacingRenameTest test = new ReplacingRenameTest();
    try {
      scene.accept(test);
    } finally {
      test.close();
    }
  }

  private long flushesOfMembers() {
    return cluster.storages().stream().mapToLong(node -> node.disk().syncs()).sum();
  }

  private void cutPower() {
    cluster.storages().forEach(node -> node.kill(true));
    cluster.storages().forEach(node -> node.disk().heal());
    cluster.storages().forEach(StorageNode::start);
    pass(5);
  }

  private void save(MountNode mount, String file, String text, boolean synced) throws Outcome {
    Files files = mount.vfs().files();
    lookUp(mount, file);
    long handle = files.create(ROOT, directory, name(file), 0644, OpenMode.READ_WRITE).handle();
    files.write(handle, 0, name(text).asReadOnlyByteBuffer(), false);
    if (synced) {
      files.fsync(handle, true);
    }
    files.flush(handle);
    files.release(handle);
  }

  private void rename(MountNode mount, String from, String to, RenameMode mode) throws Outcome {
    lookUp(mount, from);
    lookUp(mount, to);
    mount.vfs().rename(ROOT, directory, name(from), directory, name(to), mode);
  }

  /** The kernel looks a name up before it changes it. */
  private void lookUp(MountNode mount, String file) {
    try {
      mount.vfs().lookup(directory, name(file));
    } catch (Outcome e) {
      assertThat(e.code()).isEqualTo(ErrorCode.NOT_FOUND);
    }
  }
}
