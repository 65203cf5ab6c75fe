package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Timestamp;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Another mount looks at what an absent one has removed or edited (P32, P33). The top directory
 * begins with "a", "b" and "tree/branch/leaf". Confined to the simulation and its fibers.
 */
final class LateWorkScenes extends ReturnStage {
  private final long a;
  private final long tree;
  private final long branch;
  private final long leaf;

  LateWorkScenes(int level) {
    super(1, Variants.production().withFirstLevel(level));
    a = put(root, "a", "old");
    put(root, "b", "old");
    tree = end(mkdir(away, "tree")).getInode();
    branch =
        end(begin(away, () -> away.vfs().makeDirectory(ROOT, tree, name("branch"), 0755)))
            .getInode();
    leaf = put(branch, "leaf", "old");
    pass(3);
  }

  void lookupKeepsOnlyItsName() {
    removeBoth();
    expire();
    assertThat(exists(other, "a")).isTrue();
    restartMaster(1);
    pass(3);
    mend();
    expect("a", "tree");
    end(mkdir(away, "next"));
    assertThat(succeeds(start(() -> away.vfs().fsyncDirectory(root)))).isFalse();
    remove(root, "a");
    expect("next", "tree");
  }

  void listingCostsNoNewFile() {
    removeBoth();
    put(root, "new", "first");
    remove(root, "new");
    put(root, "new", "second");
    expire();
    CompletableFuture<?> waiting = mkdir(away, "waiting");
    list(other, root);
    mend();
    end(waiting);
    expect("a", "b", "new", "tree", "waiting");
    assertThat(read("new")).isEqualTo("second");
  }

  void refusedCreationHasSeenTheName() {
    removeBoth();
    expire();
    assertThat(succeeds(mkdir(other, "a"))).isFalse();
    mend();
    expect("a", "tree");
  }

  void leaseKeepsTheName(boolean writes) {
    long theirs = open(other, "a");
    put(root, "a", "own");
    pass(3);
    removeBoth();
    expire();
    if (writes) {
      run(other, () -> Applications.write(other, theirs, "newer"));
    } else {
      run(other, () -> Applications.read(other, theirs));
    }
    mend();
    expect("a", "tree");
  }

  void openFileKeepsItsDirectories() {
    removeTree();
    put(root, "new", "bytes");
    expire();
    run(other, () -> other.vfs().files().open(ROOT, leaf, OpenMode.READ));
    mend();
    expect("a", "b", "new", "tree");
    assertThat(list(other, branch)).containsExactly("leaf");
  }

  /** The changes fill two batches, and the reclaiming session expires between them. */
  void newDirectoryNeedsTheName() {
    removeTree();
    long made = end(mkdir(away, "tree")).getInode();
    for (int i = 0; i < 300; i++) {
      run(away, () -> away.vfs().setAttributes(ROOT, made, new AttributeChange().mode(0700)));
    }
    put(made, "inside", "bytes");
    remove(made, "inside");
    put(root, "new", "bytes");
    expire();
    exists(other, "tree");
    unanswered = Request::hasApplyChanges;
    mend();
    expire();
    unanswered = request -> false;
    mend();
    expect("a", "b", "new", "tree");
    assertThat(read("new")).isEqualTo("bytes");
  }

  /** As {@code gzip -f} does. */
  void sourceOfADroppedCopyStays() {
    leave();
    remove(root, "a");
    put(root, "a", "copy of b");
    remove(root, "b");
    CompletableFuture<?> emptying =
        start(() -> away.vfs().setAttributes(ROOT, leaf, new AttributeChange().size(0)));
    expire();
    CompletableFuture<?> waiting = start(() -> away.vfs().unlink(ROOT, branch, name("leaf")));
    exists(other, "a");
    mend();
    assertThat(succeeds(waiting)).isFalse();
    assertThat(succeeds(emptying)).isFalse();
    expect("a", "b", "lost+found", "tree");
    assertThat(read("a")).isEqualTo("old");
    assertThat(succeeds(start(() -> away.vfs().files().open(ROOT, a, OpenMode.READ)))).isFalse();
  }

  /** As in {@code rm a; cp tree/branch/leaf a; rm tree/branch/leaf}, where rm looks first. */
  void sourceStaysIfItsRemovalFollowsALookup() {
    leave();
    remove(root, "a");
    put(root, "a", "copy of the leaf");
    expire();
    CompletableFuture<?> removal =
        start(() -> {
          away.vfs().lookup(branch, name("leaf"));
          away.vfs().unlink(ROOT, branch, name("leaf"));
        });
    exists(other, "a");
    mend();
    assertThat(succeeds(removal)).isFalse();
    assertThat(list(other, branch)).containsExactly("leaf");
    pass(2);
    remove(branch, "leaf");
  }

