package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SystemClock;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.Calls;
import io.lockstep.wire.LocalPeer;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.JoinMasters;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.OpenCheckpoint;
import io.lockstep.wire.message.RaftMessage;
import io.lockstep.wire.message.RemoveMaster;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Real logs grow from one master to three, while the network fails at the worst moments. */
@Tag("long")
@Execution(ExecutionMode.CONCURRENT)
class GrowingGroupTest {

  /** Longer than any master waits for its leader. */
  private static final Duration SILENCE = Duration.ofNanos(4 * ElectionBackoff.ELECTION_NS);

  @TempDir private Path directory;
  private final Map<String, MasterRaft> masters = new ConcurrentHashMap<>();
  private final List<String> stopped = new CopyOnWriteArrayList<>();
  private volatile BooleanSupplier isCut = () -> false;
  private final AtomicBoolean losesAnswer = new AtomicBoolean();
  private final AtomicBoolean breaksAppender = new AtomicBoolean();
  private long snapshotEntries = RaftOptions.SNAPSHOT_ENTRIES;
  private MasterRaft first;
  private volatile boolean refusesParts;
  private volatile Executor answers = Runnable::run;
  private volatile Supplier<CompletableFuture<Calls.Answer>> repeatInstall;
  private final AtomicInteger refusedParts = new AtomicInteger();

  @BeforeEach
  void secondMasterFollowsWithoutAVote() throws IOException {
    first = start("m1");
    Await.until("m1 leads", first::leads);
    MasterRaft second = start("m2");
    Await.until("m2 joins", () -> Replies.isOk(join("m2").get()));
    Await.until("m2 knows its group", () -> second.masterAddresses().size() == 2);
  }

  @AfterEach
  void stop() throws IOException {
    for (MasterRaft master : masters.values()) {
      master.close();
    }
  }

  @Test
  void masterWithoutAVoteWaitsForItsLeader() throws IOException {
    // Only the leader that has added it knows that it is new.
    MasterRaft second = masters.get("m2:1");
    long before = first.appliedIndex();
    first.close();
    first = start("m1");
    Await.until("m2 follows the new term", () -> first.leads() && second.appliedIndex() > before);
    isCut = () -> true;
    Await.during(SILENCE, () -> assertThat(stopped).isEmpty());
  }

  /** A new term begins a new file of the log, and only whole files are deleted. */
  @Test
  void masterCatchesUpIfItsCheckpointEndsWhereTheLeadersLogBegins() throws Exception {
    snapshotEntries = 1;
    masters.get("m2:1").close();
    MasterRaft second = start("m2");
    beginTerm();
    Await.until("m2 has caught up", () -> second.appliedIndex() == first.appliedIndex());
    isCut = () -> true;
    beginTerm();
    assertThat(logStart()).isEqualTo(second.appliedIndex() + 1);
    isCut = () -> false;
    Await.until("m2 has caught up", () -> second.appliedIndex() == first.appliedIndex());
  }

  @Test
  void leaderKeepsItsLogUntilAnInstallHasEnded() throws Exception {
    snapshotEntries = 1;
    isCut = () -> true;
    beginTerm();
    beginTerm();
    refusesParts = true;
    isCut = () -> false;
    Await.until("a part is refused twice", () -> refusedParts.get() > 1);
    long installed = newestCheckpoint();
    logEntries();
    assertThat(newestCheckpoint()).as("the log is deleted up to it").isEqualTo(installed);

    refusesParts = false;
    Await.until(
        "m2 has caught up", () -> masters.get("m2:1").appliedIndex() == first.appliedIndex());
    Await.until(
        "a newer checkpoint",
        () -> {
          logEntries();
          return newestCheckpoint() > installed;
        });
  }

  /** Ratis stores the list of masters anew whenever it has forgotten it for a moment. */
  @Test
  void requestToInstallLeavesAKnownGroupAlone() throws Exception {
    snapshotEntries = 1;
    isCut = () -> true;
    beginTerm();
    beginTerm();
    isCut = () -> false;
    logEntries();
    Await.until(
        "m2 has caught up", () -> masters.get("m2:1").appliedIndex() == first.appliedIndex());
    logEntries();
    Await.until(
        "m2 has caught up", () -> masters.get("m2:1").appliedIndex() == first.appliedIndex());
    try (Stream<Path> files = Files.walk(directory.resolve("m2/raft"))) {
      Path group = files.filter(file -> file.endsWith("raft-meta.conf")).findAny().orElseThrow();
      Files.setLastModifiedTime(group, FileTime.fromMillis(0));
      assertThat(Replies.code(repeatInstall.get().get().reply())).isEqualTo(ErrorCode.OK);
      assertThat(Files.getLastModifiedTime(group).toMillis()).isZero();
    }
  }

