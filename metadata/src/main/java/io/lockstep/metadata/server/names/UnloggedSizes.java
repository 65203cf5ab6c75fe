package io.lockstep.metadata.server.names;

import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.server.sessions.OpenTable;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Glimpse;
import io.lockstep.wire.message.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a {@code stat} may show a size and times that only their writer has, and puts them
 * into its answer (P43). Immutable.
 */
record UnloggedSizes(OpenTable openTable) {
  /**
   * The size may be lost with its writer. A program that has the file open could write behind it,
   * and leave a gap. An open counts, too, because it is registered before it asks.
   */
  boolean mayShow(long session, Attributes file) {
    return !file.hasLayout()
        && !file.getSegment()
        && !openTable.mayBeOpen(session, file.getInode());
  }

  /**
   * Null if the file has changed at the master since the writer was asked.
   *
   * @param file the last attributes in the reply
   */
  static @Nullable Reply tryShow(Reply reply, Attributes file, Glimpse glimpse) {
    if (!file.equals(glimpse.getStored())) {
      RareBranch.GLIMPSE_OVERTAKEN.reach();
      return null;
    }
    RareBranch.GLIMPSE_SHOWN.reach();
    Attributes held = glimpse.getHeld();
    Attributes.Builder shown =
        file.toBuilder()
            .setSize(held.getSize())
            .setAllocated(held.getAllocated())
            .setAtime(held.getAtime())
            .setMtime(held.getMtime())
            .setCtime(held.getCtime());
    if (reply.hasAttributes()) {
      return reply.toBuilder()
          .setAttributes(reply.getAttributes().toBuilder().setAttributes(shown))
          .build();
    }
    int last = reply.getWalk().getFoundCount() - 1;
    return reply.toBuilder().setWalk(reply.getWalk().toBuilder().setFound(last, shown)).build();
  }
}
