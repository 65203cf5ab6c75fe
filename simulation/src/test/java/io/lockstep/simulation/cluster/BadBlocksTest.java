package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.simulation.invariants.Convergence;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubReplicas;
import io.lockstep.wire.message.ScrubRow;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A damaged block costs only its own copy, whatever meets it (I16). */
class BadBlocksTest implements AutoCloseable {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  static final int LAST = 70 * BLOCK;
  private static final int SIZE = LAST + 100;
  private static final long TRY_NS = TimeUnit.SECONDS.toNanos(8);

  enum Harm {
    UNREADABLE,
    FLIPPED,
    ZEROED
  }

  private final Delays delays = new Delays();
  private final SizeCase it =
      new SizeCase(
          1,
          3,
          Variants.production().withPeers((role, peers) -> delays.delaying(silencing(peers))));
  private final List<StorageNode> nodes = it.cluster.storages();
  private final StorageNode victim = nodes.get(0);
  private final SimDisk disk = victim.disk();
  private final StringBuilder expected = new StringBuilder("x".repeat(SIZE));
  private final long epoch;
  private boolean silent;

  BadBlocksTest() {
    it.first.run(file -> file.append(expected.toString()).fsync());
    it.pass(3);
    epoch = it.cluster.masters().config().epoch();
    disk.badSectorNs(TRY_NS);
  }

  @AfterEach
  @Override
  public void close() {
    it.close();
  }

  @ParameterizedTest
  @ValueSource(ints = {BLOCK, LAST})
  void scrubMendsOffTheAgent(int offset) throws IOException {
    harm(victim, Harm.UNREADABLE, offset);
    long beginNs = it.cluster.time().nowNs();
    ScrubRow row = scrub();
    assertThat(it.cluster.time().nowNs() - beginNs).as("no agent has waited").isLessThan(TRY_NS);
    assertThat(row.getWrongBlocks()).isOne();
    assertThat(row.getRepairedBlocks()).isOne();
    assertThat(disk.badSectorTries()).isEqualTo(2);
    assertMendedInStep();
  }

  @Test
  void readMendsThoughEachCopyHasAnotherBadSector() throws IOException {
    for (int i = 0; i < 3; i++) {
      harm(nodes.get(i), Harm.UNREADABLE, i * BLOCK);
    }
    it.second.run(
        file -> assertThat(file.read(0, SIZE)).asString(UTF_8).isEqualTo(expected.toString()));
    assertMendedInStep();
  }

  @ParameterizedTest
  @EnumSource
  void changesThatKeepAPartOfTheBlockMendIt(Harm harm) throws IOException {
    harm(victim, harm, BLOCK);
    harm(victim, harm, 3 * BLOCK);
    write(BLOCK + 50, "a".repeat(2 * BLOCK));
    assertMendedInStep();
    harm(victim, harm, LAST);
    write(SIZE, "appended");
    assertMendedInStep();
    harm(victim, harm, LAST);
    truncate(SIZE + BLOCK);
    assertMendedInStep();
    harm(victim, harm, LAST);
    truncate(LAST + 50);
    assertMendedInStep();
    assertThat(scrub().getRepairedBlocks()).isEqualTo(5);
  }

  /** The others have not received the first write yet, so their block must not replace this one. */
  @Test
  void writeOnItsWayToTheOthersIsNotUndone() throws IOException {
    write(0, "a");
    Delays.Delay late =
        delays.delay((to, request) -> request.hasWriteObject() && !to.equals(victim.address()));
    it.first.run(file -> file.write(BLOCK + 20, "b"));
    it.pass(0.2);
    harm(victim, Harm.FLIPPED, BLOCK);
    it.first.run(file -> file.write(BLOCK + 40, "c"));
    it.pass(0.2);
    delays.end(late, it);
    expected.setCharAt(BLOCK + 20, 'b');
    expected.setCharAt(BLOCK + 40, 'c');
    assertMended();
  }

