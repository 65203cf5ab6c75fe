package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.wire.message.AdvanceRevert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangeRow;
import io.lockstep.wire.message.ChangedInode;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.ListChanges;
import io.lockstep.wire.message.ListChanges.Kind;
import io.lockstep.wire.message.ListChangesReply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Applies the rows to a copy of the base, which knows paths but no inode numbers, and compares the
 * result with the target. The volume changes, and snapshots go, between any two pages.
 */
class ChangeListFuzzTest {
  enum Mutant {
    TAKES_A_LOW_NUMBER_FOR_OLD(
        Patch.of(
            ChangeList.class,
            "describe(inode, inBase.path(inode.id()),",
            "describe(inode, (between.isEmpty() || inBase.has(inode.id()) || inode.id() > between.get(0) ? inBase : inTarget).path(inode.id()),")),
    MISSES_OLDER_KEPT_ROWS(Patch.of(ChangeList.class, "id >= baseId &&", "id == baseId &&")),
    TAKES_A_MOVED_FILE_FOR_A_NEW_ONE(Patch.of(ChangeList.class, "&& !inBase.has(after.id())", "")),
    REPLACES_A_FILE_THAT_STAYS(Patch.of(ChangeList.class, "&& !inTarget.has(before.id())", "")),
    REPLACES_LINKED_FILES(Patch.of(ChangeList.class, "&& inode.nlink() == 1", "")),
    TRUSTS_THE_ATTRIBUTES(Patch.of(ChangeList.class, "changed || !differs(key, owner)", "true"));

    private final Patch patch;

    Mutant(Patch patch) {
      this.patch = patch;
    }
  }

  /** An inode of a copy. */
  private static final class Node {
    final Map<ByteString, Node> entries =
        new TreeMap<>(ByteString.unsignedLexicographicalComparator());
    List<Object> facts = List.of();
  }

