package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.TruncateObject;

/**
 * Sets attributes that include a size. First the members shorten or extend the object, then the
 * master takes size, times and all other attributes. Its result are the new attributes. Confined to
 * the replication agent.
 */
public final class Resize extends LockOp<Attributes> {
  private final MountSession session;
  private final FileWrites file;
  private final SetAttributes request;
  private final Descriptor.Begun begun;

  public Resize(FileWrites file, SetAttributes request, Descriptor.Begun begun) {
    super(Kind.WRITE, Range.ALL, file.shared().session().operationDeadlineNs());
    this.session = file.shared().session();
    this.file = file;
    this.request = request;
    this.begun = begun;
  }

  @Override
  public void start(LockEffect.Start start) {
    if (!begun.hasItsLocks()) {
      fail(ErrorCode.IO_ERROR);
      file.lease().finish(this, Result.OK);
      return;
    }
    if (file.buffer().size() == request.getSize()) {
      tellMaster(start);
      return;
    }
    file.cycles()
        .transact(
            start,
            context ->
                Request.newBuilder()
                    .setTruncateObject(
                        TruncateObject.newBuilder().setContext(context).setSize(request.getSize()))
                    .build(),
            Payload.EMPTY,
            done -> {
              if (done.code().isOk()) {
                file.cycles().wrote(start.cycle(), done);
                file.buffer().reshaped(request.getSize(), session.wallTimeNs());
                tellMaster(start);
              } else {
                fail(done.code());
                file.lease().finish(this, WriteCycles.result(done));
              }
            });
  }

  /** An older size may still be on its way under the same token, and must arrive first. */
  private void tellMaster(LockEffect.Start start) {
    file.onChange(request);
    file.tellMaster(
        told -> {
          if (told) {
            send(start);
          } else {
            fail(ErrorCode.TIMED_OUT);
            file.lease().finish(this, Result.OK);
          }
        });
  }

  private void send(LockEffect.Start start) {
    SetAttributes body =
        request.toBuilder()
            .setToken(Convert.message(start.token()))
            .setAllocated(file.buffer().allocated())
            .build();
    session.ask(
        Request.newBuilder().setSetAttributes(body).build(),
        session.times().operationNs(),
        this::onAnswered);
  }

  /** If the master fails, the buffer keeps the new size and sends it with the next refresh. */
  private void onAnswered(Reply reply) {
    ErrorCode code = Replies.code(reply);
    if (code.isOk()) {
      Attributes attributes = reply.getAttributes().getAttributes();
      file.buffer().setByMaster(request, attributes);
      result.complete(attributes);
    } else {
      fail(code, reply.getMessage());
    }
    file.lease().finish(this, code == ErrorCode.STALE_TOKEN ? Result.LEASE_LOST : Result.OK);
  }
}