  @Test
  void changeThatWaitsForItsBlockIsNotOvertaken() throws IOException {
    harm(victim, Harm.UNREADABLE, LAST);
    write(0, "a");
    Delays.Delay pulls = delays.delay((to, request) -> request.hasPullObject());
    for (int offset : List.of(LAST + 1, 0)) {
      it.first.run(file -> file.write(offset, "b"));
      expected.setCharAt(offset, 'b');
      it.pass(0.2);
    }
    assertThat(disk.peek(disk.file(it.object()), 1)).as("the later write").containsExactly('a');
    delays.end(pulls, it);
    assertMendedInStep();
  }

  /** Blocks that no program has written have no checksum. */
  @Test
  void sectorWithoutAChecksumIsMended() throws IOException {
    truncate(SIZE + 2 * BLOCK);
    it.pass(3);
    harm(victim, Harm.ZEROED, LAST + BLOCK);
    harm(victim, Harm.UNREADABLE, LAST + BLOCK);
    assertThat(scrub().getRepairedBlocks()).isOne();
    assertMendedInStep();
  }

  @Test
  void powerCutAfterAPassingErrorKeepsTheLastBlock() {
    disk.failReads(file -> file.equals(disk.file(it.object())));
    it.first.run(file -> file.append("more"));
    it.pass(0.3);
    victim.killLosingUnsynced();
    disk.failReads(file -> false);

    assertThat(disk.peek(disk.file(it.object()), SIZE)[LAST])
        .as("the synced byte")
        .isEqualTo((byte) 'x');
  }

  /** The page cache shows the right bytes, but will never write them. */
  @ParameterizedTest
  @CsvSource({"0, false", "0, true", LAST + ", false", LAST + ", true"})
  @Tag("long")
  void repairWhoseSyncFailsIsRepeated(int offset, boolean killed) throws IOException {
    harm(victim, offset == LAST ? Harm.UNREADABLE : Harm.FLIPPED, offset);
    syncDisk();
    disk.failObjectSyncs(1);
    scrubUntil(() -> disk.failedSyncs() == 1);
    if (killed) {
      victim.kill(false);
      victim.start();
    }
    assertRepairSurvivesAPowerCut();
  }

  /** No other copy is left to outvote the hole that the repair has made of the last block. */
  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void freedBlockComesBackWithoutOtherMembers(boolean inLayer, boolean cut) throws IOException {
    Path file = inLayer ? freeze() : disk.file(it.object());
    assertThat(disk.breakSector(file, LAST)).isTrue();
    disk.failObjectSyncs(1);
    scrubUntil(() -> disk.failedSyncs() == 1);
    silent = true;
    if (cut) {
      victim.killLosingUnsynced();
      victim.start();
    }
    it.pass(cut ? 3 : 90);
    victim.killLosingUnsynced();

    assertThat(disk.peek(file, SIZE)[LAST]).as("the synced byte").isEqualTo((byte) 'x');
  }

  @Test
  void freedBlockDoesNotUndoALaterWrite() throws IOException {
    harm(victim, Harm.UNREADABLE, LAST);
    assertThat(scrub().getRepairedBlocks()).isOne();
    write(LAST, "a");
    it.pass(3);
    victim.kill(false);
    victim.start();
    it.pass(6);
    write(0, "b");
    assertMended();
  }

  @Test
  void repairThatAKillLeavesUnsyncedIsRepeated() throws IOException {
    harm(victim, Harm.FLIPPED, 0);
    syncDisk();
    scrubUntil(() -> disk.peek(disk.file(it.object()), 1)[0] == 'x');
    victim.kill(false);
    victim.start();
    assertRepairSurvivesAPowerCut();
  }

