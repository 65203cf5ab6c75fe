package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DelegateReply;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * What a leader refuses while no majority of the masters has room, and what it never does (P47).
 */
class FullMastersTest {
  private static final String GROWING = "io.lockstep.metadata.server.room.GrowingRequests";

  private final VirtualMaster master = new VirtualMaster(3);
  private final long root;
  private final long session;

  FullMastersTest() throws IOException {
    master.daemons.forEach(daemon -> daemon.freeBytes = 1L << 40);
    root = master.createVolume("v", 3).getRoot();
    session = master.openSession("v").getSession();
    master.renew(session);
    pass(1);
  }

  private void pass(int seconds) {
    master.agent.pass(TimeUnit.SECONDS.toNanos(seconds));
  }

  private void lackRoom(boolean lacks) {
    master.log.lacksRoom = lacks;
    pass(1);
  }

  private static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  private ErrorCode code(Request.Builder request) {
    return Replies.code(master.call(request.build()));
  }

  private Request.Builder create(String name) {
    return master.create(session, root, name, false).toBuilder();
  }

  private long file(String name) {
    return master.ok(create(name).build()).getCreateInode().getAttributes().getInode();
  }

  private ErrorCode setXattr(long inode, String value) {
    Request.Builder request = master.mutation(session);
    request.getSetXattrBuilder().setInode(inode).setName(bytes("user.a")).setValue(bytes(value));
    return code(request);
  }

  private ErrorCode snapshot(String name) {
    Request.Builder request = Request.newBuilder();
    request.getCreateSnapshotBuilder().setVolume("v").setName(name).setRequestId(name.hashCode());
    return code(request);
  }

  private Reply delegate(long id) {
    Request.Builder request = master.mutation(session);
    request.getDelegateBuilder().setDirectory(root).setId(id);
    return master.call(request.build());
  }

  private long loggedMutations() {
    return master.log.entries.stream()
        .map(LogEntry::getOperationsList)
        .filter(operations -> operations.stream().anyMatch(each -> each.hasMutation()))
        .count();
  }

  @Test
  void growthIsRefusedBeforeTheLogUntilThereIsRoom() {
    long file = file("file");
    assertThat(snapshot("s")).isEqualTo(ErrorCode.OK);
    lackRoom(true);
    long logged = loggedMutations();

    Request.Builder link = master.mutation(session);
    link.getLinkInodeBuilder().setInode(file).setNewParent(root).setNewName(bytes("link"));
    Request.Builder volume = Request.newBuilder();
    volume.getCreateVolumeBuilder().setName("w").setReplicas(3);
    Request.Builder clone = Request.newBuilder();
    clone.getCloneSnapshotBuilder().setVolume("v").setName("s").setNewVolume("w").setRequestId(1);
    assertThat(code(create("new"))).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(code(link)).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(setXattr(file, "x")).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(code(volume)).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(code(clone)).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(snapshot("t")).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(loggedMutations()).isEqualTo(logged);

    lackRoom(false);
    assertThat(code(create("new"))).isEqualTo(ErrorCode.OK);
  }

  @Test
  void sessionsSizesAndAllThatMakesRoomGoOn() {
    long file = file("file");
    setXattr(file, "long");
    snapshot("s");
    master.createVolume("w", 3);
    lackRoom(true);

    assertThat(master.openSession("v").getSession()).isNotZero();
    assertThat(Replies.code(master.renew(session))).isEqualTo(ErrorCode.OK);
    assertThat(code(create("file"))).isEqualTo(ErrorCode.EXISTS);
    assertThat(setXattr(file, "same")).isEqualTo(ErrorCode.OK);
    assertThat(setXattr(file, "s")).isEqualTo(ErrorCode.OK);
    Request.Builder size = master.mutation(session);
    size.getRefreshInodesBuilder().addUpdatesBuilder().setInode(file).setSize(100);
    assertThat(code(size)).isEqualTo(ErrorCode.OK);
    Request.Builder unlink = master.mutation(session);
    unlink.getRemoveEntryBuilder().setParent(root).setName(bytes("file"));
    assertThat(code(unlink)).isEqualTo(ErrorCode.OK);
    Request.Builder delete = Request.newBuilder();
    delete.getDeleteSnapshotBuilder().setVolume("v").setName("s");
    assertThat(code(delete)).isEqualTo(ErrorCode.OK);
    delete.getDeleteVolumeBuilder().setName("w");
    assertThat(code(delete)).isEqualTo(ErrorCode.OK);
  }

