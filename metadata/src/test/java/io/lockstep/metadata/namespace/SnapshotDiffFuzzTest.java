package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DiffSnapshots;
import io.lockstep.wire.message.DiffSnapshotsReply;
import io.lockstep.wire.message.SnapshotRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Compares each diff with a walk over both trees, while snapshots between them are being deleted.
 */
class SnapshotDiffFuzzTest {
  private static final Attributes NONE = Attributes.getDefaultInstance();

  @Test
  void diffEqualsTwoWalks() throws Outcome {
    int changes = 0;
    for (int seed = 0; seed < Integer.getInteger("diff.seeds", 4); seed++) {
      RandomUse use = new RandomUse(seed);
      List<Long> ids = new ArrayList<>();
      use.change(80);
      for (int round = 0; round < 6; round++) {
        ids.add(use.volume.snapshot("s" + round));
        use.change(30);
        if (round % 3 == 2) {
          use.volume.retire(ids.remove(use.random.nextInt(ids.size())));
          use.change(5);
        }
        changes += compare(use.volume, use.pick(ids), use.pick(ids), seed);
        changes += compare(use.volume, use.pick(ids), SnapshotDiff.PRESENT, seed);
      }
    }
    assertThat(changes).isGreaterThan(300);
  }

  private static int compare(LoggedVolume volume, long from, long to, int seed) throws Outcome {
    List<SnapshotRecord> all = volume.snapshots().getSnapshotsList();
    try (KvStore.Snapshot state = volume.store.snapshot()) {
      Map<String, Attributes> before = walk(new SnapshotView(state, all, from), volume.root, "");
      Map<String, Attributes> after = walk(new SnapshotView(state, all, to), volume.root, "");
      List<String> expected =
          Stream.concat(before.keySet().stream(), after.keySet().stream())
              .distinct()
              .flatMap(path ->
                  change(path, before.getOrDefault(path, NONE), after.getOrDefault(path, NONE)))
              .toList();
      DiffCursor cursor =
          new DiffCursor(
              page -> new SnapshotDiff(state, all, from, to).page(page, 1 + seed % 5),
              DiffSnapshots.getDefaultInstance());
      List<String> found = new ArrayList<>();
      while (cursor.hasNext()) {
        cursor.next().stream()
            .flatMap(row -> change(row.getPath().toStringUtf8(), row.getFrom(), row.getTo()))
            .forEach(found::add);
      }
      assertThat(found).as("seed %d", seed).containsExactlyInAnyOrderElementsOf(expected);
      return found.size();
    }
  }

  private static Stream<String> change(String path, Attributes before, Attributes after) {
    return before.equals(after)
        ? Stream.empty()
        : Stream.of(path + " " + before.getInode() + " " + after.getInode());
  }

  private static Map<String, Attributes> walk(KvReader view, long inode, String path) {
    Map<String, Attributes> found = new HashMap<>();
    found.put(path.isEmpty() ? "/" : path, new Rows(view).inode(inode).attributes());
    view.scan(
        KeyLayout.positions(inode),
        (key, value) -> {
          Dentry entry = Dentry.ofPosition(key, value);
          found.putAll(walk(view, entry.inode(), path + "/" + entry.name().toStringUtf8()));
          return true;
        });
    return found;
  }

  @Test
  void unchangedFilesAreNoCandidates() {
    LoggedVolume volume = new LoggedVolume();
    for (int i = 0; i < 100; i++) {
      volume.file("f" + i, 1);
    }
    long changed = volume.file("changed", 1);
    long from = volume.snapshot("from");
    volume.write(changed, 2);
    DiffSnapshotsReply page =
        volume.read(state ->
            new SnapshotDiff(
                    state, volume.snapshots().getSnapshotsList(), from, SnapshotDiff.PRESENT)
                .page(DiffSnapshots.getDefaultInstance(), 3));
    assertThat(page.getRowsList()).hasSize(1);
    assertThat(page.getCursor().isEmpty()).isTrue();
  }
}
