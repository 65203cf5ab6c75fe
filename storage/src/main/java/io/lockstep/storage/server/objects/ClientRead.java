package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.objects.RequestOperation.Call;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.message.ObjectContext;
import java.io.IOException;

/** A client's read of an object. Only an RW member answers it (I4). Confined to its disk agent. */
abstract class ClientRead extends RequestOperation {
  private final ObjectContext context;

  ClientRead(Call call, ObjectContext context) {
    super(call);
    this.context = context;
  }

  abstract void answer(DiskAgent agent, StoredObject object) throws Outcome;

  /** True if the operation waits for the disk elsewhere, and will be decided again. */
  boolean tryPrefetch(DiskAgent agent) throws IOException, Outcome {
    return false;
  }

  @Override
  public final boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
    if (tryWithoutDisk(agent)) {
      return false;
    }
    checkRequest(agent);
    if (!tryPrefetch(agent)) {
      StoredObject object = object(agent, context.getInode());
      checkAlive(object);
      answer(agent, object);
    }
    return false;
  }

  final void checkRequest(DiskAgent agent) throws Outcome {
    checkDeadline(agent);
    replica().checkReader(context.getEpoch());
  }

  static void checkAlive(StoredObject object) throws Outcome {
    if (object.marks().tombstone()) {
      throw new Outcome(ErrorCode.OBJECT_DELETED, "object " + object.key() + " is dead");
    }
  }

  static void checkRead(long offset, int length) throws Outcome {
    if (offset < 0 || length < 0 || length > Limits.PAYLOAD_BYTES_MAX) {
      throw new Outcome(
          ErrorCode.BAD_REQUEST, "read at offset " + offset + " of " + length + " bytes");
    }
  }
}
