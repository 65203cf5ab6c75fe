package io.lockstep.storage.rows;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests objects that share rows over many pages against a model in which each has its own. */
class SharedRowsFuzzTest {
  private static final List<Byte> KINDS = List.of(DbKeys.MAP, DbKeys.SUMS);
  private static final int[] GROUPS = {0, 1, 255, 256, 257, 4095, 4096, 511_999};

  @TempDir Path directory;

  private final Random random = new Random(Long.getLong("seed", 1));
  private final TreeMap<byte[], byte[]> model = new TreeMap<>(Arrays::compareUnsigned);
  private final List<ObjectKey> objects = new ArrayList<>();
  private SharedRows rows;
  private int sharedRanges;

  @Test
  @Tag("long")
  void eachObjectSeemsToHaveItsOwnRowsAndNoneIsLeftOver() throws Exception {
    try (RocksRows stored = new RocksRows(directory)) {
      for (long set = 2; set < 30; set += 2) {
        rows = new SharedRows(stored);
        objects.clear();
        for (int inode = 1; inode <= 4; inode++) {
          objects.add(new ObjectKey(set + inode % 2, inode));
        }
        for (int step = 0; step < 40; step++) {
          switch (random.nextInt(12)) {
            case 0, 1, 2 -> copy(any(), any());
            case 3, 4 -> sweep();
            case 5 -> rows = new SharedRows(stored);
            case 6 -> removeSet(any().set());
            default -> change(any());
          }
          compare();
        }
        removeSet(set);
        removeSet(set + 1);
        sweep();
      }
      assertThat(sharedRanges).isGreaterThan(50);
      assertThat(rows.versions().keys(new byte[] {0}, new byte[] {-1}, 1000))
          .extracting(key -> key[0])
          .containsOnly(DbKeys.ORIGIN, DbKeys.SERIES);
    }
  }

  private ObjectKey any() {
    return objects.get(random.nextInt(objects.size()));
  }

  private int group() {
    return GROUPS[random.nextInt(GROUPS.length)];
  }

  private byte[] end(byte kind, ObjectKey object, int from) {
    return random.nextBoolean()
        ? DbKeys.behindObject(kind, object)
        : DbKeys.ofGroup(kind, object, Math.max(from + 1, group()));
  }

  private void change(ObjectKey object) throws IOException {
    try (RowStore.Batch batch = rows.newBatch()) {
      for (int i = 0; i < 8; i++) {
        byte kind = KINDS.get(random.nextInt(2));
        byte[] key = DbKeys.ofGroup(kind, object, group());
        switch (random.nextInt(8)) {
          case 0 -> {
            batch.delete(key);
            model.remove(key);
          }
          case 1 -> {
            byte[] end = end(kind, object, DbKeys.group(key));
            batch.deleteRange(key, end);
            model.subMap(key, end).clear();
          }
          default -> {
            byte[] value = {(byte) random.nextInt()};
            batch.put(key, value);
            model.put(key, value);
          }
        }
      }
      rows.write(batch, false);
    }
  }

  /** The donor changes, and a sweep runs, while the shared range is open. */
  private void copy(ObjectKey donor, ObjectKey recipient) throws IOException {
    SharedRows.Donated donated = rows.donate(donor, LayerRules.PRODUCTION);
    TreeMap<byte[], byte[]> before = new TreeMap<>(model);
    change(donor);
    new RowSweep(rows, LayerRules.PRODUCTION).step();
    if (rows.mayReuse(recipient, donated)) {
      sharedRanges++;
      try (RowStore.Batch batch = rows.newBatch()) {
        rows.reuse(recipient, donated, batch);
        rows.write(batch, false);
      }
      for (byte kind : KINDS) {
        for (int group : GROUPS) {
          model.compute(
              DbKeys.ofGroup(kind, recipient, group),
              (key, old) -> before.get(DbKeys.ofGroup(kind, donor, group)));
        }
      }
    }
    rows.endSharedRange(donated);
  }

  private void removeSet(long set) throws IOException {
    try (RowStore.Batch batch = rows.newBatch()) {
      rows.removeSet(set, batch);
      rows.write(batch, false);
    }
    model.keySet().removeIf(key -> DbKeys.set(key) == set);
  }

  private void sweep() throws IOException {
    RowSweep sweep = new RowSweep(rows, LayerRules.PRODUCTION);
    while (!sweep.step()) {}
  }

  private void compare() throws IOException, Outcome {
    for (ObjectKey object : objects) {
      for (byte kind : KINDS) {
        for (int group : GROUPS) {
          byte[] key = DbKeys.ofGroup(kind, object, group);
          assertThat(rows.get(key)).isEqualTo(model.get(key));
        }
        byte[] from = DbKeys.ofGroup(kind, object, group());
        byte[] to = end(kind, object, DbKeys.group(from));
        List<byte[]> found = new ArrayList<>();
        rows.scan(from, to, (key, value) -> found.add(key));
        assertThat(found).containsExactlyElementsOf(model.subMap(from, to).keySet());
      }
    }
  }
}
