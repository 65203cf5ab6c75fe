package io.lockstep.metadata.raft;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.store.DamageNotes;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.TornEnd;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The rules of P39, on files and answers that are made by hand, and their mutants. */
class LogRulesTest {
  private static final Set<String> VOTERS = Set.of("a", "b", "c");

  private static ListMastersReply runs(String name, long applied) {
    ListMastersReply.Builder reply =
        ListMastersReply.newBuilder().setSelf(name).setApplied(applied).setLogEnd(applied);
    VOTERS.forEach(each ->
        reply.addMastersBuilder().setMaster(each).setVotes(true).setLeads(each.equals("b")));
    return reply.build();
  }

  private static ListMastersReply torn(String name, long term, long index) {
    return ListMastersReply.newBuilder()
        .setSelf(name)
        .setTornEnd(TornEnd.newBuilder().setTerm(term).setIndex(index))
        .build();
  }

  @Test
  void logIsKeptUntilAMajorityHasAllOfTheLeader() {
    MastersHeard lagging = new MastersHeard(Map.of("b", runs("b", 9), "c", runs("c", 8)), Map.of());
    MastersHeard later = new MastersHeard(Map.of("b", runs("b", 12), "c", runs("c", 9)), Map.of());
    assertThat(lagging.haveAllOf(lagging)).isFalse();
    assertThat(later.haveAllOf(MastersHeard.NONE)).isFalse();
    assertThat(later.haveAllOf(lagging)).isTrue();
  }

  @Test
  void tornLogVotesOnlyIfAllAnswerAndTooFewAreAhead() {
    ListMastersReply own = torn("a", 2, 5);
    Map<String, ListMastersReply> one = Map.of("c", runs("c", 1));
    assertThat(new MastersHeard(one, Map.of()).need(own, VOTERS)).isFalse();
    assertThat(new MastersHeard(one, Map.of("b", torn("b", 2, 6))).need(own, VOTERS)).isFalse();
    assertThat(new MastersHeard(one, Map.of("b", torn("b", 1, 6))).need(own, VOTERS)).isTrue();
    assertThat(
            new MastersHeard(one, Map.of("b", ListMastersReply.getDefaultInstance()))
                .need(own, VOTERS))
        .as("b mends only its state")
        .isFalse();
    assertThat(
            new MastersHeard(Map.of("b", runs("b", 1), "c", runs("c", 1)), Map.of())
                .need(own, VOTERS))
        .isFalse();
  }

  @Test
  void tornLogDoesNotWaitForALongerOneThatIsGivenUp() throws IOException {
    ListMastersReply damaged =
        withLog(500, "term=2\nvotedFor=m2", LogRulesTest::answerWhileMending);
    MastersHeard heard = new MastersHeard(Map.of("c", runs("c", 1)), Map.of("m1", damaged));
    assertThat(heard.need(torn("a", 1, 0), Set.of("a", "m1", "c"))).isTrue();
  }

  private static ListMastersReply answerWhileMending(MasterDirectory directory) throws IOException {
    MasterDirectoryRepair mending =
        new MasterDirectoryRepair(directory, MasterDamage.Part.LOG, address -> null, List.of(), 0);
    return mending.self();
  }

  @Test
  void damageThatRatisWouldBelieveIsFound() throws IOException {
    assertThat(check(500, "term=3\nvotedFor=m2", 0)).isEqualTo(LogCheck.Finding.SOUND);
    assertThat(check(500, "term=4\nvotedFor=", 0)).isEqualTo(LogCheck.Finding.SOUND);
    assertThat(check(500, "term=2\nvotedFor=m2", 0)).isEqualTo(LogCheck.Finding.DAMAGED);
    assertThat(check(500, "term=3\nvotedFor=m3", 0)).isEqualTo(LogCheck.Finding.DAMAGED);
    assertThat(check(500, "term=3\nvotedFor=m2", 1)).isEqualTo(LogCheck.Finding.DAMAGED);
    assertThat(check(512, "term=3\nvotedFor=m2", 0)).isEqualTo(LogCheck.Finding.ALIGNED);
  }

