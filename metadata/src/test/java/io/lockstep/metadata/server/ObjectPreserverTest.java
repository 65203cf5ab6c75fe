package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.metadata.namespace.Cloning;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.metadata.server.snapshots.ObjectCopy;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AttributesReply;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.CloseSession;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.OpenInode;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.ReportHealed;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.RevertSnapshot;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SettleObject;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests how files are kept for a snapshot and copied by a revert or a clone, as the daemons see it.
 */
class ObjectPreserverTest {
  private static final long SIZE = 5000;

  private VirtualMaster master;
  private SessionReply session;
  private long set;
  private int slot;
  private long lastToken = 2_000_000;

  /** A master, three daemons, a file on them, and a snapshot with that file. Returns the file. */
  private long start(long size) throws Exception {
    master = new VirtualMaster(3);
    master.createVolume("demo", 3);
    session = master.openSession("demo");
    set = master.set("demo").getSet();
    long file = create("f", size);
    CreateSnapshot create =
        CreateSnapshot.newBuilder().setVolume("demo").setName("s").setRequestId(7).build();
    slot =
        master
            .ok(Request.newBuilder().setCreateSnapshot(create).build())
            .getSnapshot()
            .getSnapshot()
            .getSlot();
    return file;
  }

  private long create(String name, long size) {
    long inode =
        master
            .ok(master.create(session.getSession(), session.getRoot(), name, false))
            .getCreateInode()
            .getAttributes()
            .getInode();
    master.daemons.forEach(daemon -> daemon.clean(set, inode, size));
    RefreshInodes.Update written =
        RefreshInodes.Update.newBuilder()
            .setInode(inode)
            .setToken(Convert.message(new Token(1, 1)))
            .setSize(size)
            .build();
    master.ok(
        master
            .mutation(session.getSession())
            .setRefreshInodes(RefreshInodes.newBuilder().addUpdates(written))
            .build());
    return inode;
  }

  /** As lockd asks before it grants an exclusive lease. */
  private ErrorCode keep(long inode) {
    CompletableFuture<ErrorCode> code = new CompletableFuture<>();
    lastToken += 2;
    Token token = new Token(1, lastToken - 1);
    master.term.master().keep(inode, token, new Token(1, lastToken), code::complete);
    return master.result(code);
  }

  /** The object that has the bytes of the file in the snapshot. */
  private long objectOf(long inode) {
    Request query =
        Request.newBuilder()
            .setSession(session.getSession())
            .setSnapshot(slot)
            .setGetAttributes(GetAttributes.newBuilder().setInode(inode))
            .build();
    AttributesReply found = master.ok(query).getAttributes();
    assertThat(found.getAttributes().getSize()).isEqualTo(SIZE);
    return found.getObject();
  }

  private List<SettleObject> copies(FakeDaemon daemon) {
    return daemon.requests(BodyCase.SETTLE_OBJECT).stream().map(Request::getSettleObject).toList();
  }

  private int requests() {
    return master.daemons.stream()
        .mapToInt(daemon -> copies(daemon).size() + daemon.requests(BodyCase.SEAL_OBJECT).size())
        .sum();
  }

  @Test
  void eachMemberCopiesItsOwnObjectOnce() throws Exception {
    long file = start(SIZE);
    assertThat(objectOf(file)).isEqualTo(file);
    assertThat(keep(file)).isEqualTo(ErrorCode.OK);
    long kept = objectOf(file);
    assertThat(kept).isNotEqualTo(file);
    for (FakeDaemon daemon : master.daemons) {
      assertThat(copies(daemon)).hasSize(1);
      SettleObject copy = copies(daemon).get(0);
      assertThat(copy.getInode()).isEqualTo(kept);
      assertThat(copy.getFromInode()).isEqualTo(file);
      assertThat(copy.getSourceAddress()).isEqualTo(daemon.address);
      assertThat(daemon.state(set, kept).getSize()).isEqualTo(SIZE);
      assertThat(Convert.token(copy.getToken()))
          .as("a late copy is refused")
          .isLessThan(Convert.token(daemon.state(set, kept).getNewestToken()));
    }
    int before = requests();
    assertThat(keep(file)).as("it is kept").isEqualTo(ErrorCode.OK);
    assertThat(keep(create("new", SIZE))).as("no snapshot has it").isEqualTo(ErrorCode.OK);
    assertThat(requests()).isEqualTo(before);
    assertThat(objectOf(file)).isEqualTo(kept);
  }