  private long newestCheckpoint() throws Exception {
    Request open =
        Request.newBuilder().setOpenCheckpoint(OpenCheckpoint.getDefaultInstance()).build();
    return ask(open).get().getOpenCheckpoint().getIndex();
  }

  /** Ratis takes the checkpoint of one entry before it executes the next. */
  private void logEntries() {
    for (int i = 0; i < 3; i++) {
      long before = first.appliedIndex();
      first.propose(
          LogEntry.newBuilder().setVersion(1).build(),
          new ReplicatedLog.Handler() {
            @Override
            public void onExecuted(List<Reply> replies) {}

            @Override
            public void onFailed(ErrorCode code, String message) {}
          });
      Await.until("the entry is executed", () -> first.appliedIndex() > before);
    }
  }

  /** Starts the leader again, and waits until it has deleted the entries of former terms. */
  private void beginTerm() throws IOException {
    long before = first.appliedIndex();
    first.close();
    first = start("m1");
    Await.until("the old entries are deleted", () -> first.leads() && logStart() > before);
  }

  private long logStart() throws Exception {
    Request list = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    return ask(list).get().getListMasters().getLogStart();
  }

  @Test
  void masterWithoutAVoteLeadsOnceItsLeaderHasLeft() throws Exception {
    Request leave =
        Request.newBuilder().setRemoveMaster(RemoveMaster.newBuilder().setMaster("m1")).build();

    Await.until("m1 leaves", () -> Replies.isOk(ask(leave).get()));

    Await.until("m2 leads", masters.get("m2:1")::leads);
  }

  @Test
  @Tag("soak")
  void fourthMasterVotesInThePlaceOfALostOne() throws Exception {
    start("m3");
    Await.until("m3 joins", () -> Replies.isOk(join("m3").get()));
    logEntries();
    masters.remove("m3:1").close();
    start("m4", "m3:1", List.of());
    Await.until("m4 joins", () -> Replies.isOk(join("m4", "m3:1").get()));
    logEntries();
    Request remove =
        Request.newBuilder().setRemoveMaster(RemoveMaster.newBuilder().setMaster("m3")).build();
    Await.until("m3 is removed", () -> Replies.isOk(ask(remove).get()));
    logEntries();
    Await.until("all have caught up", () -> allExecuteEntriesAfter(first.appliedIndex() - 1));
    masters.remove("m1:1").close();
    Await.until("a master leads", () -> masters.values().stream().anyMatch(MasterRaft::leads));
  }

  /** The leader must not wait for the lost one, as it does for a new one. */
  @Test
  void masterJoinsAfterTheLossOfOneThatHasReplacedAnother() throws Exception {
    for (String name : List.of("m3", "m4")) {
      start(name);
      Await.until(name + " joins", () -> Replies.isOk(join(name).get()));
    }
    Request remove =
        Request.newBuilder().setRemoveMaster(RemoveMaster.newBuilder().setMaster("m3")).build();
    Await.until("m3 is removed", () -> Replies.isOk(ask(remove).get()));
    masters.remove("m3:1").close();
    joinAfterLossOf("m4");
  }

  @Test
  void masterJoinsAfterTheLossOfOneWithoutAVote() throws Exception {
    joinAfterLossOf("m2");
  }

  @Test
  void masterJoinsAfterTheLossOfOneWhoseAppenderWasRestarted() throws Exception {
    breaksAppender.set(true);
    logEntries();
    MasterRaft second = masters.get("m2:1");
    Await.until("m2 has caught up", () -> second.appliedIndex() == first.appliedIndex());
    assertThat(breaksAppender).as("the appender has failed").isFalse();
    joinAfterLossOf("m2");

    start("m2");
    Await.until("all have caught up", () -> allExecuteEntriesAfter(first.appliedIndex() - 1));
  }

