package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.lockd.server.Lockd.Frozen;
import io.lockstep.metadata.catalogue.SnapshotOperations;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.ScheduleSnapshots;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import io.lockstep.wire.message.Walk;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests how the master makes, shows and deletes snapshots. */
class SnapshotsTest {

  private VirtualMaster master;
  private SessionReply session;

  @BeforeEach
  void start() throws Exception {
    master = new VirtualMaster(3);
    master.createVolume("demo", 3);
    session = master.openSession("demo");
  }

  private static Request create(String name, long requestId) {
    return Request.newBuilder()
        .setCreateSnapshot(
            CreateSnapshot.newBuilder().setVolume("demo").setName(name).setRequestId(requestId))
        .build();
  }

  private static Request delete(String name) {
    return Request.newBuilder()
        .setDeleteSnapshot(DeleteSnapshot.newBuilder().setVolume("demo").setName(name))
        .build();
  }

  private List<SnapshotRow> list() {
    return master
        .ok(
            Request.newBuilder()
                .setSession(session.getSession())
                .setListSnapshots(ListSnapshots.getDefaultInstance())
                .build())
        .getListSnapshots()
        .getSnapshotsList();
  }

  private Attributes file(SessionReply of, String name) {
    return master
        .ok(master.create(of.getSession(), of.getRoot(), name, false))
        .getCreateInode()
        .getAttributes();
  }

  private Request in(int slot, Request.Builder query) {
    return query.setSession(session.getSession()).setSnapshot(slot).build();
  }

  private Reply find(int slot, String name) {
    Walk walk =
        Walk.newBuilder()
            .setInode(session.getRoot())
            .addNames(ByteString.copyFromUtf8(name))
            .build();
    return master.call(in(slot, Request.newBuilder().setWalk(walk)));
  }

  @Test
  @Tag("long")
  void snapshotIsReadyWhenItsBytesAreDurable() {
    Attributes file = file(session, "f");
    master.daemons.get(1).dirty(file.getSet(), file.getInode(), new Token(1, 1), 1, 100);
    SnapshotRow made = master.ok(create("s", 1)).getSnapshot().getSnapshot();
    assertThat(made.getState()).isEqualTo("READY");
    assertThat(list()).containsExactly(made);
    for (FakeDaemon daemon : master.daemons) {
      assertThat(daemon.requests(BodyCase.SYNC_OBJECTS))
          .anyMatch(sync -> sync.getSyncObjects().getInodesList().contains(file.getInode()));
    }
    assertThat(master.lockd.thaws).hasSize(1).allMatch(snapshot -> snapshot > file.getInode());
  }

  @Test
  void mountThatIsSlowGetsAnotherTry() {
    master.lockd.freezes.add(new Frozen(ErrorCode.LEASE_TIMEOUT, List.of(session.getSession())));
    master.ok(create("s", 1));
    assertThat(master.lockd.freezes).isEmpty();
    assertThat(list()).hasSize(1);
  }

  @Test
  void repeatedCommandMakesOneSnapshot() {
    Reply first = master.ok(create("s", 7));
    assertThat(master.ok(create("s", 7))).isEqualTo(first);
    assertThat(Replies.code(master.call(create("s", 8)))).isEqualTo(ErrorCode.EXISTS);
    assertThat(Replies.code(master.call(create("a/b", 9)))).isEqualTo(ErrorCode.INVALID_ARGUMENT);
    assertThat(list()).hasSize(1);
    assertThat(master.lockd.thaws).as("a refusal disturbs nobody").hasSize(1);
  }

  @Test
  void namesAreThoseOfTheSnapshotUntilItIsDeleted() {
    Attributes file = file(session, "f");
    int slot = master.ok(create("s", 1)).getSnapshot().getSnapshot().getSlot();
    file(session, "later");
    master.ok(
        master
            .mutation(session.getSession())
            .setRemoveEntry(
                RemoveEntry.newBuilder()
                    .setParent(session.getRoot())
                    .setName(ByteString.copyFromUtf8("f")))
            .build());
    assertThat(find(slot, "f").getWalk().getFound(0))
        .isEqualTo(file.toBuilder().clearXattrBytes().build());
    assertThat(Replies.code(find(slot, "later"))).isEqualTo(ErrorCode.NOT_FOUND);
    master.ok(delete("s"));
    assertThat(Replies.code(find(slot, "f"))).isEqualTo(ErrorCode.STALE_HANDLE);
    assertThat(Replies.code(master.call(delete("s")))).isEqualTo(ErrorCode.NOT_FOUND);
    master.ok(create("s", 2));
  }

