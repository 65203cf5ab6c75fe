package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.simulation.world.Weather;
import io.lockstep.wire.message.LockAction;
import java.io.Serializable;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Mounts that share one file, with the calls that Linux makes for their programs. All messages take
 * equally long, so a duration counts round trips. Confined to the thread of the simulation.
 */
abstract class SharingCase extends ReadersCase {
  static final long MS = TimeUnit.MILLISECONDS.toNanos(1);
  static final int LINE_BYTES = 100;
  static final ByteString NAME = BehindCase.name("shared");

  static final String HOLDING_TIME = "io.lockstep.replication.leases.HoldingTime";
  static final String BUSY_LEASE = "io.lockstep.replication.leases.BusyLease";

  interface TestMethod<T> extends Serializable {
    void run(T test);
  }

  long inode;

  /** The flushes of one member during truncations and closes. */
  long awaitedFlushes;

  /** When close(2) last returned. No program waits for the release that follows. */
  long closedNs;

  private ReplicatedLog log;

  static <T extends SharingCase> void assertCaught(
      Patch mutant, Patch.Question<T> newTest, TestMethod<T> method) {
    mutant.assertCaughtBy(() -> {
      T test = newTest.ask();
      try {
        method.run(test);
      } finally {
        test.close();
      }
    });
  }

  void start(int mounts, long roundTripNs) {
    cluster =
        new Cluster(
            1,
            3,
            mounts,
            variants.withLog(opened -> log = opened).withPushes(push -> arrives.test(push)));
    cluster.start();
    applications = new Applications(cluster);
    reader = mount(0);
    writer = mount(1);
    root = reader.vfs().options().root();
    inode = write(writer, root, NAME.toStringUtf8(), "first");
    pass(15);
    cluster.network().weather(new Weather(0, 0, 0, 0, 0));
    cluster.network().latencyNs(roundTripNs / 2);
  }

  MountNode mount(int turn) {
    return cluster.mounts().get(turn % cluster.mounts().size());
  }

  long nowNs() {
    return cluster.time().nowNs();
  }

  long durationNs(Call<?> call) throws Outcome {
    long startNs = nowNs();
    call.run();
    return nowNs() - startNs;
  }

  /** Includes the leader's stamp, which takes one entry every 2 s (P30). */
  long entries() {
    return log.appliedIndex();
  }

  /** Those of one member. */
  long flushes() {
    return cluster.storages().get(0).disk().syncs();
  }

  /** As {@code echo >>}, with the fstat that most runtimes add to an open. */
  Void appendLine(MountNode mount) throws Outcome {
    long handle = openByName(mount);
    mount.vfs().attributes(inode);
    mount.vfs().files().write(handle, Files.APPEND, ByteBuffer.allocate(LINE_BYTES), false);
    closeFile(mount, handle);
    return null;
  }

  /** What PHP 8.2 does to the file of a session. */
  Void updateSession(MountNode mount) throws Outcome {
    long handle = openByName(mount);
    mount.vfs().attributes(inode);
    CompletableFuture<ErrorCode> locked = new CompletableFuture<>();
    LockSpec whole = new LockSpec(inode, true, handle, 0, Long.MAX_VALUE, 1);
    mount.vfs().locks().set(handle, whole, LockAction.LOCK_WRITE, true, locked::complete);
    mount.fibers().await(locked, 10_000 * MS);
    assertThat(locked).isCompletedWithValue(ErrorCode.OK);
    int size = (int) mount.vfs().attributes(inode).getSize();
    mount.vfs().files().read(handle, 0, ByteBuffer.allocate(4096));
    long before = flushes();
    mount.vfs().setAttributes(ROOT, inode, handle, new AttributeChange().size(0));
    awaitedFlushes += flushes() - before;
    mount.vfs().files().write(handle, 0, ByteBuffer.allocate(size), false);
    closeFile(mount, handle);
    return null;
  }

  /** The kernel checks the permissions of the directory and of the file that it finds there. */
  long openByName(MountNode mount) throws Outcome {
    mount.vfs().attributes(root);
    mount.vfs().lookup(root, NAME);
    mount.vfs().attributes(inode);
    return mount.vfs().files().open(ROOT, inode, OpenMode.READ_WRITE);
  }

  private void closeFile(MountNode mount, long handle) throws Outcome {
    long before = flushes();
    mount.vfs().files().flush(handle);
    awaitedFlushes += flushes() - before;
    mount.vfs().locks().descriptorClosed(handle);
    closedNs = nowNs();
    mount.vfs().locks().close(handle);
    mount.vfs().files().release(handle);
  }
}
