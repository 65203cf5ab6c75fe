package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.RaftMessage;
import io.lockstep.wire.message.RaftMessage.Kind;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.Message;

/**
 * One real master, for which a test plays the others. So no election disturbs a scene, however slow
 * the machine is. Master m1 leads the odd terms, and m3 the even ones. Confined to its test.
 */
final class LoneMaster implements RealMasters.Observer, AutoCloseable {
  /** The entry that names the masters. */
  static final TermIndex FIRST = TermIndex.valueOf(1, 0);

  /** A reply, and Ratis' message in it. */
  record Answer(Reply reply, ByteString message) {
    /** Whether it tells a leader that this master has the entries up to that index. */
    boolean confirms(long index) throws IOException {
      AppendEntriesReplyProto append = AppendEntriesReplyProto.parseFrom(message);
      return append.getServerReply().getSuccess()
          && Math.max(append.getMatchIndex(), append.getFollowerCommit()) >= index;
    }

    boolean grants() throws IOException {
      return RequestVoteReplyProto.parseFrom(message).getServerReply().getSuccess();
    }
  }

  final FaultyMachine machine = new FaultyMachine();
  final RealMasters masters = new RealMasters(1000, this);

  /** The terms in which it has asked for a vote, but for the trial before an election. */
  final List<Long> candidacies = new CopyOnWriteArrayList<>();

  /** Whether the others encourage it to begin an election. They never elect it. */
  volatile boolean passesTrial;

  private final AtomicLong orders = new AtomicLong();
  private final String name;

  private LoneMaster(String name) throws IOException {
    this.name = name;
    masters.start(name);
  }

  /** The only master of its cluster, which therefore leads. */
  static LoneMaster leader() throws IOException {
    LoneMaster lone = new LoneMaster("m1");
    lone.masters.write(1);
    return lone;
  }

  /** One of three masters, with the entry {@link #FIRST}. */
  static LoneMaster follower() throws IOException {
    LoneMaster lone = new LoneMaster("m2");
    RaftConfigurationProto.Builder group = RaftConfigurationProto.newBuilder();
    for (String each : List.of("m1", "m2", "m3")) {
      group.addPeers(
          RaftPeerProto.newBuilder()
              .setId(ByteString.copyFromUtf8(each))
              .setAddress(each)
              .setStartupRole(RaftPeerRole.FOLLOWER));
    }
    lone.awaitConfirmed(
        AppendEntriesRequestProto.newBuilder()
            .setLeaderTerm(1)
            .setLeaderCommit(-1)
            .addEntries(LogEntryProto.newBuilder().setTerm(1).setConfigurationEntry(group)));
    return lone;
  }

  /** An append of the leader of that term, with so many new entries. It commits none. */
  static AppendEntriesRequestProto.Builder entries(long term, TermIndex previous, int count) {
    AppendEntriesRequestProto.Builder append =
        AppendEntriesRequestProto.newBuilder()
            .setLeaderTerm(term)
            .setLeaderCommit(-1)
            .setPreviousLog(previous.toProto());
    ByteString empty =
        ByteString.copyFrom(LogEntry.newBuilder().setVersion(1).build().toByteArray());
    for (int i = 1; i <= count; i++) {
      append
          .addEntriesBuilder()
          .setTerm(term)
          .setIndex(previous.getIndex() + i)
          .setStateMachineLogEntry(
              StateMachineLogEntryProto.newBuilder()
                  .setClientId(ByteString.copyFrom(new byte[16]))
                  .setLogData(empty));
    }
    return append;
  }

  CompletableFuture<Answer> send(AppendEntriesRequestProto.Builder append) {
    long term = append.getLeaderTerm();
    return send(term, Kind.APPEND_ENTRIES, append.setServerRequest(from(term)).build());
  }

  Answer ask(AppendEntriesRequestProto.Builder append) {
    return Await.join(send(append));
  }

  /** Repeats an append, as a leader does. */
  void awaitConfirmed(AppendEntriesRequestProto.Builder append) {
    long last = append.getEntriesList().getLast().getIndex();
    Await.until("entry " + last + " is confirmed", () -> ask(append).confirms(last));
  }

