package io.lockstep.replication.segments;

import io.lockstep.core.ErrorCode;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.Gather;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.FindSegments;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SegmentsReply;
import io.lockstep.wire.message.SyncObjects;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * The unsynced writes that an earlier process of the mount has left in the segments of a file
 * (P17). Its notes have one number for them all, so this syncs every segment. The writes count as
 * lost if any set of the volume has reopened before that. Confined to the replication agent, but
 * for {@link #stamp}.
 */
final class InheritedWrites {
  private final FileWrites head;
  private final Piece.Table table;
  private volatile long stamp;

  InheritedWrites(FileWrites head, Piece.Table table) {
    this.head = head;
    this.table = table;
  }

  /** Takes the place of an epoch in the notes. It is negative, and a later one is higher. */
  static long presentStamp(Piece.Table table) {
    return Long.MIN_VALUE + table.reopenings();
  }

  /** 0 = nothing is left to sync. */
  long stamp() {
    return stamp;
  }

  void inherit(long noted) {
    stamp = noted;
  }

  void sync(Consumer<ErrorCode> then) {
    if (stamp == 0) {
      then.accept(ErrorCode.OK);
    } else {
      syncFrom(0, then);
    }
  }

  private void syncFrom(long offset, Consumer<ErrorCode> then) {
    MountSession session = head.shared().session();
    FindSegments.Builder find =
        FindSegments.newBuilder().setInode(head.buffer().inode()).setOffset(offset);
    session.ask(
        Request.newBuilder().setFindSegments(find).build(),
        session.times().operationNs(),
        reply -> {
          if (Replies.isOk(reply)) {
            syncPage(reply.getSegments(), then);
          } else if (Replies.code(reply) == ErrorCode.NOT_FOUND) {
            // The file was closed, and has been deleted since.
            stamp = 0;
            then.accept(ErrorCode.OK);
          } else if (session.isHard() && Replies.code(reply) == ErrorCode.TIMED_OUT) {
            session.schedule(session.times().renewalNs(), () -> syncFrom(offset, then));
          } else {
            then.accept(Replies.code(reply));
          }
        });
  }

  private void syncPage(SegmentsReply page, Consumer<ErrorCode> then) {
    List<FileId> objects = new ArrayList<>(List.of(head.lease().file()));
    page.getSegmentsList().forEach(each -> objects.add(new FileId(each.getInode(), each.getSet())));
    Gather<ErrorCode> all =
        new Gather<>(
            objects.size(), codes -> onSynced(page, WrittenSegments.firstFailure(codes), then));
    for (int i = 0; i < objects.size(); i++) {
      FileId object = objects.get(i);
      Consumer<ErrorCode> part = all.part(i);
      SyncObjects.Builder sync =
          SyncObjects.newBuilder().setSet(object.set()).addInodes(object.inode()).setAwaited(true);
      head.shared()
          .transactions()
          .run(
              object.set(),
              (epoch, _) -> Request.newBuilder().setSyncObjects(sync.setEpoch(epoch)).build(),
              Payload.EMPTY,
              done -> part.accept(done.code()));
    }
  }

  private void onSynced(SegmentsReply page, ErrorCode code, Consumer<ErrorCode> then) {
    if (code.isOk() && !page.getEnd()) {
      syncFrom(page.getSegments(page.getSegmentsCount() - 1).getOffset() + 1, then);
      return;
    }
    if (code.isOk()) {
      if (stamp != 0 && stamp != presentStamp(table)) {
        head.onSegmentLoss(ErrorCode.IO_ERROR);
      }
      stamp = 0;
    }
    then.accept(code);
  }
}
