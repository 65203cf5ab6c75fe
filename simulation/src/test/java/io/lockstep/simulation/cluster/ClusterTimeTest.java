package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.BehindCase.ROOT;
import static io.lockstep.simulation.cluster.BehindCase.SECOND_NS;
import static io.lockstep.simulation.cluster.BehindCase.name;
import static io.lockstep.wire.Convert.nanos;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.simulation.cluster.SizeCase.Program;
import io.lockstep.simulation.cluster.SizeCase.Steps;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.ChangeTimes;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The times of files follow the leader's clock, whatever the other clocks show (P27). */
class ClusterTimeTest {
  private static final long MONTH_NS = 30 * 86_400 * SECOND_NS;
  private static final long SEGMENT = 1 << 20;

  /** More than the delay of a simulated message. */
  private static final long DELAY_NS = SECOND_NS / 20;

  private static final List<Steps> WRITES =
      List.of(
          file -> file.write(0, "a"),
          file -> file.append("b").fsync(),
          file -> file.write(SEGMENT, "c"),
          file -> file.truncate(1),
          file -> file.set(new AttributeChange().mtimeNow().atimeNow()));

  private SizeCase it;

  /** What the members' disks give as the mtime; the simulated ones keep none. */
  private long diskTimeNs;

  private void start(long seed, Variants variants) {
    variants.withHandlers((role, handler) ->
        !role.startsWith("storage")
            ? handler
            : (request, payload, responder) ->
                handler.onRequest(request, payload, dating(responder)));
    it = new SizeCase(seed, 3, variants.withSegments(SEGMENT));
    it.first.stat();
    it.second.stat();
  }

  private Responder dating(Responder responder) {
    return new Responder() {
      @Override
      public void reply(Reply reply, Payload payload) {
        Reply.Builder dated = reply.toBuilder();
        if (reply.hasObjectState()) {
          dated.getObjectStateBuilder().setMtime(Convert.timestamp(diskTimeNs));
        }
        responder.reply(dated.build(), payload);
      }

      @Override
      public PeerIdentity peer() {
        return responder.peer();
      }
    };
  }

  @AfterEach
  void close() {
    if (it != null) {
      it.close();
    }
  }

  private static void play(Consumer<ClusterTimeTest> scene) {
    ClusterTimeTest test = new ClusterTimeTest();
    try {
      scene.accept(test);
    } finally {
      test.close();
    }
  }

  @Test
  @Tag("long")
  void writeDatedBeforeTheCtimeOfItsLeaseIsCaught() {
    Patch.of(ChangeTimes.class, "Math.max(nowNs, beforeNs + 1)", "nowNs")
        .assertCaughtBy(
            () -> play(ClusterTimeTest::writeMovesTheTimesThoughTheFormerWriterWasAhead));
  }

  @Test
  @Tag("long")
  void ctimeThatStaysInTheFutureIsCaught() {
    Patch.of(ChangeTimes.class, "level >= FeatureLevel.FOURTH", "false")
        .assertCaughtBy(() -> play(ClusterTimeTest::chmodBringsTheCtimeBackFromTheFuture));
  }

  private long leaderNs() {
    return it.master().host().wallTimeNs();
  }

  /** The mounts hear of it with their next answers. */
  private void jumpLeader(long byNs) {
    it.master().host().jumpWall(byNs);
    it.first.run(file -> file.mount.vfs().statFilesystem());
    it.second.run(file -> file.mount.vfs().statFilesystem());
  }

  private static List<Timestamp> times(Attributes file) {
    return List.of(file.getMtime(), file.getCtime());
  }

  private void assertDatedSince(long startNs, List<Timestamp> times) {
    times.forEach(time -> assertThat(nanos(time)).isBetween(startNs - DELAY_NS, leaderNs()));
  }

  @Test
  void timesRiseAndAgreeWhileTheClocksOfMountsJump() {
    long seed = Long.getLong("seed", 1);
    System.out.println("seed " + seed);
    Random random = new Random(seed);
    start(seed, Variants.production());
    Attributes before = it.first.stat();
    for (int i = 0; i < 40; i++) {
      Program writer = random.nextBoolean() ? it.first : it.second;
      writer.mount.host().jumpWall(random.nextLong(-MONTH_NS, MONTH_NS));
      long startNs = leaderNs();
      writer.run(WRITES.get(random.nextInt(WRITES.size())));
      Attributes after = writer.stat();
      assertDatedSince(startNs, times(after));
      assertThat(nanos(after.getMtime())).isGreaterThan(nanos(before.getMtime()));
      assertThat(nanos(after.getCtime())).isGreaterThan(nanos(before.getCtime()));
      if (random.nextBoolean()) {
        it.pass(random.nextDouble(2));
        assertThat(times((writer == it.first ? it.second : it.first).stat()))
            .isEqualTo(times(after));
      }
      before = after;
    }
  }

  @Test
  void writeMovesTheTimesThoughTheFormerWriterWasAhead() {
    start(1, Variants.production());
    it.first.run(file -> file.append("a"));
    Attributes before = it.first.stat();
    it.second.content();
    jumpLeader(nanos(before.getCtime()) - leaderNs() - SECOND_NS);
    it.second.run(file -> file.append("b"));
    assertThat(times(it.second.stat())).allMatch(time -> nanos(time) > nanos(before.getCtime()));
  }