  CompletableFuture<Answer> askForVote(long term, TermIndex last) {
    return send(
        term,
        Kind.REQUEST_VOTE,
        RequestVoteRequestProto.newBuilder()
            .setServerRequest(from(term))
            .setCandidateTerm(term)
            .setCandidateLastEntry(last.toProto())
            .build());
  }

  /** The leader of that entry's term passes on its lead. */
  Answer askToTakeOver(TermIndex last) {
    return Await.join(
        send(
            last.getTerm(),
            Kind.START_ELECTION,
            StartLeaderElectionRequestProto.newBuilder()
                .setServerRequest(from(last.getTerm()))
                .setLeaderLastEntry(last.toProto())
                .build()));
  }

  Answer askToInstall(TermIndex firstKept) {
    InstallSnapshotRequestProto.Builder install =
        InstallSnapshotRequestProto.newBuilder()
            .setServerRequest(from(firstKept.getTerm()))
            .setLeaderTerm(firstKept.getTerm());
    install.getNotificationBuilder().setFirstAvailableTermIndex(firstKept.toProto());
    return Await.join(send(firstKept.getTerm(), Kind.INSTALL_SNAPSHOT, install.build()));
  }

  private RaftRpcRequestProto from(long term) {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(ByteString.copyFromUtf8(leaderOf(term)))
        .setReplyId(ByteString.copyFromUtf8(name))
        .setRaftGroupId(
            RaftGroupIdProto.newBuilder()
                .setId(machine.ratis().division().getMemberId().getGroupId().toByteString()))
        .build();
  }

  private static String leaderOf(long term) {
    return term % 2 == 1 ? "m1" : "m3";
  }

  private CompletableFuture<Answer> send(long term, Kind kind, Message message) {
    RaftMessage head =
        RaftMessage.newBuilder()
            .setKind(kind)
            .setMaster(leaderOf(term))
            .setOrder(orders.incrementAndGet())
            .build();
    RaftFrame frame = new RaftFrame(head, message.toByteArray());
    CompletableFuture<Answer> answer = new CompletableFuture<>();
    masters
        .peer(name)
        .call(
            Request.newBuilder().setRaftMessage(frame.sentHead()).build(),
            frame.sentPayload(),
            Await.DEADLINE_NS,
            (reply, payload) -> {
              answer.complete(new Answer(reply, ByteString.copyFrom(payload.toByteArray())));
              payload.release();
            });
    return answer;
  }

  @Override
  public void onStarted(String started, MasterRaft master) throws IOException {
    machine.onStarted(master);
  }

  @Override
  public Peer between(String from, String to, Peer link) {
    return (request, payload, timeoutNs, onReply) -> {
      byte[] message = payload.toByteArray();
      payload.release();
      if (request.getRaftMessage().getKind() == Kind.REQUEST_VOTE && onAskedForVote(message)) {
        RequestVoteReplyProto granted =
            RequestVoteReplyProto.newBuilder()
                .setServerReply(
                    RaftRpcReplyProto.newBuilder()
                        .setReplyId(ByteString.copyFromUtf8(to))
                        .setSuccess(true))
                .build();
        onReply.onReply(
            Replies.OK, RaftFrame.of(Kind.REQUEST_VOTE, granted.toByteArray()).sentPayload());
      } else {
        onReply.onReply(Replies.failure(ErrorCode.DISCONNECTED, "down"), Payload.EMPTY);
      }
    };
  }

  /** Returns whether the vote is granted. */
  private boolean onAskedForVote(byte[] message) {
    try {
      RequestVoteRequestProto vote = RequestVoteRequestProto.parseFrom(message);
      if (!vote.getPreVote()) {
        candidacies.add(vote.getCandidateTerm());
      }
      return vote.getPreVote() && passesTrial;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() throws IOException {
    machine.heal();
    List<String> failures = List.copyOf(masters.stopped.values());
    masters.close();
    assertThat(failures).as("why the master has stopped").isEmpty();
  }
}
