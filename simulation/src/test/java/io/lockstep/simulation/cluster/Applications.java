package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.message.Caller;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Runs applications that use one file of a simulated cluster, for tests that set the order of
 * events themselves. Confined to the thread of the simulation.
 */
final class Applications {
  static final ByteString NAME = ByteString.copyFromUtf8("file");

  interface Task {
    void run() throws Outcome;
  }

  private final Cluster cluster;
  private final List<ErrorCode> codes = new ArrayList<>();

  Applications(Cluster cluster) {
    this.cluster = cluster;
  }

  /**
   * Starts the task as an application of that mount. Each of its waits has a deadline, even on a
   * hard mount.
   */
  void on(MountNode mount, Task task) {
    mount
        .fibers()
        .start(
            mount.host(),
            mount.host().name() + ".1",
            () -> {
              try {
                task.run();
                codes.add(ErrorCode.OK);
              } catch (Outcome e) {
                codes.add(e.code());
              }
            });
  }

  /** Starts the task as one system call, for which a hard mount waits without a deadline. */
  void asOneCall(MountNode mount, Task task) {
    OperationLog operations = mount.vfs().operations();
    on(
        mount,
        () -> {
          OperationLog.Slot slot = operations.enlist(() -> false);
          slot.begin(OperationLog.Kind.GETATTR, 0, 1, mount.host().nowNs());
          try {
            task.run();
          } finally {
            operations.retire(slot);
          }
        });
  }

  /** Waits until this many applications have ended in all. */
  void await(int count) {
    cluster.await("an application to be done", 60, () -> codes.size() == count);
  }

  /** How the applications have ended, in that order. */
  List<ErrorCode> codes() {
    return codes;
  }

  static Files.Created open(MountNode mount) throws Outcome {
    long root = mount.vfs().options().root();
    return mount
        .vfs()
        .files()
        .create(Caller.getDefaultInstance(), root, NAME, 0644, OpenMode.READ_WRITE);
  }

  static void write(MountNode mount, long handle, String text) throws Outcome {
    mount.vfs().files().write(handle, 0, ByteBuffer.wrap(text.getBytes(UTF_8)), false);
    mount.vfs().files().flush(handle);
  }

  static String read(MountNode mount, long handle) throws Outcome {
    ByteBuffer bytes = ByteBuffer.allocate(100);
    int count = mount.vfs().files().read(handle, 0, bytes);
    return new String(bytes.array(), 0, count, UTF_8);
  }
}
