package io.lockstep.metadata.catalogue;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AddVolume;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.CutSnapshot;
import io.lockstep.wire.message.Delegate;
import io.lockstep.wire.message.DelegateReply;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.EndSession;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.PublishVolume;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What the log allows the holder of a delegation, and what it allows others (P18). */
class DelegationOperationsTest {
  private final MemoryKvStore store = new MemoryKvStore();
  private final MasterState state = new MasterState(new Namespace());
  private long index;
  private long sequence;
  private long volume;
  private long root;
  private long holder;
  private long other;
  private DelegateReply reserved;

  @BeforeEach
  void delegateTheRoot() {
    MemberMessage.Builder member =
        MemberMessage.newBuilder()
            .setId(1)
            .setMode(1)
            .setIncarnation(1)
            .setDaemon(Convert.message(new UUID(0, 1)));
    AddVolume.Builder add =
        AddVolume.newBuilder().setName("v").setReplicas(1).setMinReplicas(1).addMembers(member);
    volume = apply(LogOperation.newBuilder().setAddVolume(add)).getVolume().getVolume().getVolume();
    apply(LogOperation.newBuilder().setPublishVolume(PublishVolume.newBuilder().setVolume(volume)));
    LogOperation.Builder open =
        LogOperation.newBuilder().setOpenSession(OpenSession.newBuilder().setVolume("v"));
    SessionReply first = apply(open).getSession();
    holder = first.getSession();
    root = first.getRoot();
    other = apply(open).getSession().getSession();
    reserved = delegate(holder, root, 1).getDelegate();
  }

  private Reply apply(LogOperation.Builder operation) {
    try (KvStore.Batch batch = store.begin()) {
      Reply reply =
          state
              .apply(batch, LogEntry.newBuilder().addOperations(operation).build(), ++index)
              .get(0);
      batch.commit();
      return reply;
    }
  }

  private LogOperation.Builder of(long session, Request.Builder mutation) {
    return LogOperation.newBuilder()
        .setSession(session)
        .setSequence(++sequence)
        .setMutation(mutation);
  }

  private Reply delegate(long session, long directory, long id) {
    return apply(
        of(
            session,
            Request.newBuilder()
                .setDelegate(Delegate.newBuilder().setDirectory(directory).setId(id))));
  }

  private ErrorCode send(long session, ApplyChanges.Change.Builder... changes) {
    ApplyChanges.Builder batch = ApplyChanges.newBuilder();
    Arrays.stream(changes).forEach(batch::addChanges);
    return Replies.code(apply(of(session, Request.newBuilder().setApplyChanges(batch))));
  }

  private CreateInode.Builder mkdir(String name) {
    return CreateInode.newBuilder()
        .setParent(root)
        .setName(ByteString.copyFromUtf8(name))
        .setType(FileType.DIRECTORY);
  }

  private ApplyChanges.Change.Builder made(String name, long number) {
    return ApplyChanges.Change.newBuilder()
        .setCreateInode(mkdir(name))
        .setInode(reserved.getFirstInode() + number)
        .setDelegation(1);
  }

  private static ApplyChanges.Change.Builder giveBack(long directory, long id) {
    return ApplyChanges.Change.newBuilder()
        .setGiveBack(Delegation.newBuilder().setDirectory(directory).setId(id));
  }

  private Request.Builder rmdir(String name) {
    return Request.newBuilder()
        .setRemoveEntry(
            RemoveEntry.newBuilder()
                .setParent(root)
                .setName(ByteString.copyFromUtf8(name))
                .setDirectory(true));
  }

  private boolean exists(long number) {
    try (KvStore.Snapshot now = store.snapshot()) {
      return new Namespace().attributes(now, reserved.getFirstInode() + number) != null;
    }
  }

  @Test
  void changeOfAnotherSessionWaitsAndIsThenExecutedUnderTheSameSequence() {
    LogOperation.Builder create = of(other, Request.newBuilder().setCreateInode(mkdir("x")));
    assertThat(apply(create).getInTheWayList())
        .extracting(Delegation::getSession)
        .containsExactly(holder);
    assertThat(Replies.code(delegate(other, root, 1))).isEqualTo(ErrorCode.RESOURCE_BUSY);
    assertThat(send(holder, made("x", 0), giveBack(root, 1))).isEqualTo(ErrorCode.OK);
    assertThat(Replies.code(apply(create))).isEqualTo(ErrorCode.EXISTS);
  }

