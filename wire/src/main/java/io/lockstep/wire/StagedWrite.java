package io.lockstep.wire;

import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.WriteStaged;

/**
 * What mounts and storage daemons must agree on for a write whose bytes have travelled ahead of it
 * (P44). Immutable.
 */
public final class StagedWrite {
  /** A daemon keeps the bytes of so many writes for one mount, and a mount stages no more there. */
  public static final int OF_MOUNT_MAX = 16;

  private StagedWrite() {}

  /** Says why the bytes have not reached this member and all later ones; empty if they have. */
  public static String obstacle(int member, Reply ofStageBytes) {
    return Replies.isOk(ofStageBytes)
        ? ofStageBytes.getStageBytes().getObstacle()
        : "member " + member + ": " + Replies.code(ofStageBytes) + ": " + ofStageBytes.getMessage();
  }

  /** How many payloads the mount should keep on these members at once. A failure does not say. */
  public static int places(Reply ofStageBytes) {
    int places = ofStageBytes.getStageBytes().getPlaces();
    return places > 0 ? Math.min(places, OF_MOUNT_MAX) : OF_MOUNT_MAX;
  }

  /** Returns the write that a {@link WriteStaged} stands for, and any other request as it is. */
  public static Request unwrap(Request request) {
    return request.hasWriteStaged()
        ? request.toBuilder().setWriteObject(request.getWriteStaged().getWrite()).build()
        : request;
  }
}
