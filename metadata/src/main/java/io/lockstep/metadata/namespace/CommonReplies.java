package io.lockstep.metadata.namespace;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.AttributesReply;
import io.lockstep.wire.message.Reply;

/** Builds the replies that several operations give. Immutable. */
final class CommonReplies {
  private CommonReplies() {}

  /** A refusal without a message. */
  static Reply refused(ErrorCode code) {
    return Reply.newBuilder().setCode(code.number()).build();
  }

  static Reply refused(ErrorCode code, String message) {
    return Replies.failure(code, message);
  }

  static Reply attributes(Attributes shown) {
    return Reply.newBuilder()
        .setAttributes(AttributesReply.newBuilder().setAttributes(shown))
        .build();
  }

  /** OK for a directory, else why no name can be looked up in it. Null = no such inode. */
  static ErrorCode directory(Inode inode) {
    if (inode == null) {
      return ErrorCode.NOT_FOUND;
    }
    return inode.isDirectory() ? ErrorCode.OK : ErrorCode.NOT_DIRECTORY;
  }
}
