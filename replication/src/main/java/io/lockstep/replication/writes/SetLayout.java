package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.replication.buffer.BlockCount;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.message.PreOp;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import org.jspecify.annotations.Nullable;

/**
 * Has the master change the layout of a file (P26). A layout decides the size, so I15 holds for it:
 * it goes through the one sender, while the head has a dirty mark. Its result are the new
 * attributes. Confined to the replication agent.
 */
public final class SetLayout extends LockOp<Attributes> {
  private final FileWrites head;
  private final SetAttributes request;
  private final @Nullable PieceLabel label;

  /**
   * @param label null for a request without a layout, which needs the dirty mark, too
   */
  public SetLayout(FileWrites head, SetAttributes request, @Nullable PieceLabel label) {
    super(Kind.WRITE, Range.ALL, head.shared().session().operationDeadlineNs());
    this.head = head;
    this.request = request;
    this.label = label;
  }

  @Override
  public void start(LockEffect.Start start) {
    // Under a dirty mark, so that settling fences a layout that arrives late (I15).
    head.cycles()
        .transact(
            start,
            BlockCount.of(Range.NONE),
            context ->
                Request.newBuilder()
                    .setPreOp(
                        PreOp.newBuilder()
                            .setContext(
                                label == null
                                    ? context
                                    : context.toBuilder().setLabel(label).build()))
                    .build(),
            Payload.EMPTY,
            done -> {
              if (done.code().isOk()) {
                head.cycles().note(start.cycle(), done);
                send(start);
              } else {
                fail(done.code());
                head.lease().finish(this, WriteCycles.result(done));
              }
            });
  }

  /** The answer replaces the head's size and times here, so the master gets those first. */
  private void send(LockEffect.Start start) {
    Token marked = head.lease().suspension().token(start.token());
    head.syncs()
        .tellOwn(told -> {
          if (told) {
            // Settling has cleared the mark of an earlier token.
            head.finishAtMaster(this, marked, request, () -> start(start));
          } else {
            fail(ErrorCode.IO_ERROR);
            head.lease().finish(this, Result.OK);
          }
        });
  }
}