  @Test
  void largeFileIsCopiedInRanges() throws Exception {
    long file = start(2 * ObjectCopy.RANGE_BYTES + 1);
    master.daemons.get(1).sharesWhole = true;
    assertThat(keep(file)).isEqualTo(ErrorCode.OK);
    assertThat(copies(master.daemons.get(1))).as("it has shared all").hasSize(1);
    assertThat(copies(master.daemons.get(0)))
        .extracting(SettleObject::getOffset)
        .containsExactly(0L, ObjectCopy.RANGE_BYTES, 2 * ObjectCopy.RANGE_BYTES);
    assertThat(copies(master.daemons.get(0)))
        .extracting(SettleObject::getLength)
        .containsExactly(ObjectCopy.RANGE_BYTES, ObjectCopy.RANGE_BYTES, 0L);
  }

  @Test
  void writerOfAHugeFileDoesNotWaitForAMemberThatIsBeingHealed() throws Exception {
    long file = start(500L << 30);
    master.daemons.forEach(daemon -> daemon.sharesWhole = true);
    FakeDaemon healing = master.daemons.get(2);
    healing.restart();
    master.until("the member is being healed", () -> modeOf(healing) == MemberMode.WO);
    healing.setSlow(TimeUnit.MILLISECONDS.toNanos(20));
    master.until("the file is kept", () -> keep(file).isOk());
    assertThat(copies(healing)).isNotEmpty().noneMatch(copy -> copy.getLength() == 0);
  }

  /** A half copy would stop the healing of other members. */
  @ParameterizedTest
  @EnumSource(names = {"SEAL_OBJECT", "SETTLE_OBJECT"})
  void copyThatWasBrokenOffIsDeletedBeforeTheNextOne(BodyCase step) throws Exception {
    long file = start(SIZE);
    master.daemons.get(1).refuseOne(step);
    assertThat(keep(file)).isEqualTo(ErrorCode.STALE_EPOCH);
    assertThat(objectOf(file)).as("the bytes are still in the file").isEqualTo(file);
    assertThat(keep(file)).isEqualTo(ErrorCode.OK);
    long kept = objectOf(file);
    assertThat(kept).isNotEqualTo(file);
    for (FakeDaemon daemon : master.daemons) {
      assertThat(daemon.state(set, kept).getSize()).isEqualTo(SIZE);
      assertThat(copies(daemon))
          .filteredOn(copy -> copy.getInode() == kept)
          .as("copies to the object that counts")
          .hasSize(1);
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"SEAL_OBJECT", "SETTLE_OBJECT"})
  void memberThatFailsIsReportedAndTheOthersGoOn(BodyCase step) throws Exception {
    long file = start(SIZE);
    FakeDaemon failing = master.daemons.get(1);
    // A new leader does not report anybody at first.
    master.until(
        "the member is reported",
        () -> {
          failing.refuseOne(step, ErrorCode.IO_ERROR);
          assertThat(keep(file)).isEqualTo(ErrorCode.IO_ERROR);
          return modeOf(failing) == MemberMode.ERR;
        });
    assertThat(keep(file)).isEqualTo(ErrorCode.OK);
    assertThat(objectOf(file)).isNotEqualTo(file);
  }

