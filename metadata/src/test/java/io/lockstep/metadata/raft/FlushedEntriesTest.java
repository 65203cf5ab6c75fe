package io.lockstep.metadata.raft;

import static io.lockstep.metadata.raft.LoneMaster.FIRST;
import static io.lockstep.metadata.raft.LoneMaster.entries;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.raft.LoneMaster.Answer;
import io.lockstep.wire.Replies;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordingFile;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Scenes in which the real Ratis would confirm an entry that may still be lost (P52). */
class FlushedEntriesTest {
  private static final TermIndex SECOND = TermIndex.valueOf(2, 1);

  /** Sends an append that then waits for the disk. */
  private static CompletableFuture<Answer> stall(
      LoneMaster lone, AppendEntriesRequestProto.Builder append) {
    lone.machine.disk.stall.close();
    CompletableFuture<Answer> first = lone.send(append);
    Await.until("the disk holds the append", lone.machine.disk.stall::isHolding);
    return first;
  }

  /** Entries 1 to 3 are flushed, and {@link #SECOND} is to replace them. */
  private static LoneMaster truncating() throws IOException {
    LoneMaster lone = LoneMaster.follower();
    lone.awaitConfirmed(entries(1, FIRST, 3));
    CompletableFuture<Answer> _ = stall(lone, entries(2, FIRST, 1));
    Await.until(
        "the cache has the new entry",
        () -> SECOND.equals(lone.machine.ratis().log().getLastEntryTermIndex()));
    return lone;
  }

  @Test
  void repeatIsConfirmedOnlyAfterTheFlush() throws IOException {
    try (LoneMaster lone = LoneMaster.follower()) {
      CompletableFuture<Answer> _ = stall(lone, entries(1, FIRST, 1));

      Answer repeat = lone.ask(entries(1, FIRST, 1));

      assertThat(repeat.confirms(1)).as("confirmed").isFalse();
      assertThat(repeat.reply().getRaftMessage().getBound()).as("renews the lease").isTrue();
      lone.machine.heal();
      lone.awaitConfirmed(entries(1, FIRST, 1));
      assertThat(lone.machine.disk.has(TermIndex.valueOf(1, 1))).isTrue();
    }
  }

  @Test
  @Tag("long")
  void appendThatTheDiskHoldsGivesUpItsThreadButStillKeepsOthersOut() throws IOException {
    try (LoneMaster lone = LoneMaster.follower()) {
      Answer first = Await.join(stall(lone, entries(1, FIRST, 1)));

      assertThat(first.reply().getMessage()).contains("not yet flushed");
      assertThat(lone.ask(entries(1, FIRST, 2)).confirms(1)).as("confirmed").isFalse();
      assertThat(lone.machine.ratis().log().getNextIndex()).isEqualTo(2);
    }
  }

  /** The flush index still counts the entries that are cut off. */
  @Test
  void repeatIsNotConfirmedDuringATruncation() throws IOException {
    try (LoneMaster lone = truncating()) {
      assertThat(lone.ask(entries(2, FIRST, 1)).confirms(1)).as("confirmed").isFalse();
      lone.machine.heal();
      lone.awaitConfirmed(entries(2, FIRST, 1));
      assertThat(lone.machine.disk.has(SECOND)).isTrue();
    }
  }

  @Test
  void heartbeatCommitsNothingDuringATruncation() throws IOException {
    try (LoneMaster lone = truncating()) {
      Answer heartbeat = lone.ask(entries(2, SECOND, 0).setLeaderCommit(1));

      assertThat(Replies.isOk(heartbeat.reply())).isTrue();
      assertThat(heartbeat.confirms(1)).as("confirmed").isFalse();
    }
  }

  /** As the leader, it would count its own disk for entries 1 to 3. */
  @Test
  void masterAsksForNoVoteDuringATruncation() throws IOException {
    try (LoneMaster lone = truncating()) {
      assertThat(Replies.isOk(lone.askToTakeOver(SECOND).reply())).isTrue();

      Division division = lone.machine.ratis().division();
      Await.until("the election ends", () -> division.getInfo().isFollower());
      assertThat(lone.machine.term()).isGreaterThan(2);
      assertThat(lone.candidacies).isEmpty();
    }
  }

  /** Ratis would drop the queued write, and never finish its append. */
  @Test
  void checkpointIsNotInstalledDuringAnAppend() throws IOException {
    try (LoneMaster lone = truncating()) {
      assertThat(lone.askToInstall(TermIndex.valueOf(2, 50)).reply().getMessage()).contains("busy");
    }
  }

  /** No append has brought this entry, so none is unfinished. */
  @Test
  void formerLeaderDoesNotConfirmItsOwnUnflushedEntry() throws IOException {
    try (LoneMaster lone = LoneMaster.leader()) {
      RaftLog log = lone.machine.ratis().log();
      TermIndex previous = log.getLastEntryTermIndex();
      long index = previous.getIndex() + 1;
      lone.machine.disk.stall.close();
      RaftFaults.propose(lone.masters.get("m1"), 2, () -> {});
      Await.until("the cache has the entry", () -> log.getNextIndex() > index);

      // This master elects itself again after a second, so a slow test needs a later term.
      Answer answer;
      do {
        answer = lone.ask(entries(2 * lone.machine.term(), previous, 0).addEntries(log.get(index)));
      } while (AppendEntriesReplyProto.parseFrom(answer.message()).getResult()
          == AppendResult.NOT_LEADER);

      assertThat(answer.confirms(index)).as("confirmed").isFalse();
    }
  }