  /** Nothing reads the block after the cut, so nothing may be left to repair. */
  private void assertRepairSurvivesAPowerCut() {
    it.pass(90);
    victim.killLosingUnsynced();
    assertThat(
            Arrays.mismatch(
                disk.peek(disk.file(it.object()), SIZE), "x".repeat(SIZE).getBytes(UTF_8)))
        .as("first wrong byte on the disk")
        .isNegative();
    victim.start();
    assertMended();
    assertThat(scrub().getWrongBlocks()).as("repairs after the last one").isZero();
  }

  private void syncDisk() throws IOException {
    try (FileChannel channel = FileChannel.open(disk.file(it.object()), StandardOpenOption.WRITE)) {
      channel.force(false);
    }
  }

  private void scrubUntil(BooleanSupplier moment) {
    Request scrub =
        Request.newBuilder().setScrubReplicas(ScrubReplicas.newBuilder().setStart(true)).build();
    it.cluster.ask(victim.address(), scrub, reply -> {});
    it.cluster.await("the repair to write", 30, moment::getAsBoolean);
  }

  /** A member stays in step if most others have refused the write, too. */
  @ParameterizedTest
  @ValueSource(ints = {SIZE, LAST})
  @Tag("long")
  void lastBlockIsNotLeftAHoleOnFullDisks(int offset) throws IOException {
    harm(victim, Harm.UNREADABLE, LAST);
    disk.badSectorNs(0);
    nodes.forEach(node -> node.disk().refuseWrites(true));
    Delays.Delay settling = delays.delay((to, request) -> request.hasSealObject());
    it.first.start(file -> file.write(offset, "x".repeat(SIZE - LAST)).fsync());
    it.pass(3.5);
    nodes.forEach(node -> node.disk().refuseWrites(false));
    delays.end(settling, it);
    assertThat(it.first.await()).isEqualTo(ErrorCode.NO_SPACE);
    it.pass(60);

    assertThat(it.cluster.inStep(it.cluster.masters().config())).hasSize(3);
    for (StorageNode node : nodes) {
      assertThat(node.disk().peek(node.disk().file(it.object()), SIZE)[LAST])
          .as("the synced byte")
          .isEqualTo((byte) 'x');
    }
  }

  @Test
  void writeOverAllOfTheLastBlockMendsIt() throws IOException {
    harm(victim, Harm.UNREADABLE, LAST);
    write(LAST, "a".repeat(SIZE - LAST));
    assertMendedInStep();
  }

  @Test
  void sectorOfALayerIsMendedOnceForAllWhoShareIt() throws IOException {
    Path layer = freeze();
    assertThat(disk.breakSector(layer, BLOCK) && disk.breakSector(layer, LAST)).isTrue();
    assertThat(scrub().getRepairedBlocks()).isEqualTo(2);
    assertThat(disk.badSectors()).isZero();
    it.pass(5);
    assertThat(scrub().getWrongBlocks()).isEqualTo(2);
  }

  @Test
  void repairOfALayerWhoseSyncFailsIsRepeated() throws IOException {
    Path layer = freeze();
    assertThat(disk.breakSector(layer, LAST)).isTrue();
    disk.failObjectSyncs(1);
    scrubUntil(() -> disk.failedSyncs() == 1);
    it.pass(90);
    victim.killLosingUnsynced();

    assertThat(disk.peek(layer, SIZE)[LAST]).as("the synced byte").isEqualTo((byte) 'x');
  }

  @Test
  void interruptedRepairEndsWithItsBlock() throws IOException {
    harm(victim, Harm.FLIPPED, LAST);
    scrubUntil(() -> disk.peek(disk.file(it.object()), SIZE)[LAST] == 'x');
    victim.kill(false);
    truncate(BLOCK);
    victim.start();
    it.pass(90);

    ScrubRow row = scrub();
    assertThat(row.getPostponedBlocks() + row.getLostBlocks()).isZero();
    assertThat(row.getRepairedBlocks()).isOne();
  }