  void waitingRenameNeedsTheName() {
    leave();
    remove(root, "a");
    CompletableFuture<?> rename =
        start(() -> away.vfs().rename(ROOT, root, name("b"), root, name("a")));
    expire();
    exists(other, "a");
    mend();
    assertThat(succeeds(rename)).isFalse();
    expect("a", "b", "tree");
  }

  void editsAreDatedByTheirArrival() {
    long edited = open(away, "a");
    long copied = open(away, "b");
    long b = stat(away, "b").getInode();
    Timestamp chosen = Timestamp.newBuilder().setSeconds(1234).build();
    for (long handle : List.of(edited, copied)) {
      run(away, () -> Applications.write(away, handle, "old"));
    }
    leave();
    cluster.network().cut("mount1", "storage1");
    for (long handle : List.of(edited, copied)) {
      run(
          away,
          () -> away.vfs().files().write(handle, 0, name("new").asReadOnlyByteBuffer(), false));
    }
    run(away, () -> away.vfs().setAttributes(ROOT, b, new AttributeChange().mtime(chosen)));
    put(root, "new", "bytes");
    put(tree, "empty", "");
    expire();
    assertThat(read("a")).isEqualTo("old");
    long builtNs = cluster.masters().leader().host().wallTimeNs();
    mend();
    for (MountNode mount : List.of(away, other)) {
      for (String file : List.of("a", "new", "tree")) {
        assertThat(Convert.nanos(stat(mount, file).getMtime())).as(file).isGreaterThan(builtNs);
        assertThat(Convert.nanos(stat(mount, file).getCtime())).as(file).isGreaterThan(builtNs);
      }
      assertThat(stat(mount, "b").getMtime()).isEqualTo(chosen);
      assertThat(Convert.nanos(stat(mount, "b").getCtime())).isGreaterThan(builtNs);
    }
  }

  private Attributes stat(MountNode mount, String file) {
    return end(begin(mount, () -> mount.vfs().lookup(root, name(file))));
  }

  /** Cuts the first mount off while it holds and knows all directories. */
  private void leave() {
    getDelegation();
    for (long directory : List.of(root, tree, branch)) {
      list(away, directory);
      run(away, () -> away.vfs().setAttributes(ROOT, directory, new AttributeChange().mode(0777)));
      list(away, directory);
    }
    cut();
  }

  private void removeBoth() {
    leave();
    remove(root, "a");
    remove(root, "b");
  }

  private void removeTree() {
    leave();
    remove(branch, "leaf");
    run(away, () -> away.vfs().removeDirectory(ROOT, tree, name("branch")));
    run(away, () -> away.vfs().removeDirectory(ROOT, root, name("tree")));
  }

  private void remove(long directory, String file) {
    run(away, () -> away.vfs().unlink(ROOT, directory, name(file)));
  }

  private long put(long directory, String file, String text) {
    Files files = away.vfs().files();
    return end(
        begin(
            away,
            () -> {
              long handle =
                  files.create(ROOT, directory, name(file), 0644, OpenMode.READ_WRITE).handle();
              long inode = files.inode(handle);
              files.write(handle, 0, name(text).asReadOnlyByteBuffer(), false);
              files.flush(handle);
              files.release(handle);
              return inode;
            }));
  }

  private String read(String file) {
    long handle = open(other, file);
    return end(begin(other, () -> Applications.read(other, handle)));
  }

  private CompletableFuture<?> start(Applications.Task task) {
    return begin(
        away,
        () -> {
          task.run();
          return true;
        });
  }

  private List<String> list(MountNode mount, long directory) {
    List<String> names = new ArrayList<>();
    run(
        mount,
        () -> {
          long handle = mount.vfs().directories().open(directory);
          mount
              .vfs()
              .directories()
              .read(
                  handle,
                  2,
                  true,
                  (entry, inode, type, next, attributes) -> names.add(entry.toStringUtf8()));
          mount.vfs().directories().release(handle);
        });
    return names.stream().filter(each -> !each.startsWith("early")).toList();
  }

  private void expect(String... names) {
    assertThat(list(away, root)).containsExactlyInAnyOrder(names);
    assertThat(list(other, root)).containsExactlyInAnyOrder(names);
  }
}