  @Test
  void voteThatAFullDiskHasEmptiedGoesOnInALaterTerm() throws IOException {
    String refilled =
        withLog(
            500,
            "",
            directory -> {
              assertThat(LogCheck.ofFiles(directory).finding()).isEqualTo(LogCheck.Finding.SOUND);
              return Files.readString(RaftSeals.of(directory.path(), 7).voteFile());
            });

    assertThat(refilled).isEqualTo("term=4\nvotedFor=\n");
  }

  @Test
  void emptyVoteWithoutItsSealIsDamage() throws IOException {
    withLog(
        500,
        "",
        directory -> {
          for (Path file : DurableFiles.list(RaftSeals.of(directory.path(), 7).directory())) {
            if (String.valueOf(file.getFileName()).startsWith("vote-")) {
              Files.delete(file);
            }
          }
          return assertThat(LogCheck.ofFiles(directory).isDamaged()).isTrue();
        });
  }

  @Test
  @Tag("long")
  void refilledVoteOfTheSameTermIsCaught() {
    Patch.of(RaftSeals.class, "(term + 1)", "term")
        .assertCaughtBy(() -> new LogRulesTest().voteThatAFullDiskHasEmptiedGoesOnInALaterTerm());
  }

  private static LogCheck.Finding check(int end, String vote, long applied) throws IOException {
    return withLog(
        end,
        vote,
        directory -> {
          LogCheck check = LogCheck.ofFiles(directory);
          check.compare(applied, null);
          return check.finding();
        });
  }

  private interface Look<T> {
    T at(MasterDirectory directory) throws IOException;
  }

  /** A master has voted for m2 in term 3, and its only entry ends at this offset. */
  private static <T> T withLog(int end, String vote, Look<T> look) throws IOException {
    Path data = Files.createTempDirectory("log");
    try (MasterDirectory directory = MasterDirectory.open(data, 7, "m1")) {
      RaftSeals seals = RaftSeals.of(data, 7);
      Files.createDirectories(seals.directory());
      seals.syncVote(3, "m2");
      Files.writeString(seals.voteFile(), vote);
      ByteArrayOutputStream entry = new ByteArrayOutputStream();
      LogEntryProto.newBuilder()
          .setTerm(1)
          .setStateMachineLogEntry(
              StateMachineLogEntryProto.newBuilder()
                  .setLogData(ByteString.copyFromUtf8("x".repeat(end - 22))))
          .build()
          .writeDelimitedTo(entry);
      CRC32C crc = new CRC32C();
      crc.update(entry.toByteArray());
      ByteBuffer file =
          ByteBuffer.allocate(4096)
              .put("RaftLog1".getBytes(UTF_8))
              .put(entry.toByteArray())
              .putInt((int) crc.getValue());
      assertThat(file.position()).isEqualTo(end);
      Files.write(seals.directory().resolve("log_inprogress_0"), file.array());
      return look.at(directory);
    } finally {
      DurableFiles.deleteTree(data);
    }
  }

  @Test
  void runningMasterStopsForDamageOnlyWhileTheOthersAnswer(@TempDir Path data) throws IOException {
    List<Throwable> failures = new ArrayList<>();
    Set<String> down = new HashSet<>(Set.of("b"));
    try (MasterDirectory directory = MasterDirectory.open(data, 7, "a")) {
      directory.keepOthers(Map.of("b", "b", "c", "c"));
      Files.writeString(
          Files.createDirectories(RaftSeals.of(data, 7).directory()).resolve("raft-meta"),
          "tern=1");
      LogScrub scrub =
          new LogScrub(
              directory,
              address ->
                  (request, payload, timeoutNs, onReply) ->
                      onReply.onReply(
                          down.contains(address)
                              ? Replies.failure(ErrorCode.DISCONNECTED, "down")
                              : Replies.OK,
                          payload),
              new QuietEvents() {
                @Override
                public List<Reply> apply(KvTransaction state, LogEntry entry, long index) {
                  return List.of();
                }

                @Override
                public void onFailure(String what, Throwable failure) {
                  failures.add(failure);
                }
              });
      scrub.look();
      scrub.look();
      down.clear();
      scrub.look();
      assertThat(failures).isEmpty();
      scrub.look();
      assertThat(failures).singleElement().isInstanceOf(MasterDamage.class);
    }
  }

