package io.lockstep.simulation.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.store.Layers;
import io.lockstep.storage.store.ObjectSync;
import io.lockstep.storage.store.ObjectTable;
import io.lockstep.storage.store.StoredObject;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.util.Random;
import java.util.UUID;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests {@link StoredObject} on a disk that fails. No real disk fails on demand. */
class FailingDiskTest {
  private static final int BYTES = 8192;

  private final VirtualTime time = new VirtualTime();
  private final SimDisk disk =
      new SimDisk(time, new SimHost(time, "storage", new Random(1)), new Random(2));
  private StoredObject object;
  private ReplicaDb db;

  @BeforeEach
  void create() throws IOException, Outcome {
    Files.createDirectory(disk.root());
    db = new ReplicaDb(disk.openRows());
    ReplicaDirectory directories = new ReplicaDirectory(disk.root(), new UUID(1, 2));
    directories.ensure(7, 1, 0);
    ObjectTable table =
        new ObjectTable(
            db,
            directories,
            new Layers(db, directories, LayerRules.PRODUCTION),
            new BufferPool(),
            4,
            new ObjectTable.Counters());
    object = table.object(new ObjectKey(7, 3));
    object.write(0, new ByteBuffer[] {ByteBuffer.allocate(BYTES).put(0, (byte) 1)});
  }

  private static void assertFails(ErrorCode code, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(Outcome.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  private void sync() throws Outcome {
    ObjectSync sync = object.beginSync(false);
    IOException problem = null;
    try {
      sync.run();
    } catch (IOException e) {
      problem = e;
    }
    object.onSynced(sync, problem);
  }

  @Test
  void fullDiskRefusesToExtendAndStopsNothing() throws Outcome {
    disk.capacity(0);
    assertFails(ErrorCode.NO_SPACE, () -> object.truncate(4 * BYTES));
    assertThat(object.failure()).isNull();
    assertThat(object.sizeBytes()).isEqualTo(BYTES);
    disk.capacity(1 << 20);
    object.truncate(4 * BYTES);
    assertThat(object.sizeBytes()).isEqualTo(4 * BYTES);
  }

  @Test
  void afterAFailureOfTheRowsNothingIsCommittedAnyMore() throws IOException {
    disk.failRows(1);
    assertThatThrownBy(() -> db.removeReplica(8)).isInstanceOf(IOException.class);
    // A write whose mark is in memory adds no row, though that mark may be the row that failed. So
    // the commit itself must fail.
    assertThatThrownBy(() -> db.commit(db.batch())).isInstanceOf(IOException.class);
  }

  /** A repair that went on would leave holes where it had found equal bytes before. */
  @Test
  void repairUnderWayDoesNotGoOnBehindARenewal() throws Outcome {
    object.beginRepair(5, Regions.ALL);
    disk.failSyncs(1);
    sync();
    object.renew();
    assertThat(object.repairTask()).isZero();
  }

  @Test
  void objectThatAFailedSyncStoppedBeginsAnewWithNothing() throws Outcome {
    disk.failSyncs(1);
    sync();
    assertFails(ErrorCode.IO_ERROR, () -> object.truncate(0));
    object.renew();
    assertThat(object.exists()).isFalse();
    // The former content may come back until the directory is synced.
    assertThat(object.isUnsynced()).isTrue();
    sync();
    assertThat(object.isUnsynced()).isFalse();
    object.write(100, new ByteBuffer[] {ByteBuffer.allocate(BYTES)});
    sync();
    assertThat(object.isUnsynced()).isFalse();
    byte[] whole = object.read(0, BYTES).toByteArray();
    assertThat(whole).containsOnly(0);
  }
}
