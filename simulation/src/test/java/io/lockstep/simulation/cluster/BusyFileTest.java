package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.writes.WriteBack;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Holds how mounts share a file that they all use without a pause (P42). */
@Tag("long")
class BusyFileTest extends SharingCase {
  private static final int SECONDS = 4;
  private static final int PAGE_BYTES = 4096;
  private static final int PAGES = 256;

  /** How often a program has made its call, and its longest wait. */
  private record Calls(int count, long longestNs) {}

  /** What the programs of a run have got done, and its costs for each second. */
  private record Run(List<Calls> programs, long entries, long flushes) {
    int count() {
      return programs.stream().mapToInt(Calls::count).sum();
    }
  }

  /** Repeats a call. It works for {@code workNs} after each, and catches up with its pace. */
  private record Program(MountNode mount, long workNs, long paceNs, Call<?> call) {}

  @Test
  void sixWorkersKeepTheirPace() {
    assertThat(runSixWorkers(20 * MS).count()).isGreaterThan(280 * SECONDS);
  }

  @Test
  void busyWorkersAddManyLinesInEachTurn() {
    Run run = runSixWorkers(0);
    assertThat(run.count()).isGreaterThan(500 * SECONDS);
    assertThat(run.entries).isLessThan(50);
    assertThat(run.flushes).isLessThan(60);
  }

  private Run runSixWorkers(long paceNs) {
    start(3, 2 * MS);
    List<Program> workers = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      MountNode mount = mount(i);
      workers.add(new Program(mount, MS / 10, paceNs, () -> appendLine(mount)));
    }
    return run(workers);
  }

  @ParameterizedTest(name = "appends: {0}")
  @ValueSource(booleans = {true, false})
  void readerAndWriterEachHaveTheFileForTwoFifthsOfTheTime(boolean appends) {
    start(2, MS);
    Random random = new Random(1);
    LongSupplier anyPage = () -> (long) random.nextInt(PAGES) * PAGE_BYTES;
    on(writer, writing(writer, () -> 0, PAGES * PAGE_BYTES).call);
    Program writes = writing(writer, appends ? () -> Files.APPEND : anyPage, LINE_BYTES);
    long handle = on(reader, () -> open(inode, OpenMode.READ));
    Call<?> read = () -> reader.vfs().files().read(handle, 0, ByteBuffer.allocate(PAGE_BYTES));
    Program reads = new Program(reader, 2 * MS, 0, read);
    int writesAlone = run(List.of(writes)).count();
    int readsAlone = run(List.of(reads)).count();

    Run both = run(List.of(writes, reads));

    assertThat(both.programs.get(0).count).isGreaterThan(writesAlone * 2 / 5);
    assertThat(both.programs.get(1).count).isGreaterThan(readsAlone * 2 / 5);
    assertThat(both.entries).isLessThanOrEqualTo(10);
    assertThat(both.flushes).isLessThanOrEqualTo(30);
  }

  @ParameterizedTest(name = "reopening: {0}")
  @ValueSource(booleans = {true, false})
  void noneOfTenWritersWaitsTwoSeconds(boolean reopening) {
    start(10, MS);
    cluster.storages().forEach(node -> node.disk().syncNs(5 * MS));

    assertNoneStarves(
        cluster.mounts().stream()
            .map(mount ->
                reopening
                    ? new Program(mount, MS, 0, () -> appendLine(mount))
                    : writing(mount, () -> Files.APPEND, LINE_BYTES))
            .toList());
  }

  @Test
  void noneOfTenStreamsWaitsTwoSecondsForSlowDisks() {
    start(10, MS);
    cluster.storages().forEach(node -> node.disk().byteNs(60));
    long[] writes = {0};
    int bytes = 256 << 10;

    assertNoneStarves(
        cluster.mounts().stream()
            .map(mount -> writing(mount, () -> writes[0]++ % 32 * bytes, bytes))
            .toList());
  }

  @Test
  void turnsGetShorterInALongQueue() {
    start(25, MS);

    assertNoneStarves(
        cluster.mounts().stream().map(mount -> writing(mount, () -> 0, LINE_BYTES)).toList());
  }

  private void assertNoneStarves(List<Program> programs) {
    Run run = run(programs);
    assertThat(run.programs)
        .allMatch(calls -> calls.longestNs < 2000 * MS)
        .allMatch(calls -> calls.count > run.count() / programs.size() / 3);
  }

  @Test
  void pollingWithStatCostsTheWriterNoMarks() {
    start(2, MS);

    Run run =
        run(
            List.of(
                new Program(writer, 20 * MS, 0, () -> appendLine(writer)),
                new Program(reader, 10 * MS, 0, () -> reader.vfs().lookup(root, NAME))));

    assertThat(run.flushes).isLessThan(10);
  }

  @Test
  void neverHoldingIsCaught() {
    assertCaught(
        Patch.of(HOLDING_TIME, "soon && skips == 0", "false"),
        BusyFileTest::new,
        BusyFileTest::busyWorkersAddManyLinesInEachTurn);
  }

  @Test
  void holdingWithoutALimitIsCaught() {
    assertCaught(
        Patch.of(HOLDING_TIME, "2 * waitedNs, limitNs", "2 * waitedNs, Long.MAX_VALUE"),
        BusyFileTest::new,
        test -> test.noneOfTenWritersWaitsTwoSeconds(false));
  }

  @Test
  void fillingTheBufferDuringAHoldIsCaught() {
    assertCaught(
        Patch.of(WriteBack.class, "session.run(this::end);", ""),
        BusyFileTest::new,
        BusyFileTest::noneOfTenStreamsWaitsTwoSecondsForSlowDisks);
  }

  @Test
  void releasingABusyLeaseForAStatIsCaught() {
    assertCaught(
        Patch.of(BUSY_LEASE, "return keeps;", "return false;"),
        BusyFileTest::new,
        BusyFileTest::pollingWithStatCostsTheWriterNoMarks);
  }

  private Program writing(MountNode mount, LongSupplier offset, int bytes) {
    long handle = on(mount, () -> openByName(mount));
    Files files = mount.vfs().files();
    Call<?> write =
        () -> files.write(handle, offset.getAsLong(), ByteBuffer.allocate(bytes), false);
    return new Program(mount, 2 * MS, 0, write);
  }

  private Run run(List<Program> programs) {
    long entries = entries();
    long flushes = flushes();
    List<Supplier<Calls>> begun =
        programs.stream().map(each -> begin(each.mount, () -> repeat(each))).toList();
    List<Calls> done = begun.stream().map(Supplier::get).toList();
    return new Run(done, (entries() - entries) / SECONDS, (flushes() - flushes) / SECONDS);
  }

  private Calls repeat(Program program) throws Outcome {
    long startNs = nowNs();
    int count = 0;
    long longestNs = 0;
    while (nowNs() - startNs < SECONDS * 1000 * MS) {
      longestNs = Math.max(longestNs, durationNs(program.call));
      count++;
      long earlyNs = startNs + count * program.paceNs - nowNs();
      program.mount.fibers().sleep(Math.max(program.workNs, earlyNs));
    }
    return new Calls(count, longestNs);
  }
}
