package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A mount lists a directory that it has made behind as the master does, but without it (P18). */
class OwnListingTest extends BehindCase {
  private Vfs vfs;
  private long made;

  @BeforeEach
  void makeADirectory() {
    start(BehindRules.PRODUCTION);
    vfs = first.vfs();
    run(
        first,
        () -> {
          made = vfs.makeDirectory(ROOT, directory, name("made"), 0777).getInode();
          vfs.makeDirectory(ROOT, made, name("a"), 0777);
          link("b");
          link("c");
        });
  }

  private long link(String called) throws Outcome {
    return vfs.symlink(ROOT, made, name(called), name("target")).getInode();
  }

  /** All that readdir shows, with "." and "..". */
  private List<String> entries(MountNode mount) {
    List<String> entries = new ArrayList<>();
    run(
        mount,
        () -> {
          long handle = mount.vfs().directories().open(made);
          mount
              .vfs()
              .directories()
              .read(
                  handle,
                  0,
                  false,
                  (name, inode, type, cursor, shown) ->
                      entries.add(
                          "%s %d %s %d".formatted(name.toStringUtf8(), inode, type, cursor)));
          mount.vfs().directories().release(handle);
        });
    return entries;
  }

  private void assertBothMountsList(int count) {
    assertThat(entries(first)).hasSize(2 + count).isEqualTo(entries(second));
  }

  @Test
  void listingNeedsNoMessage() {
    assertThat(entries(first)).hasSize(2 + 3);
    assertThat(sent).doesNotContainKeys(BodyCase.READ_DIRECTORY, BodyCase.APPLY_CHANGES);
    run(second, () -> second.vfs().lookup(directory, name("made")));
    assertBothMountsList(3);
  }

  @Test
  void cursorsAreThoseOfTheMasterAfterFurtherChanges() {
    run(
        first,
        () -> {
          vfs.unlink(ROOT, made, name("b"));
          vfs.removeDirectory(ROOT, made, name("a"));
          vfs.link(ROOT, link("b"), made, name("through the master"));
          link("a");
          vfs.setAttributes(ROOT, made, new AttributeChange().mode(0755));
        });
    List<String> own = entries(first);
    assertThat(sent).doesNotContainKey(BodyCase.READ_DIRECTORY);
    assertThat(own).hasSize(2 + 4).isEqualTo(entries(second));
  }

  @Test
  void renamedEntryIsListed() {
    run(first, () -> vfs.rename(ROOT, made, name("b"), made, name("d")));
    assertBothMountsList(3);
  }

  @Test
  void movedDirectoryHasItsNewParent() {
    run(first, () -> vfs.rename(ROOT, directory, name("made"), vfs.options().root(), name("up")));
    assertBothMountsList(3);
  }

  @Test
  void directoryThatAnotherMountMovesHasItsNewParent() {
    long root = vfs.options().root();
    run(second, () -> second.vfs().rename(ROOT, directory, name("made"), root, name("up")));
    assertBothMountsList(3);
  }

  @Test
  void changeByAnotherMountIsListed() {
    run(second, () -> second.vfs().lookup(directory, name("made")));
    run(second, () -> second.vfs().unlink(ROOT, made, name("b")));
    assertBothMountsList(2);
  }

  @Test
  void masterListsMoreThanOnePage() {
    run(
        first,
        () -> {
          for (int i = 0; i < 600; i++) {
            link("link" + i);
          }
        });
    assertBothMountsList(603);
  }
}
