package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.LostNames.Loss;
import io.lockstep.metadata.namespace.LostNames.Name;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FoundFilesRow;
import io.lockstep.wire.message.LostNamesRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Lost names go and are listed, whatever programs have done to the tree (P54). */
class LostNamesTest {
  private final Tree tree = new Tree();

  @Test
  void fileThatHasTakenTheNameMeanwhileKeepsIt() {
    Map<Long, Loss> lost = Map.of(tree.file(tree.root, "text"), Loss.WHOLE);
    long saved = tree.file(tree.root, "draft");
    List<Request> renames = plan(names -> names.renames(names.names(lost, 10)));
    Tree.ok(tree.rename(tree.root, "draft", tree.root, "text"));

    List<Reply> replies = apply(renames);
    apply(plan(names -> names.undoing(renames, replies)));
    apply(plan(names -> names.removals(names.names(lost, 10))));

    assertThat(inRoot("text")).as("the saved file").isEqualTo(saved);
  }

  @Test
  @Tag("long")
  void renameThatIsNotTakenBackIsCaught() {
    assertThat(
            Patch.of(LostNames.class, "moved != 0 &&", "false &&")
                .assertCaughtBy(
                    () -> new LostNamesTest().fileThatHasTakenTheNameMeanwhileKeepsIt()))
        .contains("the saved file");
  }

  @Test
  void filesInTheWayAreLeftAlone() {
    long large = tree.file(tree.root, "large");
    Tree.ok(tree.link(large, tree.root, "link"));
    String warning = "inode-" + large + ".incomplete";
    long other = tree.file(tree.root, warning);
    tree.file(tree.root, "lost+found");
    List<Name> lost = plan(names -> names.names(Map.of(large, Loss.PART), 10));

    LostNamesRow list = list(lost);
    apply(plan(names -> names.renames(lost)));

    assertThat(list.getDirectory()).isEqualTo("lost+found-2/missing");
    assertThat(list.getSomePathsList()).containsOnly(Tree.bytes("/large"), Tree.bytes("/link"));
    assertThat(List.of(inRoot(warning), inRoot(warning + "-2"), inRoot(warning + "-3")))
        .containsExactly(other, large, large);
  }

  @Test
  void pathThatIsTooLongForALinkIsListedByItsEnd() {
    long directory = tree.root;
    for (int depth = 0; depth < 30; depth++) {
      directory = tree.directory(directory, "d".repeat(200));
    }
    Map<Long, Loss> lost = Map.of(tree.file(directory, "deep"), Loss.WHOLE);

    assertThat(list(plan(names -> names.names(lost, 10))).getSomePaths(0).toStringUtf8())
        .startsWith("...")
        .endsWith("d/deep");
  }

  @Test
  void onlyFilesWithoutTheirNamesCountAsFound() {
    assertThat(this.<Optional<FoundFilesRow>>plan(LostNames::foundFiles)).isEmpty();
    long found = tree.directory(tree.root, "lost+found");
    tree.directory(found, "missing");
    tree.file(found, "renamed");
    assertThat(this.<Optional<FoundFilesRow>>plan(LostNames::foundFiles)).isEmpty();

    FoundFilesRow.Builder row = FoundFilesRow.newBuilder().setDirectory("lost+found").setCount(100);
    for (int inode = 0; inode < 100; inode++) {
      tree.file(found, FoundObjects.nameOf(inode));
    }
    assertThat(plan(LostNames::foundFiles).orElseThrow()).isEqualTo(row.build());
    tree.file(found, FoundObjects.nameOf(100));
    assertThat(plan(LostNames::foundFiles).orElseThrow()).isEqualTo(row.setMore(true).build());
  }

  /** Makes the two directories, and then the links. */
  private LostNamesRow list(List<Name> lost) {
    for (int step = 0; step < 3; step++) {
      apply(plan(names -> names.listing(lost)));
    }
    assertThat(this.<List<Request>>plan(names -> names.listing(lost))).isEmpty();
    return plan(LostNames::row).orElseThrow();
  }

  private long inRoot(String name) {
    try (KvStore.Snapshot state = tree.store.snapshot()) {
      Attributes entry = tree.namespace.entry(state, tree.root, Tree.bytes(name));
      return entry == null ? 0 : entry.getInode();
    }
  }

  private <T> T plan(Function<LostNames, T> planner) {
    try (KvStore.Snapshot state = tree.store.snapshot()) {
      return planner.apply(new LostNames(state, tree.root));
    }
  }

  private List<Reply> apply(List<Request> changes) {
    return changes.stream().map(change -> Tree.ok(tree.apply(change.toBuilder()))).toList();
  }
}
