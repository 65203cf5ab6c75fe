package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.ManualAgent;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.store.Generations;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What may enter the log, and what becomes of an entry that nobody can read. */
class ReplicatedStateTest {
  @TempDir Path directory;

  private final List<String> failures = new ArrayList<>();
  private ReplicatedState state;

  @BeforeEach
  void make() throws IOException {
    Checkpoints checkpoints = new Checkpoints(directory.resolve("state"));
    Generations generations = new Generations();
    state =
        new ReplicatedState(
            generations,
            checkpoints,
            directory.resolve("raft"),
            new Events(),
            new CheckpointInstall(
                generations,
                checkpoints,
                address -> null,
                new ManualAgent(),
                InstallRules.PRODUCTION,
                step -> {}));
  }

  private final class Events implements QuietEvents {
    @Override
    public List<Reply> apply(KvTransaction transaction, LogEntry entry, long index) {
      throw new AssertionError("executed");
    }

    @Override
    public void onFailure(String what, Throwable failure) {
      failures.add(what + ": " + failure.getMessage());
    }
  }

  private static RaftClientRequest request(Message message) {
    return RaftClientRequest.newBuilder()
        .setClientId(ClientId.randomId())
        .setServerId(RaftPeerId.valueOf("m1"))
        .setGroupId(RaftGroupId.randomId())
        .setMessage(message)
        .setType(RaftClientRequest.writeRequestType())
        .build();
  }

  @Test
  void whatIsNoProposalOfThisMasterIsRefusedBeforeItIsLogged() {
    assertThat(state.startTransaction(request(Message.valueOf("no entry"))).getException())
        .hasMessageContaining("only a master");
    Proposal proposal =
        new Proposal(
            LogEntry.newBuilder().setVersion(1).build(),
            new ReplicatedLog.Handler() {
              @Override
              public void onExecuted(List<Reply> replies) {}

              @Override
              public void onFailed(ErrorCode code, String message) {}
            });
    assertThat(state.startTransaction(request(proposal)).getException()).isNull();
  }

  /** Returns why the master stops at this entry. */
  private String failureAt(ByteString bytes) {
    LogEntryProto entry =
        LogEntryProto.newBuilder()
            .setTerm(1)
            .setIndex(17)
            .setStateMachineLogEntry(StateMachineLogEntryProto.newBuilder().setLogData(bytes))
            .build();
    TransactionContext transaction =
        TransactionContext.newBuilder().setStateMachine(state).setLogEntry(entry).build();
    assertThat(state.applyTransaction(transaction)).isCompletedExceptionally();
    assertThat(failures).hasSize(1);
    return failures.get(0);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void operationOfANewerVersionStopsTheMaster(boolean mutation) {
    LogOperation.Builder unknown = LogOperation.newBuilder();
    if (mutation) {
      unknown.setMutation(Request.getDefaultInstance());
    }
    LogEntry entry = LogEntry.newBuilder().setVersion(1).addOperations(unknown).build();
    assertThat(failureAt(ByteString.copyFrom(entry.toByteArray()))).endsWith("upgrade this master");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void unknownLevelStopsTheMaster(boolean skippedTheRaise) {
    int unknown = FeatureLevel.HIGHEST + 1;
    LogEntry.Builder entry = LogEntry.newBuilder().setVersion(unknown);
    if (!skippedTheRaise) {
      entry.setVersion(1).addOperationsBuilder().getRaiseLevelBuilder().setLevel(unknown);
    }
    assertThat(failureAt(ByteString.copyFrom(entry.build().toByteArray())))
        .endsWith("upgrade this master");
  }

  @Test
  void entryThatCannotBeReadStopsTheMasterAndIsNamed() {
    assertThat(failureAt(ByteString.copyFromUtf8("no entry")))
        .contains("entry 17 of the log in " + directory.resolve("raft"))
        .contains("damaged");
  }

  @Test
  void masterThatWasRemovedSaysSo() {
    state.notifyServerShutdown(
        RoleInfoProto.newBuilder().setRole(RaftPeerRole.CANDIDATE).build(), false);
    assertThat(failures)
        .containsExactly(
            "the other masters have removed this one: if it is started again, it joins them again");
  }
}