  @Test
  void repeatGetsItsFirstAnswer() {
    Request.Builder temporary = create("");
    temporary.getCreateInodeBuilder().setTemporary(true);
    assertThat(code(temporary)).isEqualTo(ErrorCode.OK);
    snapshot("s");
    lackRoom(true);

    assertThat(code(temporary)).isEqualTo(ErrorCode.OK);
    assertThat(snapshot("s")).isEqualTo(ErrorCode.OK);
  }

  @Test
  void delegationsAreRecalledAndTheirChangesAreTaken() {
    Reply granted = delegate(1);
    assertThat(Replies.code(granted)).isEqualTo(ErrorCode.OK);
    DelegateReply numbers = granted.getDelegate();
    lackRoom(true);
    assertThat(master.pushes).anyMatch(Push::hasRecallDelegation);

    Request.Builder behind = master.mutation(session);
    behind
        .getApplyChangesBuilder()
        .addChangesBuilder()
        .setInode(numbers.getFirstInode())
        .getCreateInodeBuilder()
        .setParent(root)
        .setName(bytes("behind"))
        .setType(FileType.FIFO);
    assertThat(master.ok(behind.build()).getApplyChanges().getGiveAllBack()).isTrue();
    assertThat(code(create("behind"))).isEqualTo(ErrorCode.EXISTS);
    assertThat(Replies.code(delegate(2))).isEqualTo(ErrorCode.RESOURCE_BUSY);
  }

  @Test
  void slowHolderKeepsItsSession() {
    assertThat(Replies.code(delegate(1))).isEqualTo(ErrorCode.OK);
    lackRoom(true);
    pass(60);
    assertThat(Replies.code(master.renew(session))).isEqualTo(ErrorCode.OK);
  }

  @Test
  void eventsTellOfTheBeginningAndTheEnd() throws IOException {
    master.server.keepingHistory(master.server);
    master.log.events.onLeading();
    lackRoom(true);
    master.until("the warning", () -> events().contains("masters-full"));
    assertThat(events()).doesNotContain("masters-room");
    lackRoom(false);
    master.until("the notice", () -> events().contains("masters-room"));
  }

  private String events() {
    Request.Builder list = Request.newBuilder();
    list.getListEventsBuilder();
    return master.ok(list.build()).getListEvents().getEventsList().stream()
        .map(event -> event.getKind())
        .toList()
        .toString();
  }

  @Test
  @Tag("long")
  void refusingARepeatIsCaught() {
    Patch.of(GROWING, "CREATE_INODE -> isNew(state, request) &&", "CREATE_INODE ->")
        .assertCaughtBy(() -> new FullMastersTest().repeatGetsItsFirstAnswer());
  }

  @Test
  @Tag("long")
  void refusingWhatWasWrittenBehindIsCaught() {
    Patch.of(GROWING, "default -> false;", "default -> request.hasApplyChanges();")
        .assertCaughtBy(
            () -> new FullMastersTest().delegationsAreRecalledAndTheirChangesAreTaken());
  }

  @Test
  @Tag("long")
  void refusingASizeIsCaught() {
    Patch.of(GROWING, "default -> false;", "default -> request.hasRefreshInodes();")
        .assertCaughtBy(() -> new FullMastersTest().sessionsSizesAndAllThatMakesRoomGoOn());
  }

  @Test
  @Tag("long")
  void leavingDelegationsIsCaught() {
    Patch.of("io.lockstep.metadata.server.room.RoomGate", "      maybeRecall();", "")
        .assertCaughtBy(
            () -> new FullMastersTest().delegationsAreRecalledAndTheirChangesAreTaken());
  }
}
