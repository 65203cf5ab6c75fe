package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.calls.Waiting;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.session.Awaited;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.LockAction;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Outages that hard mounts meet while they have one file open. Confined to the simulation and its
 * fibers.
 */
final class OutageScenes implements AutoCloseable {
  private static final int SEGMENT_BYTES = 64 << 10;

  /** Longer than any call with a deadline. */
  private static final int LONG_S = 36;

  /** One system call of a program. */
  private static final class Call {
    boolean killed;
    ErrorCode code;
  }

  private final Cluster cluster;
  private final MountNode mount;
  private final MountNode other;
  private final Vfs vfs;
  private long handle;

  OutageScenes(int replicas) {
    this(replicas, SEGMENT_BYTES);
  }

  OutageScenes(int replicas, int segmentBytes) {
    cluster = new Cluster(1, replicas, 2, Variants.production().withSegments(segmentBytes));
    cluster.start(replicas);
    mount = cluster.mounts().get(0);
    other = cluster.mounts().get(1);
    vfs = mount.vfs();
    succeed(
        begin(() -> {
          handle = Applications.open(mount).handle();
          append("a");
          sync();
        }));
  }

  @Override
  public void close() {
    cluster.close();
  }

  void masterIsAway() {
    df();
    pass(6);
    cluster.network().cut("mount1", "master");
    pass(4);
    Call change = begin(() -> makeDirectory("new"));
    Call write = begin(() -> append("b"));
    pass(7);
    Call lock = begin(this::lock);
    df();
    pass(LONG_S);
    assertThat(mount.waiting().map(Waiting::what)).contains(Awaited.MASTER);
    assertThat(mount.waiting().map(Waiting::calls)).contains(2);
    cluster.network().mendAll();
    succeed(change, write, lock);
    assertThat(mount.waiting()).isEmpty();
    expect("ab");
  }

  void callsAreKilled() {
    pass(6);
    cluster.masters().nodes().get(0).host().crash();
    kill(begin(() -> makeDirectory("new")));
    kill(begin(() -> vfs.files().write(handle, Files.APPEND, ByteBuffer.allocate(1), true)));
    cluster.masters().nodes().get(0).start();
    pass(5);
    succeed(begin(() -> makeDirectory("new")));
    expect("a");
  }

  void replicasAreTooFew() {
    cluster.storages().get(1).kill(false);
    Call accepted =
        begin(() -> {
          append("b");
          sync();
        });
    pass(20);
    Call later = begin(() -> append("c"));
    pass(LONG_S - 20);
    assertThat(later.code).isNull();
    assertThat(mount.waiting().map(Waiting::what)).contains(Awaited.REPLICAS);
    cluster.storages().get(1).start();
    succeed(accepted, later);
    expect("abc");
  }

  void onlyReplicaHangs() {
    cluster.storages().get(0).host().pause(TimeUnit.SECONDS.toNanos(LONG_S));
    succeed(
        begin(() -> {
          append("b");
          sync();
        }));
    expect("ab");
  }

  void syncsAreKilled() {
    succeed(begin(() -> Applications.write(mount, handle, "b")));
    cluster.storages().get(0).host().pause(TimeUnit.SECONDS.toNanos(4));
    kill(begin(this::sync));
    long begun = mount.counters().get("syncs");
    kill(begin(this::sync));
    assertThat(mount.counters().get("syncs")).isEqualTo(begun);
    succeed(begin(this::sync));
  }

  void heldBackStreamIsKilled() {
    cluster.storages().get(0).host().pause(TimeUnit.SECONDS.toNanos(4));
    String piece = "b".repeat(1 << 20);
    for (int i = 0; i < 3; i++) {
      succeed(begin(() -> append(piece)));
    }
    kill(begin(() -> append("c")));
    succeed(begin(this::sync));
    succeed(
        begin(() ->
            assertThat(vfs.files().read(handle, 3L * piece.length(), ByteBuffer.allocate(2)))
                .isOne()));
  }

  void readerFindsNoReplica() {
    pass(6);
    cluster.storages().get(0).kill(false);
    Call read = read("a");
    pass(LONG_S);
    cluster.storages().get(0).start();
    succeed(read);
  }

  void writerHoldsUpAnotherMount() {
    long session = mount.session();
    cluster.network().cut("mount1", "storage1");
    succeed(begin(() -> append("b")));
    succeed(begin(other, () -> Applications.write(other, Applications.open(other).handle(), "c")));
    assertThat(mount.session()).isEqualTo(session);
    cluster.network().mendAll();
    pass(2);
    cluster.network().cut("mount1", "storage1");
    kill(begin(this::sync));
    cluster.network().mendAll();
    assertThat(end(begin(this::sync))).as("the report of the loss").isEqualTo(ErrorCode.IO_ERROR);
  }

