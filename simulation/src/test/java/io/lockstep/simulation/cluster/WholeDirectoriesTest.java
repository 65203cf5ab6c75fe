package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.LinkedHashMap;
import java.util.List;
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
  void walksThatChangeATreeAskOnceForEachSubtree() {
    start(BehindRules.PRODUCTION);
    Vfs vfs = first.vfs();
    long[] tree = {0};
    run(first, () -> tree[0] = makeTree(directory, "tree", List.of(4, 10, 3)));
    AttributeChange owner = new AttributeChange().uid(7);
    assertThat(
            delegatesOfAWalk(
                tree[0], (_, _, found) -> vfs.setAttributes(ROOT, found.getInode(), owner)))
        .as("chown -R of 44 directories")
        .isLessThanOrEqualTo(8);
    Visit setfattr =
        (_, _, found) -> {
          if (found.getType() != FileType.DIRECTORY) {
            vfs.setXattr(ROOT, found.getInode(), name("trusted.a"), name("b"), false, false);
          }
        };
    assertThat(delegatesOfAWalk(tree[0], setfattr)).as("setfattr").isLessThanOrEqualTo(8);
    Visit remove =
        (parent, called, found) -> {
          if (found.getType() == FileType.DIRECTORY) {
            vfs.removeDirectory(ROOT, parent, name(called));
          } else {
            vfs.unlink(ROOT, parent, name(called));
          }
        };
    assertThat(delegatesOfAWalk(tree[0], remove)).as("rm -rf").isLessThanOrEqualTo(8);
  }

  private interface Visit {
    void run(long parent, String called, Attributes found) throws Outcome;
  }

  /** Has so many entries on each level. The lowest are symbolic links. */
  private long makeTree(long parent, String called, List<Integer> widths) throws Outcome {
    if (widths.isEmpty()) {
      return first.vfs().symlink(ROOT, parent, name(called), name("target")).getInode();
    }
    long made = first.vfs().makeDirectory(ROOT, parent, name(called), 0755).getInode();
    for (int i = 0; i < widths.getFirst(); i++) {
      makeTree(made, "e" + i, widths.subList(1, widths.size()));
    }
    return made;
  }

  private int delegatesOfAWalk(long top, Visit visit) {
    pass(3);
    sent.clear();
    run(first, () -> walk(top, visit));
    return sent.get(BodyCase.DELEGATE);
  }

  /** Visits a directory after its entries. */
  private void walk(long parent, Visit visit) throws Outcome {
    for (String called : list(first, parent)) {
      Attributes found = first.vfs().lookup(parent, name(called));
      if (found.getType() == FileType.DIRECTORY) {
        walk(found.getInode(), visit);
      }
      visit.run(parent, called, found);
    }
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
