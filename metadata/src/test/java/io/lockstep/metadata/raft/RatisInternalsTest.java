package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.metadata.raft.LoneMaster.Answer;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.junit.jupiter.api.Test;

/** The private parts of Ratis still mean what {@link RatisInternals} takes them for. */
class RatisInternalsTest {
  @Test
  void ratisIsTheVersionWhoseSourceWasRead() throws IOException {
    Properties built = new Properties();
    try (InputStream in =
        RaftServer.class.getResourceAsStream(
            "/META-INF/maven/org.apache.ratis/ratis-server/pom.properties")) {
      built.load(in);
    }
    assertThat(built.getProperty("version"))
        .as("compare RatisInternals and AppendGate with the new source, then name its version here")
        .isEqualTo("3.3.1");
  }

  @Test
  void noOtherClassReachesIntoRatis() throws IOException {
    Pattern reaches =
        Pattern.compile(
            "java\\.lang\\.(reflect|invoke)|ratis\\.server\\.[a-z.]*(impl|segmented)\\."
                + "|\\(Raft\\w+Protocol\\)|synchronized \\((division|server|getServer)");
    try (Stream<Path> files = Files.walk(Path.of("src/main/java"))) {
      assertThat(files.filter(Files::isRegularFile).toList())
          .filteredOn(file -> reaches.matcher(read(file)).find())
          .map(file -> String.valueOf(file.getFileName()))
          .containsExactly("RatisInternals.java");
    }
  }

  private static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void electionTimeoutChanges() throws IOException {
    try (LoneMaster lone = LoneMaster.follower()) {
      Division division = lone.machine.ratis().division();
      // The master sets its own value at each tick.
      Await.untilAsserted(() -> {
        RatisInternals.setElectionMax(division, TimeUnit.SECONDS.toNanos(7));
        assertThat(division.properties().maxRpcTimeoutMs()).isEqualTo(7_000);
      });
    }
  }

  @Test
  void lockKeepsAppendsOut() throws IOException {
    try (LoneMaster lone = LoneMaster.follower()) {
      Division division = lone.machine.ratis().division();
      CompletableFuture<Answer> append =
          RatisInternals.locked(
              division,
              () -> {
                CompletableFuture<Answer> sent =
                    lone.send(LoneMaster.entries(2, LoneMaster.FIRST, 1));
                Await.until("the append waits for the lock", () -> isBlockedIn("appendEntries"));
                assertThat(lone.machine.term()).isEqualTo(1);
                return sent;
              });
      Await.join(append);
      assertThat(lone.machine.term()).isEqualTo(2);
    }
  }

  private static boolean isBlockedIn(String method) {
    return Thread.getAllStackTraces().entrySet().stream()
        .anyMatch(each ->
            each.getKey().getState() == Thread.State.BLOCKED
                && each.getValue().length > 0
                && each.getValue()[0].getMethodName().startsWith(method));
  }

  @Test
  void voteIsStoredAgain() throws IOException {
    try (LoneMaster lone = LoneMaster.follower()) {
      RaftLog log = lone.machine.ratis().log();
      log.persistMetadata(RaftStorageMetadata.getDefault());
      Await.untilAsserted(() -> {
        RatisInternals.storeVote(lone.machine.ratis().division());
        assertThat(log.loadMetadata().getTerm()).isEqualTo(1);
      });
    }
  }

  @Test
  void electionIsFoundByItsThread() throws IOException {
    try (LoneMaster lone = LoneMaster.follower()) {
      Division division = lone.machine.ratis().division();
      lone.machine.pauseBefore("persistMetadata");
      lone.passesTrial = true;
      Await.until("its election pauses", lone.machine.threadPause::isHolding);
      assertThat(RatisInternals.runsElection(division)).isTrue();

      lone.passesTrial = false;
      lone.machine.heal();

      Await.until("the election ends", () -> !RatisInternals.runsElection(division));
    }
  }

  @Test
  void writerOfTheLogOccupiesItsExecutorUntilTheLogIsClosed() throws IOException {
    CompletableFuture<Boolean> wasOpen = new CompletableFuture<>();
    try (RealMasters masters = new RealMasters(1000)) {
      masters.start("m1");
      RatisHooks ratis = RatisHooks.of(masters.get("m1"));
      RatisInternals.logWriter(ratis.division())
          .execute(() -> wasOpen.complete(ratis.log().isOpened()));
      masters.write(2);
    }
    assertThat(Await.join(wasOpen)).isFalse();
  }

  @Test
  void joinEnds() throws IOException {
    try (RealMasters masters = new RealMasters(1000)) {
      // The second of two masters gets no vote, and Ratis would take it for new for ever.
      masters.found(1, "m2");
      List<FollowerInfo> followers = RatisHooks.of(masters.get("m1")).followers();
      assertThat(followers).singleElement().asString().contains("caughtUp=true");
    }
  }
}
