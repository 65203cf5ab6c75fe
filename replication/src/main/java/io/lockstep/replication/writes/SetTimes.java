package io.lockstep.replication.writes;

import io.lockstep.core.Range;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.SetAttributes;

/**
 * Sets the times of a file (utimens), or its flags, setuid, setgid or capabilities, under the
 * exclusive lease (P14). The master first gets the times of all earlier writes, so that the new
 * times stay until the next write. No member is asked, so this is a hold and belongs to no cycle.
 * Confined to the replication agent.
 */
public final class SetTimes extends LockOp<Attributes> {

  private final FileWrites file;
  private final SetAttributes request;

  public SetTimes(FileWrites file, SetAttributes request) {
    super(Kind.HOLD, Range.ALL, file.shared().session().operationDeadlineNs());

    this.file = file;
    this.request = request;
  }

  @Override
  public void start(LockEffect.Start start) {
    file.tellMaster(told -> {
      if (told) {
        file.finishAtMaster(
            this, file.lease().suspension().token(start.token()), request, () -> start(start));
      } else {
        fail(file.shared().session().doubt());
        file.lease().finish(this, Result.OK);
      }
    });
  }
}