  void readerOfASegmentHoldsUpAnotherMount() {
    long session = mount.session();
    Applications.Task grow =
        () ->
            other
                .vfs()
                .files()
                .write(
                    Applications.open(other).handle(),
                    2 * SEGMENT_BYTES,
                    ByteBuffer.allocate(1),
                    true);
    succeed(begin(other, grow));
    cluster.network().cut("mount1", "storage1");
    Call read = begin(() -> vfs.files().read(handle, 2 * SEGMENT_BYTES, ByteBuffer.allocate(1)));
    pass(1);
    succeed(begin(other, () -> Applications.write(other, Applications.open(other).handle(), "b")));
    cluster.network().mendAll();
    succeed(read);
    assertThat(mount.session()).isEqualTo(session);
  }

  void killedWriteArrivesLate() {
    cluster.storages().get(1).kill(false);
    long released = mount.counters().get("leases_released");
    kill(begin(() -> vfs.files().write(handle, 0, ByteBuffer.wrap(new byte[] {'b'}), true)));
    cluster.storages().get(1).start();
    succeed(begin(this::sync));
    pass(1);
    assertThat(mount.counters().get("leases_released"))
        .as("releases, which drop the pages")
        .isGreaterThan(released);
    expect("b");
  }

  void readFollowsAKilledWrite() {
    cluster.storages().get(1).kill(false);
    kill(begin(() -> vfs.files().write(handle, 1, ByteBuffer.wrap(new byte[] {'b'}), true)));
    pass(1);
    Call read = begin(() -> assertThat(Applications.read(mount, handle)).isEqualTo("ab"));
    pass(1);
    cluster.storages().get(1).start();
    succeed(read);
    expect("ab");
  }

  private void append(String text) throws Outcome {
    vfs.files()
        .write(
            handle,
            Files.APPEND,
            ByteBuffer.wrap(ByteString.copyFromUtf8(text).toByteArray()),
            false);
  }

  private void df() {
    succeed(begin(vfs::statFilesystem), begin(() -> vfs.attributes(vfs.options().root())));
  }

  private void sync() throws Outcome {
    vfs.files().fsync(handle, true);
  }

  private void makeDirectory(String name) throws Outcome {
    vfs.makeDirectory(
        Caller.getDefaultInstance(), vfs.options().root(), ByteString.copyFromUtf8(name), 0755);
  }

  private void lock() throws Outcome {
    CompletableFuture<ErrorCode> done = new CompletableFuture<>();
    LockSpec all = new LockSpec(vfs.files().inode(handle), false, 1, 0, Long.MAX_VALUE, 1);
    vfs.locks().set(handle, all, LockAction.LOCK_WRITE, false, done::complete);
    mount.fibers().await(done, TimeUnit.HOURS.toNanos(1));
    assertThat(done).isCompletedWithValue(ErrorCode.OK);
  }

  private Call read(String text) {
    return begin(
        other,
        () ->
            assertThat(Applications.read(other, Applications.open(other).handle()))
                .isEqualTo(text));
  }

  private void expect(String text) {
    succeed(read(text));
  }

  private Call begin(Applications.Task task) {
    return begin(mount, task);
  }

  private static Call begin(MountNode on, Applications.Task task) {
    Call call = new Call();
    OperationLog operations = on.vfs().operations();
    Runnable serve =
        () -> {
          OperationLog.Slot slot = operations.enlist(() -> call.killed);
          slot.begin(OperationLog.Kind.GETATTR, 0, 1, on.host().nowNs());
          try {
            task.run();
            call.code = ErrorCode.OK;
          } catch (Outcome e) {
            call.code = e.code();
          } finally {
            operations.retire(slot);
          }
        };
    on.fibers().start(on.host(), "program", serve);
    return call;
  }

  private void kill(Call call) {
    pass(1);
    assertThat(call.code).as("the end of a call that should wait").isNull();
    call.killed = true;
    cluster.await("a killed call to end", 2, () -> call.code != null);
  }

  private ErrorCode end(Call call) {
    cluster.await("a call to end", 55, () -> call.code != null);
    return call.code;
  }

  private void succeed(Call... calls) {
    for (Call call : calls) {
      assertThat(end(call)).isEqualTo(ErrorCode.OK);
    }
  }

  private void pass(int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + TimeUnit.SECONDS.toNanos(seconds));
  }
}