  /** Sends an append of term 1, and pauses it between Ratis' check of the term and the log. */
  private static CompletableFuture<Answer> pauseAppend(LoneMaster lone) {
    lone.machine.pauseBefore("append");
    CompletableFuture<Answer> paused = lone.send(entries(1, FIRST, 1));
    Await.until("the append pauses", lone.machine.threadPause::isHolding);
    return paused;
  }

  @Test
  void followerThatVotesDuringAnAppendDoesNotConfirmIt() throws IOException {
    try (LoneMaster lone = LoneMaster.follower()) {
      CompletableFuture<Answer> paused = pauseAppend(lone);
      Await.until("it votes", () -> Await.join(lone.askForVote(2, FIRST)).grants());

      lone.machine.heal();

      assertThat(Await.join(paused).confirms(1)).as("confirmed").isFalse();
    }
  }

  @Test
  void pausedAppendCutsOffNothingThatANewerLeaderCountsOn() throws IOException {
    try (LoneMaster lone = LoneMaster.follower()) {
      CompletableFuture<Answer> paused = pauseAppend(lone);
      boolean confirmed = lone.ask(entries(2, FIRST, 1)).confirms(1);

      lone.machine.heal();
      Await.join(paused);

      if (!confirmed) {
        lone.awaitConfirmed(entries(2, FIRST, 1));
      }
      assertThat(lone.machine.ratis().log().getTermIndex(1)).isEqualTo(SECOND);
    }
  }

  /** Otherwise, a restart would let this master vote again in term 4. */
  @Test
  @Tag("long")
  void lateWriteOfAnElectionDoesNotReplaceAVote() throws IOException {
    try (LoneMaster lone = LoneMaster.follower()) {
      lone.machine.pauseBefore("persistMetadata");
      lone.passesTrial = true;
      Await.until("its election pauses", lone.machine.threadPause::isHolding);
      lone.passesTrial = false;
      CompletableFuture<Answer> vote = lone.askForVote(4, FIRST);
      Path file = RaftSeals.of(lone.masters.path("m2"), 7).voteFile();
      RaftLog log = lone.machine.ratis().log();
      Await.until("the vote is stored", () -> log.loadMetadata().getTerm() == 4);

      lone.machine.heal();

      assertThat(Await.join(vote).grants()).isTrue();
      assertThat(Files.readAllLines(file)).contains("term=4", "votedFor=m3");
    }
  }

  /** A process that is killed may leave entries in the kernel's cache alone. */
  @Test
  @Tag("long")
  void startFlushesTheLog() throws IOException {
    try (LoneMaster lone = LoneMaster.follower();
        Recording flushes = new Recording()) {
      lone.masters.stop("m2");
      flushes.enable("jdk.FileForce").withoutThreshold();
      flushes.start();

      lone.masters.start("m2");

      Path recorded = lone.masters.path("flushes.jfr");
      flushes.dump(recorded);
      Path log = RaftSeals.of(lone.masters.path("m2"), 7).directory();
      assertThat(RecordingFile.readAllEvents(recorded))
          .map(flush -> flush.getString("path"))
          .contains(log.toString(), log.resolve("log_inprogress_0").toString());
    }
  }

  @ParameterizedTest
  @Tag("long")
  @Execution(ExecutionMode.CONCURRENT)
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          PeerTransport | gate.append(ratis, request) | ratis.appendEntries(request) | repeatIsConfirmedOnlyAfterTheFlush
          PeerTransport | gate.checkCandidate(); | '' | masterAsksForNoVoteDuringATruncation
          AppendGate | new Semaphore(1) | new Semaphore(9) | pausedAppendCutsOffNothingThatANewerLeaderCountsOn
          AppendGate | .setLeaderCommit(RaftLog.INVALID_LOG_INDEX) | '' | heartbeatCommitsNothingDuringATruncation
          AppendGate | division.getRaftLog().getFlushIndex() | Long.MAX_VALUE | formerLeaderDoesNotConfirmItsOwnUnflushedEntry
          AppendGate | term > request.getLeaderTerm() | false | followerThatVotesDuringAnAppendDoesNotConfirmIt
          MasterRaft | RatisInternals.storeVote(division); | '' | lateWriteOfAnElectionDoesNotReplaceAVote
          MasterRaft | DurableFiles.sync(last.getValue()); | '' | startFlushesTheLog
          """)
  void mutantIsCaught(
      String type, String piece, String replacement, String scene, @TempDir Path directory)
      throws IOException {
    Patch patch = Patch.of(getClass().getPackageName() + "." + type, piece, replacement);
    assertThat(RatisMutant.assertCaught(patch, getClass(), scene, directory))
        .doesNotContain("in vain");
  }

  @Test
  @Tag("soak")
  void overlappingAppendsAreAlsoCaughtDuringATruncation(@TempDir Path directory)
      throws IOException {
    mutantIsCaught(
        "AppendGate",
        "new Semaphore(1)",
        "new Semaphore(9)",
        "repeatIsNotConfirmedDuringATruncation",
        directory);
  }
}