  @Test
  void chmodMovesTheCtimeThoughItsMountWasAhead() {
    // The master must date the chmod.
    it = new SizeCase(1, 3, Variants.production().withNamesSync());
    it.first.run(file -> file.append("a"));
    jumpLeader(-SECOND_NS / 2);
    for (Steps change :
        List.<Steps>of(
            file -> file.append("b"),
            file -> file.set(new AttributeChange().mode(0604)),
            file -> file.append("c"))) {
      long beforeNs = nanos(it.first.stat().getCtime());
      it.first.run(change);
      assertThat(nanos(it.first.stat().getCtime())).isGreaterThan(beforeNs);
    }
    assertThat(times(it.second.stat())).isEqualTo(times(it.first.stat()));
  }

  @Test
  @Tag("long")
  void changeDatedBeforeAWriteOfItsMountIsCaught() {
    Patch.of("io.lockstep.fs.client.ClusterClock", "shownNs++", "0")
        .assertCaughtBy(() -> play(ClusterTimeTest::chmodMovesTheCtimeThoughItsMountWasAhead));
  }

  @Test
  void nextWriteBringsTheTimesBackFromTheFuture() {
    start(1, Variants.production());
    for (Steps write : WRITES) {
      for (Program writer : List.of(it.first, it.second)) {
        leaveFileInTheFuture();
        long startNs = leaderNs();
        writer.run(write);
        List<Timestamp> shown = times(writer.stat());
        assertDatedSince(startNs, shown);
        assertThat(times(it.first.stat())).isEqualTo(times(it.second.stat())).isEqualTo(shown);
      }
    }
  }

  @Test
  void clockThatIsSetBackDoesNotUndoTheCtimeOfAChmod() {
    start(1, Variants.production());
    it.first.run(file -> file.append("a"));
    it.first.run(file -> file.set(new AttributeChange().mode(0600)));
    Timestamp afterChmod = it.first.stat().getCtime();

    jumpLeader(-MONTH_NS);

    assertThat(it.first.stat().getCtime()).isEqualTo(afterChmod);
    assertThat(it.second.stat().getCtime()).isEqualTo(afterChmod);
  }

  private void leaveFileInTheFuture() {
    jumpLeader(MONTH_NS);
    it.first.run(file -> file.append("z"));
    jumpLeader(-MONTH_NS);
    assertThat(nanos(it.second.stat().getCtime())).isGreaterThan(leaderNs() + MONTH_NS / 2);
  }

  @Test
  void chmodBringsTheCtimeBackFromTheFuture() {
    start(1, Variants.production());
    leaveFileInTheFuture();
    long startNs = leaderNs();
    it.second.run(file -> file.set(new AttributeChange().mode(0600)));
    assertDatedSince(startNs, List.of(it.first.stat().getCtime(), it.second.stat().getCtime()));
  }

  @Test
  void changeWrittenBehindBringsItsDirectoryBackFromTheFuture() {
    start(1, Variants.production());
    jumpLeader(MONTH_NS);
    long[] directory = new long[1];
    it.first.run(file -> directory[0] = BehindCase.makeDelegated(file.mount, "d"));
    jumpLeader(-MONTH_NS);
    long startNs = leaderNs();
    Attributes[] shown = new Attributes[2];
    it.hold(request -> request.hasApplyChanges());
    it.first.run(file -> file.mount.vfs().symlink(ROOT, directory[0], name("new"), name("x")));
    it.first.run(file -> shown[0] = file.mount.vfs().attributes(directory[0]));
    assertDatedSince(startNs, times(shown[0]));
    it.pass(0.5);
    it.holdNoMore();
    it.deliver();
    it.second.run(file -> shown[1] = file.mount.vfs().attributes(directory[0]));
    assertThat(times(shown[1])).isEqualTo(times(shown[0]));
  }

  @Test
  void settlingDatesAWriteByTheLeadersClock() {
    long writtenNs = dieAfterAWrite();
    it.pass(15);
    assertThat(times(it.second.stat()))
        .allMatch(time -> Math.abs(nanos(time) - writtenNs) < DELAY_NS);
  }

  @Test
  void settlingShowsAWriteThoughTheMembersClocksWereSetSince() {
    long writtenNs = dieAfterAWrite();
    it.cluster.storages().forEach(node -> node.host().jumpWall(MONTH_NS));
    it.pass(15);
    assertDatedSince(writtenNs, times(it.second.stat()));
  }

  /** Returns the time of the write, at which the members' clocks are a month behind. */
  private long dieAfterAWrite() {
    start(1, Variants.production());
    it.pass(10);
    it.first.run(file -> file.append("a").fsync());
    it.first.mount.host().crash();
    diskTimeNs = leaderNs() - MONTH_NS;
    it.cluster
        .storages()
        .forEach(node -> node.host().jumpWall(diskTimeNs - node.host().wallTimeNs()));
    return leaderNs();
  }
}
