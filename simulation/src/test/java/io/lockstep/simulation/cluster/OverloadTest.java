package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.metadata.sets.ControllerTimes;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork.Stall;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Slow processes make calls slow, but no call fails (P8, P13). */
@Tag("long")
class OverloadTest {
  private static final long SECOND_NS = 1_000_000_000L;

  /** A hard mount outlasts most mutants of these rules, so they need one with a timeout. */
  enum Mounts {
    HARD,
    WITH_TIMEOUT;

    Variants variants() {
      return this == HARD ? Variants.production() : Variants.production().withCallTimeouts();
    }
  }

  private Cluster cluster;
  private Applications applications;
  private boolean working;

  static Stream<Arguments> pauses() {
    return onBoth(Stream.of(1, 2, 3));
  }

  static Stream<Arguments> calls() {
    return onBoth(Stream.of("read", "write", "lookup", "lock", "create"));
  }

  static Stream<Arguments> seeds() {
    return onBoth(LongStream.rangeClosed(1, Long.getLong("overload.seeds", 2)).boxed());
  }

  private static Stream<Arguments> onBoth(Stream<?> values) {
    return values.flatMap(
        value -> Stream.of(Mounts.values()).map(mounts -> Arguments.of(mounts, value)));
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  @ParameterizedTest
  @MethodSource("pauses")
  void writesWaitForMembersThatTheSetNeeds(Mounts mounts, int paused) {
    start(1, 1, mounts.variants());
    pauseDaemons(paused);
    assertThat(work(15)).containsOnly(ErrorCode.OK);
  }

  @Test
  void failingASlowMemberThatTheSetNeedsIsCaught() {
    start(
        1,
        1,
        Mounts.WITH_TIMEOUT
            .variants()
            .with(
                new ControllerRules() {
                  @Override
                  protected boolean mayBeSlow(long silenceNs, ControllerTimes times) {
                    return false;
                  }
                }));
    pauseDaemons(2);
    assertThat(work(15)).contains(ErrorCode.NOT_ENOUGH_REPLICAS);
  }

  @Test
  void writesFailIfThoseMembersStaySilent() {
    start(1, 1, Mounts.WITH_TIMEOUT.variants());
    cluster.storages().subList(0, 2).forEach(node -> node.host().pause(100 * SECOND_NS));
    assertThat(work(1)).containsOnly(ErrorCode.NOT_ENOUGH_REPLICAS);
  }

  @ParameterizedTest
  @EnumSource
  void membersMayAlwaysAnswerLate(Mounts mounts) {
    start(1, 1, mounts.variants());
    delayAnswers("storage", 5 * SECOND_NS);
    assertThat(work(15)).containsOnly(ErrorCode.OK);
  }

  @ParameterizedTest
  @EnumSource
  void masterMayAlwaysAnswerLate(Mounts mounts) {
    start(1, 1, mounts.variants());
    delayAnswers("master", 3 * SECOND_NS);
    assertThat(work(25)).containsOnly(ErrorCode.OK);
  }

  @ParameterizedTest
  @EnumSource
  void leasesEndWithNothingUnsentWhileTheMasterIsAway(Mounts mounts) {
    start(1, 1, mounts.variants());
    assertThat(workWithoutMaster()).containsOnly(ErrorCode.OK);
  }

  @Test
  void writingUntilTheLeasesEndIsCaught() {
    start(
        1,
        1,
        Mounts.WITH_TIMEOUT
            .variants()
            .with(
                new CoherenceRules() {
                  @Override
                  public boolean holdsWriteBack(long leaseLeftNs, Times times) {
                    return false;
                  }
                }));
    assertThat(workWithoutMaster()).contains(ErrorCode.IO_ERROR);
  }

  @ParameterizedTest
  @MethodSource("calls")
  void callAfterAPauseThatEndedTheSessionWaitsForTheNext(Mounts mounts, String call) {
    SizeCase it = new SizeCase(1, 3, mounts.variants());
    cluster = it.cluster;
    it.first.run(file -> file.append("a").fsync());
    pass(5);
    it.first.mount.host().pause(20 * SECOND_NS);
    it.first.run(file -> {
      long root = file.mount.vfs().options().root();
      switch (call) {
        case "read" -> assertThat(file.read(0, 9)).containsExactly('a');
        case "write" -> file.append("b").fsync();
        case "lookup" -> file.mount.vfs().lookup(root, BehindCase.name("file"));
        case "lock" -> lock(file);
        default ->
            file.files()
                .create(BehindCase.ROOT, root, BehindCase.name("new"), 0644, OpenMode.READ_WRITE);
      }
    });
  }

  private static void lock(SizeCase.Program file) throws Outcome {
    CompletableFuture<ErrorCode> locked = new CompletableFuture<>();
    LockSpec all = new LockSpec(file.inode(), false, 1, 0, Long.MAX_VALUE, 1);
    file.mount.vfs().locks().set(file.handle(), all, LockAction.LOCK_WRITE, true, locked::complete);
    file.mount.fibers().sleep(5 * SECOND_NS);
    assertThat(locked).isCompletedWithValue(ErrorCode.OK);
  }

  @Test
  void callThatMayRelyOnALostLockDoesNotWaitForTheNextSession() {
    SizeCase it = new SizeCase(1, 3, Mounts.WITH_TIMEOUT.variants());
    cluster = it.cluster;
    it.first.run(OverloadTest::lock);
    it.first.mount.host().pause(20 * SECOND_NS);
    it.first.start(file ->
        file.mount
            .vfs()
            .unlink(BehindCase.ROOT, file.mount.vfs().options().root(), BehindCase.name("file")));
    assertThat(it.first.await()).isEqualTo(ErrorCode.IO_ERROR);
  }

  @ParameterizedTest
  @EnumSource
  void fileStaysOpenInTheNextSession(Mounts mounts) {
    SizeCase it = new SizeCase(1, 3, mounts.variants());
    cluster = it.cluster;
    it.first.run(file -> file.append("a").fsync());
    it.hold(Request::hasOpenInode);
    it.first.mount.host().pause(20 * SECOND_NS);
    pass(35);
    it.first.run(file ->
        file.mount
            .vfs()
            .unlink(BehindCase.ROOT, file.mount.vfs().options().root(), BehindCase.name("file")));
    pass(30);
    assertThat(it.first.content()).isEqualTo("a");
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void allProcessesPauseAtRandom(Mounts mounts, long seed) {
    start(seed, seed % 2 == 0 ? 3 : 1, mounts.variants());
    Random random = new Random(seed);
    cluster.masters().nodes().forEach(node -> starve(node.host(), random, 3));
    cluster.storages().forEach(node -> starve(node.host(), random, 5));
    cluster.mounts().forEach(node -> starve(node.host(), random, 2));
    assertThat(work(60)).containsOnly(ErrorCode.OK);
    assertThat(cluster.network().count("timeouts")).isPositive();
  }

  private void start(long seed, int masters, Variants variants) {
    cluster = new Cluster(seed, masters, 3, 2, variants);
    cluster.start();
    applications = new Applications(cluster);
    pass(4);
  }

  private void pauseDaemons(int count) {
    cluster.storages().subList(0, count).forEach(node -> node.host().pause(10 * SECOND_NS));
  }

  private void delayAnswers(String role, long delayNs) {
    cluster
        .network()
        .stalls(
            (from, to, kind) -> to.name().startsWith(role) ? new Stall(0, delayNs) : Stall.NONE);
  }

  private void starve(SimHost host, Random random, int pauseSecondsMax) {
    long pauseNs = random.nextLong(pauseSecondsMax * SECOND_NS);
    host.pause(pauseNs);
    cluster
        .people()
        .after(
            pauseNs + random.nextLong(2 * SECOND_NS),
            "starve",
            () -> starve(host, random, pauseSecondsMax));
  }

  private List<ErrorCode> workWithoutMaster() {
    delayAnswers("storage", SECOND_NS / 2);
    SimHost master = cluster.masters().leader().host();
    cluster.people().after(2 * SECOND_NS, "pause", () -> master.pause(15 * SECOND_NS));
    return work(20);
  }

  /** Runs a program on each mount, and returns how they have ended. */
  private List<ErrorCode> work(int seconds) {
    working = true;
    cluster.mounts().forEach(mount -> applications.on(mount, () -> writeAndRead(mount)));
    pass(seconds);
    working = false;
    applications.await(cluster.mounts().size());
    return applications.codes();
  }

  private void writeAndRead(MountNode mount) throws Outcome {
    Files files = mount.vfs().files();
    ByteString name = ByteString.copyFromUtf8(mount.host().name());
    long handle =
        files
            .create(
                Caller.getDefaultInstance(),
                mount.vfs().options().root(),
                name,
                0644,
                OpenMode.READ_WRITE)
            .handle();
    for (int i = 0; working; i++) {
      Applications.write(mount, handle, "round " + i);
      if (i % 4 == 0) {
        files.fsync(handle, true);
      }
      assertThat(Applications.read(mount, handle)).isEqualTo("round " + i);
      mount.fibers().sleep(SECOND_NS / 10);
    }
    files.fsync(handle, true);
  }

  private void pass(int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + seconds * SECOND_NS);
  }
}
