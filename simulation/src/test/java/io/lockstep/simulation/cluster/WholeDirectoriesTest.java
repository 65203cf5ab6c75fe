package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests what a mount does for a whole directory or tree at once (P14, P18). */
class WholeDirectoriesTest extends BehindCase {
  @Test
  void listingIsKeptUntilAnyMountChangesTheDirectory() {
    start(BehindRules.PRODUCTION);
    run(second, () -> list(second, directory));
    sent.clear();
    run(second, () -> assertThat(list(second, directory)).hasSize(10));
    assertThat(sent).doesNotContainKey(BodyCase.READ_DIRECTORY);
    run(first, () -> write("theirs"));
    run(second, () -> assertThat(list(second, directory)).contains("theirs"));
    run(second, () -> second.vfs().unlink(ROOT, directory, name("link0")));
    run(second, () -> assertThat(list(second, directory)).doesNotContain("link0"));
  }

  @Test
  void someLookupsInOneDirectoryBringAllOfIt() {
    start(BehindRules.PRODUCTION);
    pass(3);
    run(
        second,
        () -> {
          for (int i = 0; i < 10; i++) {
            second.vfs().lookup(directory, name("link" + i));
          }
        });
    assertThat(outcome(second, () -> second.vfs().lookup(directory, name("none"))))
        .isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(sent).containsEntry(BodyCase.WALK, 3).containsEntry(BodyCase.READ_DIRECTORY, 1);
  }

  @Test
  void fileThatWasOnlyReadKeepsItsAttributes() {
    start(BehindRules.PRODUCTION);
    run(first, () -> write("file"));
    pass(30);
    run(second, () -> read(second, "file"));
    pass(30);
    sent.clear();
    run(second, () -> second.vfs().lookup(directory, name("file")));
    assertThat(sent).doesNotContainKey(BodyCase.WALK);
  }

  @Test
  void removingATreeAsksForManyDirectoriesAtOnceAndOthersSeeIt() {
    start(BehindRules.PRODUCTION);
    Vfs vfs = first.vfs();
    Map<String, Long> made = new LinkedHashMap<>();
    run(
        first,
        () -> {
          for (int i = 0; i < 10; i++) {
            made.put("d" + i, vfs.makeDirectory(ROOT, directory, name("d" + i), 0755).getInode());
            vfs.symlink(ROOT, made.get("d" + i), name("link"), name("target"));
          }
        });
    pass(3);
    run(second, () -> assertThat(list(second, made.get("d0"))).containsExactly("link"));
    sent.clear();
    run(
        first,
        () -> {
          list(first, directory);
          for (int i = 9; i > 0; i--) {
            vfs.unlink(ROOT, made.get("d" + i), name("link"));
            vfs.removeDirectory(ROOT, directory, name("d" + i));
          }
          vfs.unlink(ROOT, made.get("d0"), name("link"));
        });
    assertThat(sent.get(BodyCase.DELEGATE)).isLessThanOrEqualTo(3);
    assertThat(sent.get(BodyCase.REMOVE_ENTRY)).as("only until it is a burst").isEqualTo(8);
    run(second, () -> assertThat(list(second, made.get("d0"))).isEmpty());
    sent.remove(BodyCase.RELEASE_NAMES);
    pass(1.5);
    assertThat(sent).as("for all removed directories").containsEntry(BodyCase.RELEASE_NAMES, 1);
  }
}
