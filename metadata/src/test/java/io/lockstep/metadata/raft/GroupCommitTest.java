package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetXattr;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;

class GroupCommitTest {
  /** After a kill, Ratis cannot read a log whose last segment has a larger entry. */
  private static final int READABLE_BYTES_MAX = 1 << 20;

  private final List<Boolean> woken = new ArrayList<>();
  private final ManualAgent agent =
      new ManualAgent() {
        @Override
        public void scheduleLazily(Runnable task, BooleanSupplier urgent) {
          schedule(0, task);
          woken.add(urgent.getAsBoolean());
        }
      };
  private final List<LogEntry> entries = new ArrayList<>();
  private final GroupCommit commit = new GroupCommit(agent, new Log(), 1);

  private Reply submit(int bytes) {
    List<Reply> replies = new ArrayList<>();
    SetXattr large = SetXattr.newBuilder().setValue(ByteString.copyFrom(new byte[bytes])).build();
    commit.submit(
        LogOperation.newBuilder().setMutation(Request.newBuilder().setSetXattr(large)),
        replies::add);
    agent.settle();
    return replies.isEmpty() ? null : replies.get(0);
  }

  @Test
  void entriesStayReadableHoweverLargeTheirOperationsAre() {
    for (int i = 0; i < 10; i++) {
      assertThat(submit(300_000)).as("it waits for the log").isNull();
    }
    while (executed < entries.size()) {
      executeNext();
    }
    assertThat(entries.stream().mapToInt(LogEntry::getOperationsCount).sum()).isEqualTo(10);
    assertThat(entries).hasSizeLessThan(10);
    assertThat(entries).allMatch(entry -> entry.getSerializedSize() < READABLE_BYTES_MAX);
  }

  @Test
  void endOfAnEntryWakesTheAgentOnlyForWaitingOperations() {
    submit(READABLE_BYTES_MAX);
    submit(1);
    submit(1);
    executeNext();
    executeNext();
    assertThat(woken).containsExactly(true, false);
  }

  @Test
  void operationThatFitsInNoEntryIsRefused() {
    assertThat(Replies.code(submit(READABLE_BYTES_MAX))).isEqualTo(ErrorCode.BAD_REQUEST);
    assertThat(entries).isEmpty();
  }

  @Test
  void sessionThatFloodsKeepsItsOrderAndDelaysNoOther() {
    for (int sequence = 1; sequence <= 1000; sequence++) {
      submitChange(1, sequence);
    }
    submitChange(2, 1);
    agent.settle();
    assertThat(entries.get(0).getOperationsList())
        .hasSize(GroupCommit.SHARE_MAX + 1)
        .anyMatch(operation -> operation.getSession() == 2);
    while (executed < entries.size()) {
      executeNext();
    }
    assertThat(entries)
        .flatExtracting(LogEntry::getOperationsList)
        .filteredOn(operation -> operation.getSession() == 1)
        .extracting(LogOperation::getSequence)
        .hasSize(1000)
        .isSorted();
  }

  private void submitChange(long session, long sequence) {
    LogOperation.Builder change =
        LogOperation.newBuilder().setMutation(Request.getDefaultInstance());
    commit.submit(change.setSession(session).setSequence(sequence), reply -> {});
  }

  // ---- the log

  private final List<ReplicatedLog.Handler> handlers = new ArrayList<>();
  private int executed;

  private void executeNext() {
    int count = entries.get(executed).getOperationsCount();
    handlers.get(executed++).onExecuted(Collections.nCopies(count, Replies.OK));
    agent.settle();
  }

  private final class Log implements ReplicatedLog {
    @Override
    public void propose(LogEntry entry, Handler handler) {
      entries.add(entry);
      handlers.add(handler);
    }

    @Override
    public long cluster() {
      return 1;
    }

    @Override
    public void start() {}

    @Override
    public KvStore.Snapshot snapshot() {
      return null;
    }

    @Override
    public long appliedIndex() {
      return executed;
    }

    @Override
    public void close() {}
  }
}
