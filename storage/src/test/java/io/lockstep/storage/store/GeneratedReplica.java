package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.registry.ReplicaRecord;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.zip.CRC32C;

/**
 * Adds many settled objects of zeros to a replica of a stopped daemon, for {@code
 * tools/bench/size}. Their files are hard links, so that millions need few inodes. They may be read
 * and deleted, but not written.
 */
public final class GeneratedReplica {
  /** ext4 allows 65,000. */
  private static final int LINKS_MAX = 60_000;

  private static final int BATCH_OBJECTS = 1000;
  private static final int GROUPS = 256;

  private GeneratedReplica() {}

  public static void main(String[] args) throws IOException, Outcome {
    if (args.length != 5) {
      System.err.println("usage: GeneratedReplica DAEMON_DIR SET|0 FIRST_INODE COUNT SIZE_BYTES");
      System.exit(2);
    }
    add(
        Path.of(args[0]),
        Long.parseLong(args[1]),
        Long.parseLong(args[2]),
        Long.parseLong(args[3]),
        Integer.parseInt(args[4]));
  }

  /** Adds objects with consecutive inodes. Set 0 is the only replica of the daemon. */
  public static void add(Path daemon, long set, long firstInode, long count, int sizeBytes)
      throws IOException, Outcome {
    try (ReplicaDb db = new ReplicaDb(daemon.resolve("db"))) {
      List<Long> sets =
          db.records().stream()
              .map(ReplicaRecord::set)
              .filter(each -> set == 0 || each == set)
              .toList();
      if (sets.size() != 1) {
        throw new IOException(daemon + " has " + sets.size() + " such replicas, expected 1");
      }
      ObjectKey first = new ObjectKey(sets.get(0), firstInode);
      addRows(db, first, count, sizeBytes);
      addFiles(new ReplicaDirectory(daemon, new UUID(0, 0)), first, count, sizeBytes);
    }
  }

  private static void addRows(ReplicaDb db, ObjectKey first, long count, int sizeBytes)
      throws IOException, Outcome {
    Decision sealed = MarkRules.DEFAULT.onSeal(ObjectMarks.NONE, new Token(1, 1), List.of(), 1);
    ObjectMarks marks = ((Decision.Admit) sealed).marks().withPresent(true).withSize(sizeBytes);
    List<byte[]> sums = sumsOfZeros(db, first, sizeBytes);
    for (long from = 0; from < count; from += BATCH_OBJECTS) {
      try (DbBatch batch = db.batch()) {
        for (long i = from; i < Math.min(count, from + BATCH_OBJECTS); i++) {
          ObjectKey key = new ObjectKey(first.set(), first.inode() + i);
          batch.putMarks(key, marks, false);
          for (int group = 0; group < sums.size(); group++) {
            batch.putSums(key, group, sums.get(group));
          }
        }
        db.commit(batch);
      }
    }
    db.sync();
  }

  /** Stores the checksums of one object, and returns their rows. */
  private static List<byte[]> sumsOfZeros(ReplicaDb db, ObjectKey key, int sizeBytes)
      throws IOException, Outcome {
    CRC32C zeros = new CRC32C();
    zeros.update(new byte[Limits.BLOCK_BYTES]);
    long blocks = BlockSums.blocks(sizeBytes);
    BlockSums sums = new BlockSums(db, key, more -> {});
    for (long block = 0; block < blocks; block++) {
      sums.put(block, (int) zeros.getValue());
    }
    try (DbBatch batch = db.batch()) {
      sums.flush(batch);
      db.commit(batch);
    }
    List<byte[]> rows = new ArrayList<>();
    for (int group = 0; (long) group * BlockSums.GROUP_BLOCKS < blocks; group++) {
      rows.add(db.sums(key, group));
    }
    return rows;
  }

  /** Fills one directory after another, which keeps its blocks in the caches. */
  private static void addFiles(
      ReplicaDirectory directories, ObjectKey first, long count, int sizeBytes) throws IOException {
    Path original = null;
    long made = 0;
    for (int group = 0; group < GROUPS; group++) {
      for (long i = group; i < count; i += GROUPS) {
        Path file = directories.object(new ObjectKey(first.set(), first.inode() + i));
        if (made++ % LINKS_MAX == 0) {
          original = Files.write(file, new byte[sizeBytes], StandardOpenOption.CREATE_NEW);
        } else {
          Files.createLink(file, original);
        }
      }
    }
  }
}
