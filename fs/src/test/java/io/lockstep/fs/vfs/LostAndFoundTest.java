package io.lockstep.fs.vfs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SystemClock;
import io.lockstep.fs.behind.ClosedCopies;
import io.lockstep.fs.behind.QueuedXattrs;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.fs.calls.Threads;
import io.lockstep.replication.session.Waits;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayDeque;
import java.util.Queue;
import org.junit.jupiter.api.Test;

class LostAndFoundTest {
  private final MemoryMaster state = new MemoryMaster();
  private final Queue<Runnable> started = new ArrayDeque<>();
  private boolean full = true;

  private final MasterPort master =
      new MasterPort() {
        @Override
        public Reply ask(Request request, long timeoutNs) throws Outcome {
          return state.ask(request, timeoutNs);
        }

        @Override
        public Reply mutate(Request.Builder request, long timeoutNs) throws Outcome {
          if (full) {
            throw new Outcome(ErrorCode.NO_SPACE, "the disks are full");
          }
          throw new IllegalStateException("a bug");
        }
      };

  /** A copy that stayed in the queue would make each upgrade of the mount fail. */
  @Test
  void retryThatThrowsLeavesTheQueue() {
    Threads threads = Threads.of(SystemClock.INSTANCE, Waits.PARK, (_, task) -> started.add(task));
    try (MemoryLockd lockd = new MemoryLockd()) {
      Vfs vfs =
          new Vfs(
              master,
              new MemoryContents(state),
              lockd.locks(),
              VfsOptions.of(MemoryMaster.VOLUME, state.root()),
              threads,
              Names.none(SystemClock.INSTANCE));
      started.clear();
      ClosedCopies.Copy copy =
          new ClosedCopies.Copy(
              CreateInode.getDefaultInstance(),
              Attributes.getDefaultInstance(),
              QueuedXattrs.NONE,
              ByteString.EMPTY,
              null);
      var ended = vfs.rescue(copy, state.root());
      started.remove().run();
      assertThat(ended).isDone();
      assertThat(vfs.hasWaitingRescues()).isTrue();

      full = false;
      assertThatThrownBy(started.remove()::run).hasMessage("a bug");
      assertThat(vfs.hasWaitingRescues()).isFalse();
    }
  }
}