  private void joinAfterLossOf(String lost) throws IOException {
    masters.remove(lost + ":1").close();
    // Until then, Ratis takes it for a new master that has just caught up.
    Await.during(SILENCE, () -> assertThat(first.leads()).isTrue());
    MasterRaft successor = start("m5");
    Await.until("m5 joins", () -> Replies.isOk(join("m5").get()));
    logEntries();
    Await.until("m5 has caught up", () -> successor.appliedIndex() == first.appliedIndex());
  }

  @Test
  void followerDoesNotNameALeaderThatItDoesNotHear() {
    // Without a vote it never stands for election, so Ratis keeps naming the leader.
    MasterRaft second = masters.get("m2:1");
    Await.until("m2 names its leader", () -> second.leaderAddress().equals("m1:1"));
    isCut = () -> true;
    Await.until("m2 names no leader", () -> second.leaderAddress().isEmpty());
  }

  @Test
  void masterThatHasLostItsVoteWaitsForItsLeader() throws Exception {
    start("m3");
    Await.until("m3 joins", () -> Replies.isOk(join("m3").get()));
    RemoveMaster.Builder remove = RemoveMaster.newBuilder().setMaster("m3");
    Request request = Request.newBuilder().setRemoveMaster(remove).build();
    Await.until("m3 is removed", () -> Replies.isOk(ask(request).get()));
    masters.get("m3:1").close();
    MasterRaft second = masters.get("m2:1");
    Await.until("m2 has caught up", () -> second.appliedIndex() == first.appliedIndex());
    isCut = () -> true;
    Await.during(SILENCE, () -> assertThat(stopped).doesNotContain("m2"));
  }

  @Test
  @Tag("soak")
  void masterWithoutAVoteStillGetsTheLogAfterAnotherOneHasFailedToJoin() throws Exception {
    assertThat(Replies.code(join("m3").get())).isEqualTo(ErrorCode.TIMED_OUT);
    logEntries();
    MasterRaft second = masters.get("m2:1");
    Await.until("m2 has caught up", () -> second.appliedIndex() == first.appliedIndex());

    start("m3");
    Await.until("m3 joins", () -> Replies.isOk(join("m3").get()));
    masters.remove("m3:1").close();
    Await.until("m1 leads", first::leads);
    // Only the vote of the second master can commit these.
    logEntries();
  }

  @Test
  @Tag("soak")
  void mastersThatAnswerAfterTheElectionTimeoutElectALeaderAndKeepIt() throws IOException {
    start("m3");
    Await.until("m3 joins", () -> Replies.isOk(join("m3").get()));
    logEntries();
    Await.until("all have caught up", () -> allExecuteEntriesAfter(first.appliedIndex() - 1));
    long before = first.appliedIndex();

    answers = CompletableFuture.delayedExecutor(1_800, TimeUnit.MILLISECONDS);
    masters.remove("m1:1").close();

    Await.until("a new leader", () -> allExecuteEntriesAfter(before));
    first = masters.values().stream().filter(MasterRaft::leads).findAny().orElseThrow();
    long ledNs = SystemClock.INSTANCE.nowNs();
    logEntries();
    assertThat(first.proofOfLead(ledNs)).isEqualTo(LeaderLease.Proof.GIVEN);
  }

  /** Nothing else is written, so no later append tells the leader what the new master has. */
  @Test
  void masterJoinsThoughTheAnswerToItsOnlyAppendIsLost() throws IOException {
    start("m3");
    losesAnswer.set(true);
    Await.until("m3 joins", () -> Replies.isOk(join("m3").get()));
    assertThat(losesAnswer).as("an answer was lost").isFalse();
  }

  @Test
  void leaderIsElectedAgainIfTheOthersNeverHeardOfTheirVotes() throws IOException {
    start("m3");
    isCut = () -> first.masterAddresses().size() == 3;
    // The request ends when the leader gives up, or fails earlier and is repeated.
    Await.until("m1 gives up the lead", () -> !Replies.isOk(join("m3").get()) && !first.leads());
    long before = first.appliedIndex();
    isCut = () -> false;
    Await.until("all have caught up", () -> allExecuteEntriesAfter(before));
    assertThat(masters.values()).allMatch(master -> master.masterAddresses().size() == 3);
  }

  /** On a busy machine, a new master may stop before it hears of its vote. It is started again. */
  private boolean allExecuteEntriesAfter(long index) throws IOException {
    for (String name : List.copyOf(stopped)) {
      masters.get(name + ":1").close();
      stopped.removeAll(List.of(name));
      start(name);
    }
    return masters.values().stream().allMatch(master -> master.appliedIndex() > index);
  }