  @Test
  void changeMayNameOnlyASetOfItsVolume() {
    AddVolume.Builder add = AddVolume.newBuilder().setName("w").setReplicas(1).setMinReplicas(1);
    add.addMembersBuilder().setId(1).setMode(1).setDaemon(Convert.message(new UUID(0, 1)));
    long foreign =
        apply(LogOperation.newBuilder().setAddVolume(add))
            .getVolume()
            .getVolume()
            .getSets(0)
            .getSet();
    assertThat(send(holder, made("x", 0).setSet(foreign))).isEqualTo(ErrorCode.BAD_REQUEST);
    assertThat(send(holder, made("x", 0).setSet(foreign + 1))).isEqualTo(ErrorCode.BAD_REQUEST);
    assertThat(exists(0)).isFalse();
  }

  @Test
  @Tag("long")
  void executingBeforeTheRecallIsCaught() {
    Patch.of(
            DelegationOperations.class,
            "found.add(held); } } return found;",
            "} } return List.of();")
        .run(() -> new DelegationOperationsTest().loseAConfirmedName());
  }

  private void loseAConfirmedName() {
    delegateTheRoot();
    Reply theirs = apply(of(other, Request.newBuilder().setCreateInode(mkdir("x"))));
    assertThat(theirs.getCreateInode().getCreated()).isTrue();
    assertThat(send(holder, made("x", 0)))
        .as("what the holder has confirmed")
        .isEqualTo(ErrorCode.BAD_REQUEST);
  }

  @Test
  void furtherDirectoriesAreDelegatedIfTheyAreFree() {
    long free = reserved.getFirstInode();
    long held = free + 1;
    long missing = free + 2;
    send(holder, made("free", 0), made("held", 1), giveBack(root, 1), giveBack(free, 1));
    Delegate.Builder ask =
        Delegate.newBuilder().setDirectory(root).setId(1).addAllAlso(List.of(free, held, missing));
    Reply reply = apply(of(other, Request.newBuilder().setDelegate(ask)));
    assertThat(reply.getDelegate().getAlsoList()).containsExactly(free);
    assertThat(Replies.code(delegate(holder, free, 2))).isEqualTo(ErrorCode.RESOURCE_BUSY);
    ask.addAllAlso(Collections.nCopies(Limits.DELEGATE_ALSO_MAX, free));
    assertThat(Replies.code(apply(of(other, Request.newBuilder().setDelegate(ask)))))
        .isEqualTo(ErrorCode.BAD_REQUEST);
  }

  @Test
  void nothingBehindARefusedChangeIsExecuted() {
    assertThat(send(holder, made("x", 0), made("x", 1), made("y", 2)))
        .isEqualTo(ErrorCode.BAD_REQUEST);
    assertThat(List.of(exists(0), exists(1), exists(2))).containsExactly(true, false, false);
  }

  @Test
  @Tag("long")
  void goingOnAfterARefusalIsCaught() {
    Patch.of(DelegationOperations.class, "change); if (!code.isOk() &&", "change); if (false &&")
        .run(() -> new DelegationOperationsTest().leaveAGapInABatch());
  }

  private void leaveAGapInABatch() {
    delegateTheRoot();
    send(holder, made("x", 0), made("x", 1), made("y", 2));
    assertThat(List.of(exists(0), exists(1), exists(2))).containsExactly(true, false, true);
  }

  @Test
  void onlyReservedNumbersAreAcceptedAndEachOnce() {
    assertThat(send(holder, made("low", -1))).isEqualTo(ErrorCode.BAD_REQUEST);
    assertThat(send(holder, made("high", DelegationOperations.INODES)))
        .isEqualTo(ErrorCode.BAD_REQUEST);
    assertThat(send(holder, made("x", 5))).isEqualTo(ErrorCode.OK);
    assertThat(send(holder, made("again", 5))).isEqualTo(ErrorCode.BAD_REQUEST);
    assertThat(send(other, made("foreign", 6))).isEqualTo(ErrorCode.BAD_REQUEST);
  }