  @Test
  void rowsTurnTheBaseIntoTheTarget() throws Outcome {
    for (int seed = 0; seed < Integer.getInteger("seeds", 3); seed++) {
      run(seed);
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void mutantIsCaught(Mutant mutant) {
    mutant.patch.assertCaughtBy(() -> {
      new ChangeListFuzzTest().bytesCountThoughTheAttributesStay();
      new ChangeListFuzzTest().fileThatIsMovedOverAnotherNeedsNoCopy();
      for (int seed = 0; seed < 60; seed++) {
        run(seed);
      }
    });
  }

  private static void run(int seed) throws Outcome {
    RandomUse use = new RandomUse(seed);
    List<Long> ids = new ArrayList<>();
    Map<Long, String> names = new HashMap<>();
    use.change(80);
    for (int round = 0; round < 8; round++) {
      long made = use.volume.snapshot("s" + round);
      ids.add(made);
      names.put(made, "s" + round);
      long base = use.pick(ids);
      Runnable meanwhile =
          () -> {
            use.change(use.random.nextInt(8) / 7);
            long doomed = use.pick(ids);
            if (doomed != base && doomed != made && use.random.nextInt(300) == 0) {
              ids.remove(doomed);
              use.volume.retire(doomed);
            }
          };
      new Round(use.volume, base, made, 1 + seed * 7 % 20, meanwhile).check("seed " + seed);
      use.change(40);
      if (round % 3 == 1) {
        revert(use.volume, names.get(use.pick(ids)), round);
      }
    }
  }

  private static void revert(LoggedVolume volume, String name, long requestId) {
    Tree.ok(volume.revert(name, requestId));
    List<FileCopy> copies = List.of();
    while (volume.isReverting()) {
      copies.forEach(volume::copy);
      AdvanceRevert.Builder step = volume.step(100).addAllWhole(copies);
      copies = volume.advance(step);
    }
  }

  @Test
  void bytesCountThoughTheAttributesStay() throws Outcome {
    LoggedVolume volume = new LoggedVolume();
    long file = volume.file("file", 1);
    long base = volume.snapshot("base");
    Tree.ok(volume.log(volume.beginKeeping(file)));
    volume.bytes.put(file, -7L);
    new Round(volume, base, volume.snapshot("target"), 10, () -> {}).check("same attributes");
  }

  @Test
  void movedTreeIsTwoEntriesOnOneSmallPage() throws Outcome {
    LoggedVolume volume = new LoggedVolume();
    long tree = volume.create(volume.root, "tree", FileType.DIRECTORY);
    for (int i = 0; i < 300; i++) {
      volume.create(tree, "f" + i, FileType.REGULAR);
    }
    long base = volume.snapshot("base");
    rename(volume, "tree", "moved");
    int[] pages = {0};
    Round round = new Round(volume, base, volume.snapshot("target"), 10, () -> pages[0]++);

    assertThat(round.rows(Kind.ENTRIES, 0))
        .extracting(row -> row.getName().toStringUtf8())
        .containsExactly("moved", "tree");
    assertThat(round.rows(Kind.INODES, 0))
        .extracting(row -> row.getTarget().getTargetPath().toStringUtf8())
        .containsExactly("/", "/moved");
    assertThat(pages[0]).isEqualTo(2);
  }

  private static void rename(LoggedVolume volume, String from, String to) {
    Request.Builder rename = Request.newBuilder();
    rename
        .getRenameEntryBuilder()
        .setParent(volume.root)
        .setName(Tree.bytes(from))
        .setNewParent(volume.root)
        .setNewName(Tree.bytes(to));
    Tree.ok(volume.mutate(rename));
  }

  @Test
  void fileThatIsMovedOverAnotherNeedsNoCopy() throws Outcome {
    LoggedVolume volume = new LoggedVolume();
    volume.file("a", 1);
    volume.file("b", 1);
    long base = volume.snapshot("base");
    rename(volume, "a", "b");
    Round round = new Round(volume, base, volume.snapshot("target"), 10, () -> {});

    assertThat(round.rows(Kind.ENTRIES, 0))
        .extracting(row -> row.getTarget().getBasePath().toStringUtf8())
        .containsExactly("", "/a");
  }

  @Test
  void fileThatARevertHasRenumberedCountsAsChanged() throws Outcome {
    LoggedVolume volume = new LoggedVolume();
    long file = volume.file("image", 1);
    long base = volume.snapshot("base");
    volume.write(file, 2);
    revert(volume, "base", 1);
    Round round = new Round(volume, base, volume.snapshot("target"), 10, () -> {});

    assertThat(round.rows(Kind.ENTRIES, 0)).isEmpty();
    assertThat(round.rows(Kind.INODES, 0))
        .anyMatch(row ->
            row.getBase().getAttributes().getInode() == file
                && row.getTarget().getAttributes().getInode() > base);
  }

  @Test
  void pathIsWholeOrRefused() throws Outcome {
    LoggedVolume volume = new LoggedVolume();
    String name = "d".repeat(255);
    long deep = volume.root;
    for (int i = 0; i < 512; i++) {
      deep = volume.create(deep, name, FileType.DIRECTORY);
    }
    long base = volume.snapshot("base");
    long parent = deep;
    long whole = volume.snapshot("whole");
    volume.create(parent, name, FileType.REGULAR);
    long tooLong = volume.snapshot("too-long");

    try (KvStore.Snapshot state = volume.store.snapshot()) {
      KvReader view = new SnapshotView(state, volume.snapshots().getSnapshotsList(), whole);
      assertThat(new InodePaths(view).path(parent).toStringUtf8())
          .isEqualTo(("/" + name).repeat(512));
    }
    assertThatThrownBy(() -> new Round(volume, base, tooLong, 10, () -> {}).rows(Kind.ENTRIES, 0))
        .hasMessageContaining("move its deepest directories up");
  }

  private record Round(LoggedVolume volume, long base, long target, int keysMax, Runnable between) {
    /** Goes on at the cursor of a row, as after a crash, or at that of the page. */
    List<ChangeRow> rows(Kind kind, long directory) throws Outcome {
      ListChanges.Builder asked = ListChanges.newBuilder().setKind(kind).setDirectory(directory);
      List<ChangeRow> rows = new ArrayList<>();
      do {
        between.run();
        ListChangesReply page;
        try (KvStore.Snapshot state = volume.store.snapshot()) {
          page =
              new ChangeList(state, volume.snapshots().getSnapshotsList(), base, target)
                  .page(asked.build(), keysMax);
        }
        boolean crashes = page.getRowsCount() > 2;
        rows.addAll(page.getRowsList().subList(0, crashes ? 2 : page.getRowsCount()));
        asked.setCursor(crashes ? page.getRows(1).getCursor() : page.getCursor());
      } while (!asked.getCursor().isEmpty());
      return rows;
    }

    void check(String what) throws Outcome {
      Map<String, Node> old = new HashMap<>();
      Node root = read(base, volume.root, "", old, new HashMap<>());
      Map<Long, Node> made = new HashMap<>();
      for (ChangeRow row : rows(Kind.ENTRIES, 0)) {
        Node directory = counterpart(old, row.getDirectory());
        assertThat(directory.entries.remove(row.getName()))
            .as(what)
            .isSameAs(row.hasBase() ? counterpart(old, row.getBase()) : null);
        if (row.hasTarget()) {
          directory.entries.put(row.getName(), attach(row.getTarget(), old, made));
        }
      }
      for (ChangeRow row : rows(Kind.INODES, 0)) {
        counterpart(old, row.getBase()).facts = facts(target, row.getTarget().getAttributes());
      }
      Node expected = read(target, volume.root, "", new HashMap<>(), new HashMap<>());
      assertThat(flat(root, "", new HashMap<>()))
          .as(what)
          .isEqualTo(flat(expected, "", new HashMap<>()));
    }

    private static Node counterpart(Map<String, Node> old, ChangedInode inode) {
      assertThat(old).containsKey(inode.getBasePath().toStringUtf8());
      return old.get(inode.getBasePath().toStringUtf8());
    }

    private Node attach(ChangedInode inode, Map<String, Node> old, Map<Long, Node> made)
        throws Outcome {
      long id = inode.getAttributes().getInode();
      Map<String, Node> byPath = new HashMap<>();
      Map<Long, Node> byId = new HashMap<>();
      read(target, volume.root, "", byPath, byId);
      assertThat(byPath.get(inode.getTargetPath().toStringUtf8())).isSameAs(byId.get(id));
      if (!inode.getBasePath().isEmpty()) {
        return counterpart(old, inode);
      }
      if (made.putIfAbsent(id, new Node()) == null) {
        made.get(id).facts = facts(target, inode.getAttributes());
        for (ChangeRow row : rows(Kind.DIRECTORY, id)) {
          made.get(id).entries.put(row.getName(), attach(row.getTarget(), old, made));
        }
      }
      return made.get(id);
    }

    private Node read(
        long snapshot, long id, String path, Map<String, Node> byPath, Map<Long, Node> byId) {
      Node node = byId.computeIfAbsent(id, any -> new Node());
      byPath.put(path.isEmpty() ? "/" : path, node);
      List<Dentry> entries = new ArrayList<>();
      try (KvStore.Snapshot state = volume.store.snapshot()) {
        SnapshotView view = view(state, snapshot);
        node.facts = facts(snapshot, new Rows(view).inode(id).attributes());
        view.scan(KeyLayout.positions(id), (key, row) -> entries.add(Dentry.ofPosition(key, row)));
      }
      for (Dentry entry : entries) {
        String below = path + "/" + entry.name().toStringUtf8();
        node.entries.put(entry.name(), read(snapshot, entry.inode(), below, byPath, byId));
      }
      return node;
    }

    private SnapshotView view(KvReader state, long snapshot) {
      return new SnapshotView(state, volume.snapshots().getSnapshotsList(), snapshot);
    }

    private List<Object> facts(long snapshot, Attributes inode) {
      List<Object> facts = new ArrayList<>(List.of(inode.toBuilder().clearInode().build()));
      try (KvStore.Snapshot state = volume.store.snapshot()) {
        SnapshotView view = view(state, snapshot);
        facts.add(volume.bytes.get(view.objectOf(inode)));
        view.scan(
            KeyLayout.xattrs(inode.getInode()),
            (key, value) -> facts.add(List.of(KeyLayout.nameIn(key), ByteString.copyFrom(value))));
      }
      return facts;
    }

    /** By path: the facts, and the first path of the same inode. */
    private static Map<String, List<Object>> flat(Node node, String path, Map<Node, String> seen) {
      assertThat(path.length()).as("a tree").isLessThan(1000);
      Map<String, List<Object>> all = new TreeMap<>();
      all.put(path, List.of(seen.computeIfAbsent(node, any -> path), node.facts));
      node.entries.forEach(
          (name, child) -> all.putAll(flat(child, path + "/" + name.toStringUtf8(), seen)));
      return all;
    }
  }
}