  @Test
  void mastersThatHaveAllMovedFindEachOtherAndLogTheirAddresses() throws IOException {
    start("m3");
    Await.until("m3 joins", () -> Replies.isOk(join("m3").get()));
    Await.until("all have caught up", () -> allExecuteEntriesAfter(first.appliedIndex() - 1));
    stop();
    masters.clear();

    Map<String, String> moved = Map.of("m1", "new:1", "m2", "new:2", "m3", "new:3");
    for (String name : moved.keySet()) {
      start(name, moved.get(name), List.copyOf(moved.values()));
    }
    moved.forEach((name, address) ->
        Await.until(
            "the new address is logged",
            () -> {
              first = masters.values().stream().filter(MasterRaft::leads).findAny().orElse(null);
              return first != null && Replies.isOk(join(name, address).get());
            }));

    Await.untilAsserted(
        "m1 has stored the new addresses",
        () ->
            assertThat(MasterDirectory.glance(directory.resolve("m1")).others())
                .containsExactly("new:2", "new:3"));
  }

  private CompletableFuture<Reply> join(String name) {
    return join(name, name + ":1");
  }

  private CompletableFuture<Reply> join(String name, String address) {
    JoinMasters.Builder joins = JoinMasters.newBuilder().setMaster(name).setAddress(address);
    return ask(Request.newBuilder().setJoinMasters(joins).build());
  }

  private CompletableFuture<Reply> ask(Request request) {
    return Calls.async(new LocalPeer(first.masters()), request, Await.DEADLINE_NS);
  }

  private MasterRaft start(String name) throws IOException {
    return start(name, name + ":1", List.of());
  }

  private MasterRaft start(String name, String address, List<String> seeds) throws IOException {
    MasterRaft master =
        MasterRaft.open(
            MasterDirectory.open(directory.resolve(name), 7, name),
            new RaftOptions(snapshotEntries, !name.equals("m1"), InstallRules.PRODUCTION, seeds),
            this::peer,
            SystemClock.INSTANCE,
            new Stops(name, stopped));
    masters.put(address, master);
    master.announce(address);
    master.start();
    return master;
  }

  private Peer peer(String address) {
    return (request, payload, timeoutNs, onReply) -> {
      Peer.ReplyHandler lost =
          (reply, body) -> {
            body.release();
            onReply.onReply(Replies.failure(ErrorCode.DISCONNECTED, "cut"), Payload.EMPTY);
          };
      if (request.getRaftMessage().getKind() == RaftMessage.Kind.APPEND_ENTRIES
          && breaksAppender.getAndSet(false)) {
        payload.release();
        throw new IllegalStateException("a planted fault");
      }
      MasterRaft called = masters.get(address);
      if ((refusesParts && request.hasReadCheckpoint() && refusedParts.incrementAndGet() > 0)
          || isCut.getAsBoolean()
          || called == null) {
        lost.onReply(Reply.getDefaultInstance(), payload);
        return;
      }
      if (request.getRaftMessage().getKind() == RaftMessage.Kind.INSTALL_SNAPSHOT) {
        byte[] bytes = payload.toByteArray();
        repeatInstall =
            () ->
                Calls.async(peer(address), request, Payload.of(ByteBuffer.wrap(bytes)), timeoutNs);
      }
      boolean loses =
          address.equals("m3:1") && startsTheLog(request, payload) && losesAnswer.getAndSet(false);
      new LocalPeer(called.masters())
          .call(
              request,
              payload,
              timeoutNs,
              loses ? lost : (reply, body) -> answers.execute(() -> onReply.onReply(reply, body)));
    };
  }

  private static boolean startsTheLog(Request request, Payload payload) {
    RaftFrame frame = RaftFrame.of(request.getRaftMessage(), payload);
    try {
      return frame.head().getKind() == RaftMessage.Kind.APPEND_ENTRIES
          && AppendEntriesRequestProto.parseFrom(frame.message()).getEntriesList().stream()
              .anyMatch(entry -> entry.getIndex() == 0);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Notes that a master has stopped. No entry has an operation. */
  private record Stops(String name, List<String> stopped) implements QuietEvents {
    @Override
    public List<Reply> apply(KvTransaction state, LogEntry entry, long index) {
      return List.of();
    }

    @Override
    public void onFailure(String what, Throwable failure) {
      stopped.add(name);
    }
  }
}