  @Test
  void usedUpNumbersAreFollowedByNewOnes() {
    assertThat(delegate(holder, root, 2).getDelegate().getEndInode())
        .isEqualTo(reserved.getEndInode());
    send(holder, made("last", DelegationOperations.INODES - 1));
    assertThat(delegate(holder, root, 3).getDelegate().getFirstInode())
        .isGreaterThanOrEqualTo(reserved.getEndInode());
  }

  @Test
  void lateGiveBackLeavesANewerDelegation() {
    delegate(holder, root, 2);
    assertThat(send(holder, giveBack(root, 1), made("x", 0))).isEqualTo(ErrorCode.OK);
    assertThat(send(holder, giveBack(0, 2), made("y", 1))).isEqualTo(ErrorCode.BAD_REQUEST);
  }

  @Test
  void heldDirectoryIsNotRemovedEvenByItsHolder() {
    send(holder, made("x", 0));
    assertThat(apply(of(holder, rmdir("x"))).getInTheWayList())
        .extracting(Delegation::getDirectory)
        .containsExactly(reserved.getFirstInode());
  }

  @Test
  void endOfTheSessionFreesItsDirectoriesAndRefusesItsChanges() {
    send(holder, made("x", 0));
    apply(LogOperation.newBuilder().setEndSession(EndSession.newBuilder().setSession(holder)));
    assertThat(send(holder, made("late", 1))).isEqualTo(ErrorCode.SESSION_ENDED);
    assertThat(Replies.code(apply(of(other, rmdir("x"))))).isEqualTo(ErrorCode.OK);
  }

  @Test
  void snapshotWaitsForAllDelegationsAndVoidsReservedNumbers() {
    LogOperation.Builder cut =
        LogOperation.newBuilder()
            .setCutSnapshot(CutSnapshot.newBuilder().setVolume(volume).setName("s"));
    assertThat(Replies.code(apply(cut))).isEqualTo(ErrorCode.CONFLICT);
    send(holder, giveBack(0, 1));
    long snapshot = apply(cut).getSnapshot().getId();
    assertThat(snapshot).isPositive();
    assertThat(delegate(holder, root, 2).getDelegate().getFirstInode()).isGreaterThan(snapshot);
  }

  /** A master may still have to execute such entries before its migration (P27). */
  @Test
  void lateChmodInALogOfTheFourthLevelMovesTheCtime() {
    apply(LogOperation.newBuilder().setRaiseLevel(Levels.forced(FeatureLevel.FOURTH)));
    long inode = reserved.getFirstInode();
    ApplyChanges.Change.Builder create = made("f", 0).setWallTimeNs(2_000);
    create.getCreateInodeBuilder().setType(FileType.REGULAR);
    try (KvStore.Snapshot now = store.snapshot()) {
      create.setSet(new Catalogue(now).volume(volume).getSets(0));
    }
    assertThat(send(holder, create)).isEqualTo(ErrorCode.OK);
    try (KvStore.Batch batch = store.begin()) {
      Catalogue.put(batch, new Catalogue(batch).session(holder).toBuilder().setLate(true).build());
      batch.commit();
    }
    ApplyChanges.Change.Builder chmod = ApplyChanges.Change.newBuilder().setWallTimeNs(1_000);
    chmod.getSetAttributesBuilder().setInode(inode).setMode(0600);

    assertThat(send(holder, chmod)).isEqualTo(ErrorCode.OK);

    try (KvStore.Snapshot now = store.snapshot()) {
      assertThat(Convert.nanos(new Namespace().attributes(now, inode).getCtime()))
          .as("the ctime")
          .isGreaterThan(2_000);
    }
  }

  @Test
  @Tag("long")
  void hidingThatChmodIsCaught() {
    String caught =
        Patch.of(DelegationOperations.class, "ofReclaimer ||", "")
            .assertCaughtBy(() -> {
              DelegationOperationsTest test = new DelegationOperationsTest();
              test.delegateTheRoot();
              test.lateChmodInALogOfTheFourthLevelMovesTheCtime();
            });
    assertThat(caught).contains("the ctime");
  }

  @Test
  void reservedNumberBelongsToItsVolume() {
    try (KvStore.Snapshot now = store.snapshot()) {
      assertThat(Delegations.isReservedOutside(now, reserved.getFirstInode(), volume)).isFalse();
      assertThat(Delegations.isReservedOutside(now, reserved.getFirstInode(), volume + 1)).isTrue();
    }
  }
}
