package io.lockstep.fs.vfs;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.calls.OperationLog.Kind;
import io.lockstep.fs.calls.OperationWaits;
import io.lockstep.fs.calls.Threads;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests that an operation ends in time, however many of its calls to master and members are slow.
 * Each call lasts 20 s, but for one that is never answered: the first, then the second, and so on.
 * Time is virtual.
 */
class OperationDeadlineTest {
  private static final long SLOW_NS = TimeUnit.SECONDS.toNanos(20);
  private static final long OPERATION_MAX_NS = TimeUnit.SECONDS.toNanos(35);
  private static final Set<String> ASKS_MEMBERS =
      Set.of("read", "write", "truncate", "setAttributes", "flush", "fsync", "allocate", "seek");
  private static final OpenMode TRUNCATE = new OpenMode(true, true, false, true, false);
  private static final Caller ROOT = Caller.getDefaultInstance();

  /** One system call. */
  private interface Operation {
    void run(ByteString name, long inode, long handle) throws Outcome;
  }

  private final ManualAgent time = new ManualAgent();
  private final Threads threads =
      new Threads(time, new OperationWaits(time::await, time, false), (name, loop) -> {});
  private final MountSession session =
      new MountSession(
          (request, payload, timeoutNs, onReply) -> {},
          time,
          Times.DEFAULT,
          ReplicationOptions.DEFAULT,
          threads.waits());
  private final MemoryVfs memory = new MemoryVfs();
  private final Contents inMemory = new MemoryContents(memory.master);
  private final Vfs vfs =
      new Vfs(
          new SlowMaster(),
          new SlowContents(),
          memory.locks(),
          VfsOptions.of(MemoryMaster.VOLUME, memory.master.root()),
          threads,
          Names.none(time));
  private final OperationLog.Slot slot = vfs.operations().enlist();
  private final long root = memory.master.root();

  /** The call that is never answered; 0 = all are answered at once. */
  private int hanging;

  private int calls;

  @AfterEach
  void close() {
    hanging = 0;
    vfs.operations().retire(slot);
    vfs.close();
    memory.close();
  }

  /** The answer to one more call of the operation. */
  private CompletableFuture<Void> call() {
    if (hanging == 0) {
      return CompletableFuture.completedFuture(null);
    }
    calls++;
    CompletableFuture<Void> answer = new CompletableFuture<>();
    if (calls != hanging) {
      time.schedule(SLOW_NS, () -> answer.complete(null));
    }
    return answer;
  }

  private final class SlowMaster implements MasterPort {
    @Override
    public Reply ask(Request request, long timeoutNs) throws Outcome {
      if (!time.await(call(), timeoutNs)) {
        throw new Outcome(ErrorCode.TIMED_OUT, "no master answers");
      }
      return memory.master.ask(request, timeoutNs);
    }

    @Override
    public Reply mutate(Request.Builder request, long timeoutNs) throws Outcome {
      return ask(request.build(), timeoutNs);
    }
  }

  /** Waits for members as real contents do, then uses bytes in memory. */
  private final class SlowContents implements Contents {
    @Override
    public FileContent open(Attributes attributes) {
      FileContent file = inMemory.open(attributes);
      InvocationHandler slow =
          (proxy, method, arguments) -> {
            if (ASKS_MEMBERS.contains(method.getName())) {
              session.await(call());
            }
            try {
              return method.invoke(file, arguments);
            } catch (InvocationTargetException e) {
              throw e.getCause();
            }
          };
      return (FileContent)
          Proxy.newProxyInstance(
              getClass().getClassLoader(), new Class<?>[] {FileContent.class}, slow);
    }

    @Override
    public Attributes overlay(Attributes fromMaster) {
      return inMemory.overlay(fromMaster);
    }

    @Override
    public int readObject(FileId object, long offset, ByteBuffer target) throws Outcome {
      return inMemory.readObject(object, offset, target);
    }
  }

  /**
   * Runs the operation again and again: first its first call is not answered, then its second.
   * Returns how many calls it has.
   */
  private int endsInTime(Kind kind, Operation operation) throws Outcome {
    int round = 0;
    do {
      round++;
      ByteString name = ByteString.copyFromUtf8(kind + "-" + round);
      long inode = vfs.makeNode(ROOT, root, name, FileType.REGULAR, 0644, 0).getInode();
      long handle = kind == Kind.OPEN ? 0 : vfs.files().open(ROOT, inode, OpenMode.READ_WRITE);
      calls = 0;
      hanging = round;
      long startNs = time.nowNs();
      slot.begin(kind, inode, 1, startNs);
      ErrorCode code = ErrorCode.OK;
      try {
        operation.run(name, inode, handle);
      } catch (Outcome e) {
        code = e.code();
      }
      slot.end(code.isOk(), time.nowNs());
      hanging = 0;
      assertThat(time.nowNs() - startNs)
          .as("%s, whose call %d of %d is not answered", kind, round, calls)
          .isLessThanOrEqualTo(OPERATION_MAX_NS);
      assertThat(code).isEqualTo(calls < round && calls < 2 ? ErrorCode.OK : ErrorCode.TIMED_OUT);
    } while (calls >= round);
    return calls;
  }