  /** Returns the layer that the file shares with a new snapshot. */
  private Path freeze() throws IOException {
    var _ =
        it.order(
            Request.newBuilder()
                .setCreateSnapshot(CreateSnapshot.newBuilder().setVolume("volume").setName("s")));
    it.pass(1);
    write(0, "a");
    it.pass(3);
    try (Stream<Path> all = Files.walk(disk.root())) {
      return all.filter(
              file -> file.toString().contains("/layers/") && disk.peekLength(file) == SIZE)
          .findAny()
          .orElseThrow();
    }
  }

  @ParameterizedTest
  @CsvSource({"0, -50", "0, 0", "0, 5000", "1, 0"})
  void healMendsItsTargetAndItsSource(int harmed, int growth) throws IOException {
    victim.kill(false);
    write(LAST + 10, "a");
    truncate(SIZE + growth);
    it.pass(3);
    harm(nodes.get(harmed), Harm.UNREADABLE, LAST);
    victim.start();
    assertMended();
    assertThat(nodes.get(harmed).disk().badSectorTries()).isEqualTo(2);
  }

  @Test
  void blockIsNotLostWhileTheOthersAreSilent() throws IOException {
    harm(victim, Harm.UNREADABLE, BLOCK);
    silent = true;
    ScrubRow row = scrub();
    assertThat(row.getLostBlocks()).as("lost blocks").isZero();
    assertThat(row.getPostponedBlocks()).isOne();
    silent = false;
    it.pass(30);
    assertMendedInStep();
  }

  @Test
  void blockThatNoCopyHasIsLostAloneUntilItIsWritten() throws IOException {
    for (StorageNode node : nodes) {
      harm(node, Harm.UNREADABLE, BLOCK);
    }
    assertThat(scrub().getLostBlocks()).isOne();
    it.second.start(file -> file.read(BLOCK, 1));
    assertThat(it.second.await()).isEqualTo(ErrorCode.IO_ERROR);
    assertThat(it.second.content(2 * BLOCK)).isEqualTo("x".repeat(100));
    write(BLOCK, "a".repeat(BLOCK));
    assertMendedInStep();
    assertThat(scrub().getLostBlocks()).isZero();
  }

  private PeerDirectory silencing(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          if (silent && request.hasPullObject()) {
            onReply.onReply(Replies.failure(ErrorCode.TIMED_OUT, ""), Payload.EMPTY);
          } else {
            peers.peer(address).call(request, payload, timeoutNs, onReply);
          }
        };
  }

  private void harm(StorageNode node, Harm harm, int offset) throws IOException {
    Path file = node.disk().file(it.object());
    if (harm == Harm.UNREADABLE) {
      assertThat(node.disk().breakSector(file, offset)).isTrue();
      return;
    }
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      byte[] zeros = new byte[(int) Math.min(BLOCK, channel.size() - offset)];
      channel.write(ByteBuffer.wrap(harm == Harm.ZEROED ? zeros : new byte[] {'y'}), offset);
    }
  }

  private void write(int offset, String text) {
    it.first.run(file -> file.write(offset, text).fsync());
    expected.replace(offset, offset + text.length(), text);
  }

  private void truncate(int size) {
    it.first.run(file -> file.truncate(size).fsync());
    expected.setLength(size);
  }

  private ScrubRow scrub() {
    return new Convergence(it.cluster).scrub(victim).get(0);
  }

  private void assertMendedInStep() {
    assertMended();
    assertThat(it.cluster.masters().config().epoch())
        .as("no member has dropped out")
        .isEqualTo(epoch);
  }

  private void assertMended() {
    it.pass(6);
    assertThat(it.cluster.inStep(it.cluster.masters().config())).hasSize(3);
    for (StorageNode node : nodes) {
      assertThat(node.disk().badSectors()).as("bad sectors").isZero();
      byte[] found = node.disk().peek(node.disk().file(it.object()), 2 * SIZE);
      assertThat(Arrays.mismatch(found, expected.toString().getBytes(UTF_8)))
          .as("first wrong byte")
          .isNegative();
    }
  }
}