  @Test
  void sessionSeesOnlyInodesOfItsOwnVolume() {
    master.createVolume("other", 3);
    Attributes foreign = file(master.openSession("other"), "secret");
    int slot = master.ok(create("s", 1)).getSnapshot().getSnapshot().getSlot();
    GetAttributes get = GetAttributes.newBuilder().setInode(foreign.getInode()).build();
    Reply reply = master.call(in(slot, Request.newBuilder().setGetAttributes(get)));
    assertThat(Replies.code(reply)).isEqualTo(ErrorCode.STALE_HANDLE);
  }

  @Test
  void controlCharactersAreRefusedInRequestsButNotInTheLog() {
    for (String name : List.of("a\nb", "\033[2J", "a\177", "a\u009b")) {
      assertThat(master.call(create(name, 1)).getMessage())
          .contains("control character")
          .doesNotContain(name);
      assertThat(
              SnapshotOperations.refusal(
                  VolumeSnapshotsRecord.getDefaultInstance(), name, /* undoes= */ false))
          .isNull();
    }
    master.ok(create("früh um 8", 2));
  }

  @Test
  void nothingIsChangedInASnapshot() {
    int slot = master.ok(create("s", 1)).getSnapshot().getSnapshot().getSlot();
    Request make = master.create(session.getSession(), session.getRoot(), "f", false);
    assertThat(Replies.code(master.call(make.toBuilder().setSnapshot(slot).build())))
        .isEqualTo(ErrorCode.READ_ONLY);
  }

  private ErrorCode schedule(long everySeconds, int keep) {
    ScheduleSnapshots.Builder change = ScheduleSnapshots.newBuilder().setVolume("demo");
    change.getScheduleBuilder().setEverySeconds(everySeconds).setKeep(keep);
    return Replies.code(master.call(Request.newBuilder().setScheduleSnapshots(change).build()));
  }

  @Test
  void scheduleReplacesItsOwnSnapshotAndLeavesTheOneMadeByHand() {
    SnapshotRow byHand =
        master.ok(create("every-1s-19700101T000000Z", 1)).getSnapshot().getSnapshot();
    assertThat(schedule(0, 1)).isEqualTo(ErrorCode.INVALID_ARGUMENT);
    assertThat(schedule(1, 1)).isEqualTo(ErrorCode.OK);
    assertThat(schedule(60, 254)).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
    int first = byHand.getSlot() + 1;
    master.until(
        "the first scheduled snapshot is replaced",
        () -> list().stream().skip(1).limit(1).anyMatch(row -> row.getSlot() > first));
    List<SnapshotRow> left = list();
    assertThat(left.get(0)).isEqualTo(byHand);
    assertThat(left.get(1).getName()).matches("every-1s-[0-9]{8}T[0-9]{6}Z");
    assertThat(schedule(1, 0)).isEqualTo(ErrorCode.OK);
    assertThat(schedule(60, 254)).as("the first schedule is gone").isEqualTo(ErrorCode.OK);
  }

  @Test
  @Tag("long")
  void scheduleThatKeepsFewerMakesRoomInAFullVolume() {
    int max = SnapshotOperations.SNAPSHOTS_MAX;
    assertThat(schedule(1, max - 1)).isEqualTo(ErrorCode.OK);
    master.until("two snapshots", () -> list().size() >= 2);
    for (int i = 1; i <= max; i++) {
      master.call(create("by-hand-" + i, i));
    }
    assertThat(list()).hasSize(max);
    assertThat(schedule(1, 1)).isEqualTo(ErrorCode.OK);
    master.until("a new snapshot", () -> list().stream().anyMatch(row -> row.getSlot() > max));
  }
}
