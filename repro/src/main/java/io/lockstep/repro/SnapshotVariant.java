package io.lockstep.repro;

import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.raft.InstallRules;
import io.lockstep.metadata.store.Generations;
import io.lockstep.metadata.store.RocksKvStore;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * How a master replaces its state by that of another one: as CubeFS before or after the fix of its
 * issue 3152, or as Lockstep. Immutable.
 */
public enum SnapshotVariant {
  /** The store is closed before the transfer begins. A read then uses a closed handle. */
  CUBEFS_BEFORE(new ClosesFirst()),
  /** The open store is emptied before the transfer begins, and filled again after it. */
  CUBEFS_AFTER(new ClearsInPlace()),
  /** The old state serves until the new one is complete. */
  LOCKSTEP(InstallRules.PRODUCTION);

  private final InstallRules rules;

  SnapshotVariant(InstallRules rules) {
    this.rules = rules;
  }

  /** The variant with this name on the command line. */
  public static Optional<SnapshotVariant> named(String name) {
    return Arrays.stream(values()).filter(variant -> variant.toString().equals(name)).findFirst();
  }

  public InstallRules rules() {
    return rules;
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  private static final class ClosesFirst implements InstallRules {
    @Override
    public void onTransfer(Generations live) {
      live.writable().close();
    }
  }

  private static final class ClearsInPlace implements InstallRules {
    private static final byte[] FIRST = {0};

    @Override
    public void onTransfer(Generations live) {
      List<byte[]> keys = new ArrayList<>();
      try (KvStore.Batch batch = live.writable().begin()) {
        batch.scan(FIRST, null, (key, _) -> keys.add(key));
        keys.forEach(batch::delete);
        batch.commit();
      }
    }

    @Override
    public void replace(Generations live, RocksKvStore next) {
      try (KvStore.Snapshot state = next.snapshot()) {
        state.scan(FIRST, null, (key, value) -> put(live.writable(), key, value));
      }
      next.deleteWhenClosed();
      next.close();
    }

    private static boolean put(KvStore store, byte[] key, byte[] value) {
      try (KvStore.Batch batch = store.begin()) {
        batch.put(key, value);
        batch.commit();
      }
      return true;
    }
  }
}
