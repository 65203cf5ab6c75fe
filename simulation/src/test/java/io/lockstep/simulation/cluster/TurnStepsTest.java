package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.metadata.server.names.Mutations;
import io.lockstep.metadata.server.names.Queries;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.Peer;
import io.lockstep.wire.message.RefreshInodes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Holds what a program waits for when a closed file comes from another mount (P42). */
class TurnStepsTest extends SharingCase {
  private static final long ROUND_TRIP_NS = 3 * MS;
  private static final int TURNS = 40;

  /** These fill the caches, and do not count. */
  private static final int FIRST_TURNS = 4;

  private record Cost(long roundTrips, long entries, long flushes) {}

  /** The entries for post-ops of earlier turns, for which no program waits (P55). */
  private long tallyEntries;

  /** After the longer pause, a mount has released the directory, but its open brings the lease. */
  @ParameterizedTest
  @CsvSource({"0.2, 7", "0.8, 7"})
  @Tag("long")
  void append(double pauseSeconds, int roundTrips) {
    assertCosts(roundTrips, 1, turns(pauseSeconds, mount -> () -> appendLine(mount)));
  }

  @ParameterizedTest
  @CsvSource({"0.001, 11", "0.2, 11", "0.8, 11"})
  @Tag("long")
  void phpSession(double pauseSeconds, int roundTrips) {
    assertCosts(roundTrips, 1, turns(pauseSeconds, mount -> () -> updateSession(mount)));
  }

  @Test
  @Tag("long")
  void phpSessionWhoseTruncationNeedsAnEntry() {
    variants.withFirstLevel(FeatureLevel.SIXTH);
    assertCosts(12, 2, turns(0.2, mount -> () -> updateSession(mount)));
  }

