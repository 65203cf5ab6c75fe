package io.lockstep.metadata.raft;

import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.metadata.store.StoreChecks;
import java.io.IOException;
import java.nio.file.Path;
import org.apache.ratis.server.protocol.TermIndex;

/** Makes the directory {@code state/} of a new master from an older state. Immutable. */
public final class RestoredState {
  /** No master has voted yet, so the first election has a newer one. */
  private static final long TERM = 0;

  private RestoredState() {}

  /** What a restore changes in the state. If it fails, nothing is written. */
  public interface Change {
    void apply(KvStore.Batch batch) throws IOException;
  }

  /**
   * Fails unless the files of a backup are the sound state after this entry. Before version 0.5,
   * masters did not check that.
   *
   * @param acceptsDamage whether blocks may be bad. They give no wrong row, unlike a hole.
   */
  public static void check(Path store, long term, long index, boolean acceptsDamage)
      throws IOException {
    try {
      new Checkpoint(store, TermIndex.valueOf(term, index)).checkStructure();
      if (!acceptsDamage) {
        checkBlocks(store);
      }
    } catch (MasterDamage e) {
      throw new IOException(
          "the backup was taken of damaged metadata, so restore another one: " + e.getMessage(), e);
    }
  }

  /** Fails if a block is bad, and names the last resort. */
  static void checkBlocks(Path store) throws IOException {
    try {
      StoreChecks.checkAll(store);
    } catch (MasterDamage e) {
      throw MasterDamage.ofState(
          e.getMessage() + "; if you have no sound copy, add --accept-damage", e);
    }
  }

  /**
   * Writes a checkpoint. The log of the new master begins behind it.
   *
   * @param state receives the checkpoint
   * @param store the files of the older state, which are changed
   * @param index the last entry that the new master need not execute
   * @param change made before the checkpoint is taken
   */
  public static void write(Path state, Path store, long index, Change change) throws IOException {
    try (RocksKvStore opened = RocksKvStore.open(store)) {
      try (KvStore.Batch batch = opened.begin()) {
        change.apply(batch);
        LastEntry.put(batch, TERM, index);
        batch.commit();
      }
      new Checkpoints(state).take(opened, TermIndex.valueOf(TERM, index));
    }
  }
}