  @Test
  void fileThatCouldNotGrowIsNoDamage(@TempDir Path data) throws IOException {
    try (MasterDirectory directory = MasterDirectory.open(data, 7, "m1")) {
      RaftSeals seals = RaftSeals.of(data, 7);
      Path file = Files.createDirectories(seals.directory()).resolve("log_inprogress_0");
      Files.writeString(seals.voteFile(), "term=1\nvotedFor=");
      Files.write(file, new byte[4096]);
      assertThat(LogCheck.ofFiles(directory).finding()).isEqualTo(LogCheck.Finding.ALIGNED);
      Files.write(file, new byte[2 << 20]);
      assertThat(LogCheck.ofFiles(directory).finding()).isEqualTo(LogCheck.Finding.BLANK);
      // The first byte makes the length of this entry exceed the file.
      Files.writeString(file, "RaftLog1ä" + "x".repeat(503), ISO_8859_1);
      assertThat(LogCheck.ofFiles(directory).finding()).isEqualTo(LogCheck.Finding.TORN);
    }
  }

  @Test
  void repairsInARowWaitEverLonger(@TempDir Path data) throws IOException {
    DamageNotes notes = new DamageNotes(data);
    long nowMs = System.currentTimeMillis();
    assertThat(notes.pauseMs(nowMs)).isZero();
    notes.onTried(0);
    notes.onTried(notes.pauseMs(nowMs));
    assertThat(notes.pauseMs(nowMs)).isEqualTo(6_000);
    assertThat(notes.pauseMs(nowMs + 3_600_000)).isZero();
  }

  @Test
  void startLeavesAnIdentityAloneThatLooksNewer(@TempDir Path data) throws IOException {
    Files.createDirectory(data.resolve("raft"));
    Files.writeString(data.resolve("identity"), "lockstep-master 9\n");
    assertThatThrownBy(() -> MasterFiles.renew(data))
        .hasMessageContainingAll("format 9", "newer", "master repair");
  }

  @Test
  void onlyTheLastTwoOwnAsidesAreKept(@TempDir Path data) throws IOException {
    try (MasterDirectory directory = MasterDirectory.open(data, 7, "m1")) {
      directory.putAside();
    }
    for (int round = 0; round < 4; round++) {
      try (MasterDirectory directory = MasterDirectory.open(data, 7, "m1")) {
        if (round == 0) {
          Files.createDirectory(data.resolve("before-restore-1"));
        }
        directory.beginAnew("damage");
      }
    }
    assertThat(data.toFile().list())
        .filteredOn(name -> name.startsWith("damaged-"))
        .containsExactlyInAnyOrder("damaged-1", "damaged-2", "damaged-4", "damaged-5");
  }

  @Test
  void startFinishesAMoveThatWasInterrupted(@TempDir Path data) throws IOException {
    try (MasterDirectory directory = MasterDirectory.open(data, 7, "m1")) {
      directory.keepOthers(Map.of("m2", "host:1"));
      Files.createDirectory(directory.raft());
      new DamageNotes(data).add(MasterDamage.ofLog("damage", null));
      Files.move(data.resolve("identity"), directory.newAside("damage").resolve("identity"));
    }
    MasterFiles.renew(data);
    assertThat(data.resolve("damaged-1/raft")).exists();
    assertThat(MasterDirectory.glance(data))
        .isEqualTo(new MasterDirectory.Glance(7, "m1", List.of("host:1"), true));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "MastersHeard|each.getApplied() >= end|true",
        "MastersHeard|&& allAnswer|&& true",
        "MastersHeard|BY_LOG.compare(other, torn) > 0|false",
        "MastersHeard|!other.hasTornEnd()|false",
        "MasterDirectoryRepair|setTornEnd(NO_LOG)|setTornEnd(log.end())",
        "RaftSeals|fitting.contains(seal)|true",
        "LogCheck|applied > last.getIndex()|false",
        "LogCheck|LogRepair.endsWithASector(bytes)|false"
      })
  @Tag("long")
  void mutantIsCaught(String type, String right, String wrong) {
    Patch.of("io.lockstep.metadata.raft." + type, right, wrong)
        .assertCaughtBy(() -> {
          LogRulesTest test = new LogRulesTest();
          test.logIsKeptUntilAMajorityHasAllOfTheLeader();
          test.tornLogVotesOnlyIfAllAnswerAndTooFewAreAhead();
          test.tornLogDoesNotWaitForALongerOneThatIsGivenUp();
          test.damageThatRatisWouldBelieveIsFound();
        });
  }
}