  /** The rests keep the post-ops of earlier turns away, which would sync the length, too. */
  @Test
  void appendRightAfterAnotherWaitsForOneFlush() {
    start(2, MS);
    List<Cost> costs = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      on(writer, () -> appendLine(writer));
      costs.add(on(reader, () -> cost(() -> appendLine(reader))));
      pass(3);
    }
    assertThat(costs).filteredOn(cost -> cost.flushes == 1).hasSizeGreaterThan(7);
  }

  @Test
  @Tag("long")
  void programsThatWaitForEachOtherSeldomWaitForAHold() {
    start(2, MS);
    List<Long> handles =
        cluster.mounts().stream().map(mount -> on(mount, () -> openByName(mount))).toList();
    int slow = 0;
    for (int i = 0; i < 200; i++) {
      Files files = mount(i).vfs().files();
      long handle = handles.get(i % 2);
      Call<?> write = () -> files.write(handle, 0, ByteBuffer.allocate(1), true);
      slow += on(mount(i), () -> durationNs(write)) > 10 * MS ? 1 : 0;
    }
    assertThat(slow).isBetween(1, 25);
  }

  @Test
  @Tag("long")
  void readerThatFollowsEachWriteLosesLittleToHolds() {
    start(2, MS / 4);
    Files writes = writer.vfs().files();
    long written = on(writer, () -> openByName(writer));
    long read = on(reader, () -> open(inode, OpenMode.READ));
    long startNs = nowNs();
    int turns = 0;
    int slow = 0;
    for (; nowNs() - startNs < 3000 * MS; turns++) {
      long turnNs = nowNs();
      on(writer, () -> writes.write(written, 0, ByteBuffer.allocate(1), false));
      on(reader, () -> reader.vfs().files().read(read, 0, ByteBuffer.allocate(1)));
      slow += nowNs() - turnNs > 10 * MS ? 1 : 0;
    }
    assertThat(slow).isBetween(1, 20);
    assertThat(turns).isGreaterThan(1000);
  }

  @Test
  void statLeavesAnOpenFileWithItsWriterAndIsNotCached() {
    start(2, MS);
    long handle = on(writer, () -> openByName(writer));
    for (int size = 10; size < 13; size++) {
      ByteBuffer bytes = ByteBuffer.allocate(size);
      on(writer, () -> writer.vfs().files().write(handle, 0, bytes, false));
      on(reader, () -> open(inode, OpenMode.READ));
      assertThat(on(reader, () -> reader.vfs().lookup(root, NAME)).getSize()).isEqualTo(size);
    }
  }

  static Stream<Patch> slowerAppends() {
    return Stream.of(
        Patch.of("io.lockstep.replication.client.LeasePushes", "(isUnused(file) &&", "(false &&"),
        Patch.of("io.lockstep.fs.names.LookupResults", "!changed.getOnlyWriter()", "true"),
        Patch.of(Queries.class, "grant.setHeldElsewhere(false);", ""));
  }

  @ParameterizedTest
  @MethodSource("slowerAppends")
  @Tag("long")
  void slowerAppendIsCaught(Patch mutant) {
    assertCaught(mutant, TurnStepsTest::new, test -> test.append(0.2, 7));
  }

  @Test
  @Tag("long")
  void leavingTheSyncToTheNextWriterIsCaught() {
    assertCaught(
        Patch.of(FileWrites.class, "buffer.receivedSize() != grantedSize", "false"),
        TurnStepsTest::new,
        TurnStepsTest::appendRightAfterAnotherWaitsForOneFlush);
  }

  @Test
  @Tag("long")
  void releasingTheDirectoryForEachWriterIsCaught() {
    assertCaught(
        Patch.of("io.lockstep.fs.vfs.DirectoriesInUse", "(changed.getOnlyWriter() &&", "(false &&"),
        TurnStepsTest::new,
        test -> test.phpSession(0.001, 11));
  }

  static Stream<Patch> slowerSessions() {
    return Stream.of(
        Patch.of(Mutations.class, "isLeasedResize(request) ?", "false ?"),
        Patch.of(
            "io.lockstep.replication.leases.ReadModifyWriteDetector",
            "lockedToWrite && changed",
            "false"));
  }

  @ParameterizedTest
  @MethodSource("slowerSessions")
  @Tag("long")
  void slowerSessionIsCaught(Patch mutant) {
    assertCaught(mutant, TurnStepsTest::new, TurnStepsTest::phpSessionWhoseTruncationNeedsAnEntry);
  }

  @Test
  @Tag("long")
  void holdingALockedFileIsCaught() {
    assertCaught(
        Patch.of(BUSY_LEASE, "locked = true;", ""),
        TurnStepsTest::new,
        test -> test.phpSession(0.001, 11));
  }

  @Test
  @Tag("long")
  void holdingInVainEachTimeIsCaught() {
    assertCaught(
        Patch.of(HOLDING_TIME, "skips = servedCalls ? 0 : nextSkips;", ""),
        TurnStepsTest::new,
        TurnStepsTest::programsThatWaitForEachOtherSeldomWaitForAHold);
  }

  @Test
  @Tag("long")
  void holdingInVainAfterSixteenTurnsIsCaught() {
    assertCaught(
        Patch.of(HOLDING_TIME, "nowNs + SKIP_NS", "nowNs"),
        TurnStepsTest::new,
        TurnStepsTest::readerThatFollowsEachWriteLosesLittleToHolds);
  }

  @Test
  @Tag("long")
  void cachingTheSizeOfAHeldFileIsCaught() {
    assertCaught(
        Patch.of(
            Queries.class, "!lockd.isHeldElsewhere(request.getSession(), file.getInode())", "true"),
        TurnStepsTest::new,
        TurnStepsTest::statLeavesAnOpenFileWithItsWriterAndIsNotCached);
  }

  /**
   * Stamps and post-ops run on timers, and add a step to a few turns. An entry that a turn shares
   * with an earlier post-op is not counted, so some turns have one less.
   */
  private static void assertCosts(int roundTrips, int entries, List<Cost> turns) {
    assertThat(turns).filteredOn(cost -> cost.roundTrips > roundTrips).hasSizeLessThan(3);
    assertThat(turns)
        .filteredOn(cost -> cost.entries <= entries && cost.flushes == 1)
        .hasSizeGreaterThan(turns.size() * 2 / 3)
        .filteredOn(cost -> cost.entries == entries)
        .hasSizeGreaterThan(turns.size() / 2);
  }

  private List<Cost> turns(double pauseSeconds, Function<MountNode, Call<?>> turn) {
    variants.withPeers((role, peers) -> address -> countingTallies(peers.peer(address)));
    start(3, ROUND_TRIP_NS);
    tallyEntries = 0;
    List<Cost> costs = new ArrayList<>();
    for (int i = 0; i < TURNS; i++) {
      Call<?> call = turn.apply(mount(i));
      costs.add(on(mount(i), () -> cost(call)));
      pass(pauseSeconds);
    }
    assertThat(tallyEntries).as("at most one post-op for each turn").isLessThanOrEqualTo(TURNS);
    return costs.subList(FIRST_TURNS, TURNS);
  }

  private Peer countingTallies(Peer peer) {
    return (request, payload, timeoutNs, onReply) ->
        peer.call(
            request,
            payload,
            timeoutNs,
            (reply, answer) -> {
              RefreshInodes report = request.getRefreshInodes();
              tallyEntries += report.getTalliesCount() > 0 && report.getUpdatesCount() == 0 ? 1 : 0;
              onReply.onReply(reply, answer);
            });
  }

  private Cost cost(Call<?> call) throws Outcome {
    long before = entries() - tallyEntries;
    awaitedFlushes = 0;
    long startNs = nowNs();
    call.run();
    long entries = entries() - tallyEntries - before;
    return new Cost((closedNs - startNs) / ROUND_TRIP_NS, entries, awaitedFlushes);
  }
}