  @Test
  void openThatAlsoTruncates() throws Outcome {
    int calls =
        endsInTime(Kind.OPEN, (name, inode, handle) -> vfs.files().open(ROOT, inode, TRUNCATE));
    assertThat(calls).isEqualTo(2);
  }

  @Test
  void operationInStepsHasItsWholeTimeForEach() {
    slot.begin(Kind.FALLOCATE, 1, 1, time.nowNs());
    time.advance(20_000);
    session.onProgress();
    assertThat(session.operationLeftNs()).isEqualTo(Times.DEFAULT.operationNs());
  }

  @Test
  void rename() throws Outcome {
    ByteString other = ByteString.copyFromUtf8("other");
    endsInTime(Kind.RENAME, (name, inode, handle) -> vfs.rename(ROOT, root, name, root, other));
  }

  @Test
  void writeUnderSync() throws Outcome {
    endsInTime(
        Kind.WRITE,
        (name, inode, handle) -> vfs.files().write(handle, 0, ByteBuffer.allocate(1), true));
  }

  @Test
  void fsync() throws Outcome {
    endsInTime(Kind.FSYNC, (name, inode, handle) -> vfs.files().fsync(handle, true));
  }

  /** Returns for how many seconds the operation waited in vain. */
  private long waitInVain(Kind kind, long inode) {
    slot.begin(kind, inode, 1, time.nowNs());
    long leftNs = threads.waits().leftNs(Times.DEFAULT.operationNs());
    time.pass(leftNs);
    slot.onFailed(time.nowNs());
    slot.end(false, time.nowNs());
    return TimeUnit.NANOSECONDS.toSeconds(leftNs);
  }

  /** The kernel sends each change of a directory when the one before it has ended. */
  @Test
  void changesThatWaitedInTheKernelFailSoonAfterTheFirst() {
    assertThat(waitInVain(Kind.MKDIR, root)).isEqualTo(30);
    for (int i = 0; i < 30; i++) {
      assertThat(waitInVain(Kind.CREATE, root)).isEqualTo(1);
    }
    assertThat(waitInVain(Kind.CREATE, root)).as("for a program that retries").isEqualTo(30);
  }

  /** The kernel holds the lock of a file during a write, and needs it for fsync and close, too. */
  @Test
  void writersThatWaitedInTheKernelFailSoonAfterTheFirst() {
    assertThat(waitInVain(Kind.WRITE, root + 1)).isEqualTo(30);
    for (Kind kind : List.of(Kind.WRITE, Kind.FSYNC, Kind.SETATTR, Kind.FLUSH)) {
      assertThat(waitInVain(kind, root + 1)).as("%s", kind).isEqualTo(1);
    }
    slot.begin(Kind.WRITE, root + 1, 1, time.nowNs());
    slot.keepWholeTime();
    assertThat(threads.waits().leftNs(OPERATION_MAX_NS)).isEqualTo(OPERATION_MAX_NS);
    slot.end(true, time.nowNs());
  }

  @Test
  void otherOperationsKeepTheirTimeAfterOneHasFailed() {
    assertThat(waitInVain(Kind.MKDIR, root)).isEqualTo(30);
    assertThat(waitInVain(Kind.READ, root + 1)).as("another inode").isEqualTo(30);
    assertThat(waitInVain(Kind.WRITE, root + 1)).as("a write after a read").isEqualTo(30);
    time.pass(TimeUnit.SECONDS.toNanos(1));
    assertThat(waitInVain(Kind.READ, root + 1)).as("after a pause").isEqualTo(30);
  }

  /** Clean-up after the deadline still reaches the master. */
  @Test
  void lateOperationHasASecondLeft() {
    slot.begin(Kind.OPEN, 1, 1, time.nowNs());
    time.pass(2 * OPERATION_MAX_NS);
    assertThat(threads.waits().leftNs(OPERATION_MAX_NS)).isEqualTo(TimeUnit.SECONDS.toNanos(1));
    slot.end(false, time.nowNs());
    assertThat(threads.waits().leftNs(OPERATION_MAX_NS)).isEqualTo(OPERATION_MAX_NS);
  }
}