  private MemberMode modeOf(FakeDaemon daemon) {
    return master.set("demo").getMembersList().stream()
        .filter(member -> Convert.uuid(member.getDaemon()).equals(daemon.id))
        .map(member -> MemberMode.ofNumber(member.getMode()))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void memberWithADamagedBlockCopiesFromAnother() throws Exception {
    long file = start(SIZE);
    FakeDaemon damaged = master.daemons.get(1);
    damaged.refuseOne(BodyCase.SETTLE_OBJECT, ErrorCode.CORRUPT);
    assertThat(keep(file)).isEqualTo(ErrorCode.OK);
    assertThat(copies(damaged)).hasSize(2);
    assertThat(copies(damaged).get(0).getSourceAddress()).isEqualTo(damaged.address);
    assertThat(copies(damaged).get(1).getSourceAddress()).isNotEqualTo(damaged.address);
    assertThat(master.set("demo").getEpoch()).as("nobody is blamed").isEqualTo(1);
  }

  @Test
  void fullDiskRefusesTheWriterAndBlamesNobody() throws Exception {
    long file = start(SIZE);
    long epoch = master.set("demo").getEpoch();
    master.daemons.get(2).refuseOne(BodyCase.SETTLE_OBJECT, ErrorCode.NO_SPACE);
    assertThat(keep(file)).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(master.set("demo").getEpoch()).isEqualTo(epoch);
  }

  @Test
  void slowDiskIsNotBlamed() throws Exception {
    long file = start(SIZE);
    long epoch = master.set("demo").getEpoch();
    // A new leader does not report anybody at first.
    long endNs = master.agent.nowNs() + 2 * MasterRig.CONTROLLER_TIMES.heardNs();
    while (master.agent.nowNs() < endNs) {
      master.agent.advance(50);
      master.daemons.get(2).refuseOne(BodyCase.SETTLE_OBJECT, ErrorCode.TIMED_OUT);
      assertThat(keep(file)).isEqualTo(ErrorCode.TIMED_OUT);
    }
    assertThat(master.set("demo").getEpoch()).isEqualTo(epoch);
  }

  /** As after a change of leader while a large file is copied. */
  @Test
  void halfCopyOfAFormerLeaderIsGivenUpAndNotSettled() throws Exception {
    long file = start(SIZE);
    FakeDaemon first = master.daemons.get(0);
    master.daemons.forEach(daemon -> daemon.setSlow(TimeUnit.SECONDS.toNanos(1)));
    master.term.master().keep(file, new Token(1, 5), new Token(1, 6), code -> {});
    master.until("a copy begins", () -> !copies(first).isEmpty());
    long copy = copies(first).get(0).getInode();
    master = master.restarted(MasterRig.TIMES);
    session = master.openSession("demo");
    for (FakeDaemon daemon : master.daemons) {
      daemon.clean(set, file, SIZE);
      daemon.halfRepaired(set, copy);
    }
    master.until("all sets are swept", () -> Set.of().equals(sweep()));
    assertThat(requests()).as("steps of settling").isZero();
    assertThat(keep(file)).isEqualTo(ErrorCode.OK);
    assertThat(objectOf(file)).as("the half copy was given up").isNotIn(file, copy);
  }

  private Set<Long> sweep() {
    CompletableFuture<Set<Long>> unswept = new CompletableFuture<>();
    master.term.master().settleOrphans(Set.of(), new Token(1, ++lastToken), unswept::complete);
    return master.result(unswept);
  }

  @Test
  void nobodyMayWriteWhatOnlyASnapshotHas() throws Exception {
    long file = start(SIZE);
    assertThat(keep(file)).isEqualTo(ErrorCode.OK);
    long kept = objectOf(file);
    assertThat(lease(file, true)).isEqualTo(ErrorCode.OK);
    assertThat(lease(kept, true)).isEqualTo(ErrorCode.STALE_HANDLE);
    assertThat(lease(kept, false)).as("volume check reads it").isEqualTo(ErrorCode.OK);
    Request open =
        Request.newBuilder()
            .setSession(session.getSession())
            .setOpenInode(OpenInode.newBuilder().setInode(kept))
            .build();
    assertThat(Replies.code(master.call(open))).isEqualTo(ErrorCode.STALE_HANDLE);
  }

  /** As lockd asks when it has granted a lease. */
  private ErrorCode lease(long inode, boolean exclusive) {
    CompletableFuture<ErrorCode> code = new CompletableFuture<>();
    master
        .term
        .master()
        .readForLease(session.getSession(), inode, exclusive, found -> code.complete(found.code()));
    return master.result(code);
  }

  /** Begins a revert that has to copy one file, with a daemon that refuses the first try. */
  private void revertWith(ErrorCode refusal) throws Exception {
    assertThat(keep(start(SIZE))).isEqualTo(ErrorCode.OK);
    master.ok(
        Request.newBuilder()
            .setSession(session.getSession())
            .setCloseSession(CloseSession.getDefaultInstance())
            .build());
    master.daemons.get(1).refuseOne(BodyCase.SETTLE_OBJECT, refusal);
    RevertSnapshot revert =
        RevertSnapshot.newBuilder().setVolume("demo").setName("s").setRequestId(1).build();
    master.ok(Request.newBuilder().setRevertSnapshot(revert).build());
  }

  private RevertRecord awaitRevert() {
    Request list =
        Request.newBuilder().setListSnapshots(ListSnapshots.newBuilder().setVolume("demo")).build();
    master.until(
        "the revert ends",
        () -> !Reverting.isUnderWay(master.ok(list).getListSnapshots().getRevert()));
    return master.ok(list).getListSnapshots().getRevert();
  }

  @Test
  void revertRepeatsABrokenCopyWithANewObject() throws Exception {
    revertWith(ErrorCode.STALE_EPOCH);
    assertThat(awaitRevert().getPhase()).isEqualTo(RevertRecord.Phase.DONE);
    assertThat(copies(master.daemons.get(1)))
        .extracting(SettleObject::getInode)
        .hasSizeGreaterThan(2)
        .doesNotHaveDuplicates();
  }

  @Test
  void fullDiskEndsARevertAndTheVolumeCanBeMounted() throws Exception {
    revertWith(ErrorCode.NO_SPACE);
    assertThat(awaitRevert().getFailure()).startsWith("/f cannot be copied: a disk is full");
    master.openSession("demo");
  }

  private void beginClone() {
    CloneSnapshot.Builder clone = CloneSnapshot.newBuilder().setVolume("demo").setName("s");
    master.ok(
        Request.newBuilder().setCloneSnapshot(clone.setNewVolume("twin").setRequestId(1)).build());
  }

  private CloneRecord awaitClone() {
    Request list =
        Request.newBuilder().setListSnapshots(ListSnapshots.newBuilder().setVolume("demo")).build();
    master.until(
        "the clone ends",
        () -> !Cloning.isUnderWay(master.ok(list).getListSnapshots().getClones(0)));
    return master.ok(list).getListSnapshots().getClones(0);
  }

  @Test
  void cloneTakesADamagedFileFromAnotherDaemon() throws Exception {
    start(SIZE);
    FakeDaemon damaged = master.daemons.get(1);
    damaged.refuseOne(BodyCase.CLONE_OBJECT, ErrorCode.CORRUPT);
    beginClone();
    CloneRecord clone = awaitClone();
    assertThat(clone.getPhase()).isEqualTo(CloneRecord.Phase.DONE);
    SettleObject again = damaged.requests(BodyCase.CLONE_OBJECT).get(1).getCloneObject().getCopy();
    assertThat(again.getSourceAddress()).isNotEqualTo(damaged.address);
    assertThat(damaged.state(clone.getNewSet(), again.getInode()).getSize()).isEqualTo(SIZE);

    damaged.restart();
    master.until("the new set has a controller", () -> damaged.isHealing(clone.getNewSet()));
  }

  /** The restart changes the epoch of the source, so the copy does not count though it succeeds. */
  @Test
  void cloneGoesOnWhenARestartedDaemonIsInStepAgain() throws Exception {
    start(SIZE);
    long epoch = master.set("demo").getEpoch();
    FakeDaemon restarted = master.daemons.get(1);
    restarted.clonesMayEnd = new CompletableFuture<>();
    beginClone();
    master.until("the copy begins", () -> !restarted.requests(BodyCase.CLONE_OBJECT).isEmpty());
    restarted.restart();
    master.until("a new epoch", () -> master.set("demo").getEpoch() > epoch);
    restarted.clonesMayEnd.complete(null);
    master.until("the member is in step", () -> tryReportHealed(restarted));

    CloneRecord clone = awaitClone();
    assertThat(clone.getPhase()).isEqualTo(CloneRecord.Phase.DONE);
    SettleObject again =
        restarted.requests(BodyCase.CLONE_OBJECT).get(1).getCloneObject().getCopy();
    assertThat(again.getSourceAddress())
        .as("it shares its own blocks")
        .isEqualTo(restarted.address);
    assertThat(again.getEpoch()).isEqualTo(2).isEqualTo(restarted.epoch(clone.getNewSet()));
  }

  private boolean tryReportHealed(FakeDaemon daemon) throws Outcome {
    SetConfig config = Convert.config(master.set("demo"));
    ReportHealed.Builder healed =
        ReportHealed.newBuilder()
            .setSet(set)
            .setEpoch(config.epoch())
            .setMember(config.memberOn(daemon.id).id())
            .setIncarnation(daemon.incarnation);
    return Replies.isOk(master.call(Request.newBuilder().setReportHealed(healed).build()));
  }

  @Test
  void fullDiskEndsACloneAndItsReplicasAreDeleted() throws Exception {
    start(SIZE);
    SetConfigMessage before = master.set("demo");
    master.daemons.get(1).refuseOne(BodyCase.CLONE_OBJECT, ErrorCode.NO_SPACE);
    beginClone();
    CloneRecord clone = awaitClone();
    assertThat(clone.getFailure()).startsWith("/f cannot be copied: a disk is full");
    master.until(
        "the replicas are deleted",
        () -> master.daemons.stream().noneMatch(each -> each.hasReplica(clone.getNewSet())));
    assertThat(master.set("demo")).isEqualTo(before);
  }
}
