package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Two hard mounts, of which the first one goes away and returns. Confined to the simulation and its
 * fibers.
 */
abstract class ReturnStage implements AutoCloseable {
  static final Caller ROOT = Caller.getDefaultInstance();

  interface Call<T> {
    T run() throws Outcome;
  }

  final Cluster cluster;
  final MountNode away;
  final MountNode other;
  final long root;
  final Delays delays = new Delays();

  /** The requests that the master executes without an answer. */
  Predicate<Request> unanswered = request -> false;

  /** Those that it ignores. */
  Predicate<Request> ignored = request -> false;

  /** Those that vanish without any reply. */
  Predicate<Request> swallowed = request -> false;

  /** What a mount hears instead of those answers. */
  ErrorCode failure = ErrorCode.BUSY;

  ReturnStage() {
    this(1, Variants.production());
  }

  ReturnStage(int replicas, Variants variants) {
    cluster =
        new Cluster(
            1,
            replicas,
            2,
            variants.withPeers(
                (_, peers) -> delays.delaying(address -> lossy(peers.peer(address)))));
    cluster.start();
    away = cluster.mounts().get(0);
    other = cluster.mounts().get(1);
    root = away.vfs().options().root();
    pass(1);
  }

  private Peer lossy(Peer peer) {
    return (request, payload, timeoutNs, onReply) -> {
      Reply lost = Replies.failure(failure, "lost");
      if (swallowed.test(request)) {
        payload.release();
      } else if (ignored.test(request)) {
        onReply.onReply(lost, Payload.EMPTY);
      } else if (unanswered.test(request)) {
        peer.call(request, payload, timeoutNs, (reply, body) -> onReply.onReply(lost, body));
      } else {
        peer.call(request, payload, timeoutNs, onReply);
      }
    };
  }

  @Override
  public void close() {
    cluster.close();
  }

  // ---- outages

  void cut() {
    cluster.network().cut("mount1", "master");
  }

  void expire() {
    cut();
    long session = away.session();
    pass(12);
    assertThat(isOpen(session)).isFalse();
  }

  boolean isOpen(long session) {
    return cluster.masters().catalogue(catalogue -> catalogue.session(session) != null);
  }

  void mend() {
    cluster.network().mendAll();
    pass(4);
  }

  void restartMaster(int downSeconds) {
    cluster.masters().nodes().get(0).host().crash();
    pass(downSeconds);
    cluster.masters().nodes().get(0).start();
  }

  void pass(int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + TimeUnit.SECONDS.toNanos(seconds));
  }

  Reply order(Request.Builder request) {
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    cluster.ask(
        cluster.masters().leaderAddress(),
        request.build(),
        (Reply answer) -> reply.complete(answer));
    assertThat(Replies.code(end(reply))).as(reply.join().getMessage()).isEqualTo(ErrorCode.OK);
    return reply.join();
  }

  // ---- programs

  static <T> CompletableFuture<T> begin(MountNode mount, Call<T> call) {
    CompletableFuture<T> result = new CompletableFuture<>();
    OperationLog operations = mount.vfs().operations();
    Runnable serve =
        () -> {
          OperationLog.Slot slot = operations.enlist(() -> false);
          slot.begin(OperationLog.Kind.GETATTR, 0, 1, mount.host().nowNs());
          try {
            result.complete(call.run());
          } catch (Outcome e) {
            result.completeExceptionally(e);
          } finally {
            operations.retire(slot);
          }
        };
    mount.fibers().start(mount.host(), "program", serve);
    return result;
  }

  boolean succeeds(CompletableFuture<?> call) {
    cluster.await("a call to end", 15, call::isDone);
    return !call.isCompletedExceptionally();
  }

  <T> T end(CompletableFuture<T> call) {
    if (!succeeds(call)) {
      Throwable failure = call.handle((value, thrown) -> thrown).join();
      throw new AssertionError("a call has failed: " + failure, failure);
    }
    return call.join();
  }

  void run(MountNode mount, Applications.Task task) {
    end(
        begin(
            mount,
            () -> {
              task.run();
              return true;
            }));
  }

  static ByteString name(String text) {
    return ByteString.copyFromUtf8(text);
  }

  long open(MountNode mount, String file) {
    Files files = mount.vfs().files();
    return end(begin(mount, () -> files.create(ROOT, root, name(file), 0644, OpenMode.READ_WRITE)))
        .handle();
  }

  CompletableFuture<Attributes> mkdir(MountNode mount, String directory) {
    return begin(mount, () -> mount.vfs().makeDirectory(ROOT, root, name(directory), 0755));
  }

  boolean exists(MountNode mount, String entry) {
    return succeeds(begin(mount, () -> mount.vfs().lookup(root, name(entry))));
  }

  /** Makes changes in a row, until the first mount holds the top directory. */
  void getDelegation() {
    for (int i = 0; i < 12; i++) {
      String directory = "early" + cluster.time().nowNs() + "-" + i;
      exists(away, directory);
      end(mkdir(away, directory));
    }
    assertThat(away.vfs().counters().get("delegations_held")).isPositive();
  }

  /** The first mount is cut off, and still makes the directory "late". */
  void queueDirectory() {
    getDelegation();
    exists(away, "late");
    cut();
    end(mkdir(away, "late"));
  }

  LockSpec firstByte(MountNode mount, long handle) {
    return new LockSpec(
        end(begin(mount, () -> mount.vfs().files().inode(handle))), false, 1, 0, 1, 1);
  }

  CompletableFuture<ErrorCode> ask(
      MountNode mount, long handle, LockAction action, boolean blocking) {
    CompletableFuture<ErrorCode> done = new CompletableFuture<>();
    LockSpec spec = firstByte(mount, handle);
    run(mount, () -> mount.vfs().locks().set(handle, spec, action, blocking, done::complete));
    return done;
  }

  void set(MountNode mount, long handle, LockAction action) {
    assertThat(end(ask(mount, handle, action, false))).isEqualTo(ErrorCode.OK);
  }

  long lock(MountNode mount, String file) {
    long handle = open(mount, file);
    set(mount, handle, LockAction.LOCK_WRITE);
    return handle;
  }

  void assertKept(long handle, String file) {
    run(away, () -> Applications.write(away, handle, "kept"));
    assertThat(end(ask(other, open(other, file), LockAction.LOCK_WRITE, false)))
        .isEqualTo(ErrorCode.WOULD_BLOCK);
  }

  void assertLost(long handle) {
    CompletableFuture<String> read = begin(away, () -> Applications.read(away, handle));
    assertThat(succeeds(read)).as("a read under a lost lock").isFalse();
    // A lost write fails the read, too (P45).
    assertThatThrownBy(read::join).hasMessageContaining("a lock of this descriptor was lost");
  }
}
