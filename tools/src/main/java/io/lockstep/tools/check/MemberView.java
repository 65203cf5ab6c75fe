package io.lockstep.tools.check;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.HashObject;
import io.lockstep.wire.message.HashObjectReply;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.StatObject;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/** Sends the requests of a check to one member of a replica set. Confined to its caller. */
final class MemberView {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);
  private static final long MEND_PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final int MEND_PAUSES_MAX = 6;

  private final int id;
  private final String name;
  private final String address;
  private final long set;
  private final Peer peer;
  private boolean away;

  MemberView(MemberMessage member, long set, Peer peer) {
    this.id = member.getId();
    this.name = name(member);
    this.address = member.getAddress();
    this.set = set;
    this.peer = peer;
  }

  /** The name of its daemon; if the daemon has none, the member's number and address. */
  static String name(MemberMessage member) {
    if (!member.getName().isEmpty()) {
      return member.getName();
    }
    String address = member.getAddress();
    return "member " + member.getId() + (address.isEmpty() ? "" : " (" + address + ")");
  }

  int id() {
    return id;
  }

  String name() {
    return name;
  }

  String address() {
    return address;
  }

  /** Asks for the checksums of the bytes on this member's disk. */
  PendingReply hash(long inode, long offset, int blocks) {
    HashObject hash =
        HashObject.newBuilder()
            .setSet(set)
            .setInode(inode)
            .setOffset(offset)
            .setBlocks(blocks)
            .setTellsHole(true)
            .build();
    return PendingReply.of(peer, Request.newBuilder().setHashObject(hash).build(), ASK_NS);
  }

  /**
   * The answer to {@link #hash}. A missing object has no size and no blocks. A member mends the bad
   * sectors that it meets, so it is asked {@code again} for a while.
   */
  HashObjectReply await(PendingReply pending, Supplier<PendingReply> again) throws Outcome {
    Reply reply = pending.await();
    for (int i = 0; i < MEND_PAUSES_MAX && Replies.code(reply) == ErrorCode.IO_ERROR; i++) {
      LockSupport.parkNanos(MEND_PAUSE_NS << i);
      reply = again.get().await();
    }
    if (Replies.code(reply) == ErrorCode.NOT_FOUND) {
      return HashObjectReply.getDefaultInstance();
    }
    return named(reply).getHashObject();
  }

  ObjectState stat(long inode) throws Outcome {
    StatObject stat = StatObject.newBuilder().setSet(set).setInode(inode).build();
    Reply reply =
        PendingReply.of(peer, Request.newBuilder().setStatObject(stat).build(), ASK_NS).await();
    return Replies.code(reply) == ErrorCode.NOT_FOUND
        ? ObjectState.getDefaultInstance()
        : named(reply).getObjectState();
  }

  /** Whether its disk has lost, cut or deleted the object, so that the length says nothing. */
  boolean isDamaged(long inode) throws Outcome {
    try {
      return stat(inode).getTombstone();
    } catch (Outcome e) {
      if (e.code() != ErrorCode.CORRUPT) {
        throw e;
      }
      return true;
    }
  }

  ListMarksReply objects(long cursor, int entriesMax) throws Outcome {
    ListObjects list =
        ListObjects.newBuilder().setSet(set).setCursor(cursor).setEntriesMax(entriesMax).build();
    return named(
            PendingReply.of(peer, Request.newBuilder().setListObjects(list).build(), ASK_NS)
                .await())
        .getListMarks();
  }

  /** Lists objects that have marks of their own, or a pending mark about {@code aboutMember}. */
  ListMarksReply marks(long epoch, int aboutMember, long cursor) throws Outcome {
    ListMarks list =
        ListMarks.newBuilder()
            .setSet(set)
            .setEpoch(epoch)
            .setForMember(aboutMember)
            .setCursor(cursor)
            .build();
    return named(
            PendingReply.of(peer, Request.newBuilder().setListMarks(list).build(), ASK_NS).await())
        .getListMarks();
  }

  /** Whether its last answer was a failure that may pass. */
  boolean isAway() {
    return away;
  }

  /** Whether it is in step in this configuration, and answers. */
  boolean isBack(SetConfigMessage config) {
    try {
      objects(0, 1);
    } catch (Outcome _) {
      return false;
    }
    return config.getMembersList().stream()
        .anyMatch(member -> member.getId() == id && member.getMode() == MemberMode.RW.number());
  }

  private Reply named(Reply reply) throws Outcome {
    away = !Replies.isOk(reply) && Replies.code(reply).advice() == ErrorCode.Advice.RETRY;
    if (!Replies.isOk(reply)) {
      throw new Outcome(
          Replies.code(reply), name + ": " + Replies.code(reply) + " " + reply.getMessage());
    }
    return reply;
  }
}
