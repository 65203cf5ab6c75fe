package io.lockstep.metadata.server;

import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Reply;

/**
 * Adds this master's build to a list of masters, and the feature level to a checkpoint. Immutable.
 */
record VersionedResponder(Responder to, Build build, ReplicatedLog log) implements Responder {
  @Override
  public void reply(Reply reply, Payload payload) {
    to.reply(versioned(reply), payload);
  }

  private Reply versioned(Reply reply) {
    if (reply.hasListMasters()) {
      return reply.toBuilder()
          .setListMasters(reply.getListMasters().toBuilder().setVersion(build.text()))
          .build();
    }
    if (!reply.hasOpenCheckpoint()) {
      return reply;
    }
    // The level may have risen while the checkpoint was taken.
    int level = log.level();
    return peer().level() < level
        ? Replies.failure(ErrorCode.WRONG_VERSION, FeatureLevel.refusal(level, peer().level()))
        : reply.toBuilder()
            .setOpenCheckpoint(reply.getOpenCheckpoint().toBuilder().setLevel(level))
            .build();
  }

  @Override
  public PeerIdentity peer() {
    return to.peer();
  }
}
