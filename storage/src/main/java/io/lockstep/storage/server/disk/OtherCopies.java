package io.lockstep.storage.server.disk;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.PullObject;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StatObject;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** Asks the other members in step for their copy of an object, or for a block of it. Immutable. */
public final class OtherCopies implements DiskAgent.CopyFinder {
  private final DaemonContext context;

  public OtherCopies(DaemonContext context) {
    this.context = context;
  }

  /** Any thread may call this. {@code then} hears on the control agent whether a copy was found. */
  @Override
  public void find(Replica replica, long inode, Consumer<Boolean> then) {
    // A member in step asks during a seal, for a damaged row (P35). A half repaired copy then
    // counts, because settling can make it whole only after that seal.
    boolean settling = replica.view().isReader();
    Request stat =
        Request.newBuilder()
            .setStatObject(
                StatObject.newBuilder().setSet(replica.set).setInode(inode).setSettling(settling))
            .build();
    context.toControl(() -> askNext(replica, stat, replica.view().others().iterator(), then));
  }

  @Override
  public void pullBlock(
      Replica replica, ObjectKey key, Range needed, Consumer<Optional<byte[]>> then) {
    context.toControl(
        () -> pullFromNext(replica, key, needed, replica.view().others().iterator(), then));
  }

  private void pullFromNext(
      Replica replica,
      ObjectKey key,
      Range needed,
      Iterator<Integer> members,
      Consumer<Optional<byte[]>> then) {
    if (!members.hasNext()) {
      then.accept(Optional.empty());
      return;
    }
    Runnable next = () -> pullFromNext(replica, key, needed, members, then);
    int member = members.next();
    Peer peer = context.member(replica, member, replica.view().address(member));
    if (peer == null) {
      next.run();
      return;
    }
    PullObject.Builder pull =
        PullObject.newBuilder()
            .setSet(key.set())
            .setInode(key.inode())
            .setOffset(needed.offset())
            .setLength(Limits.BLOCK_BYTES);
    peer.call(
        Request.newBuilder().setPullObject(pull).build(),
        // A change waits for this, and its sender waits for one timeout.
        context.options().callTimeoutNs() / 3,
        (reply, payload) -> {
          byte[] bytes = payload.toByteArray();
          payload.release();
          boolean usable = Replies.isOk(reply) && bytes.length >= needed.length();
          context.toControl(usable ? () -> then.accept(Optional.of(bytes)) : next);
        });
  }

  @Override
  public void onMended(Replica replica, ObjectKey key, long block) {
    context.toControl(() -> {
      replica.scrub.onWrong(key, List.of(block));
      replica.scrub.onTried(key, block, ScrubState.Result.REPAIRED);
    });
  }

  private void askNext(
      Replica replica, Request stat, Iterator<Integer> members, Consumer<Boolean> then) {
    if (!members.hasNext()) {
      then.accept(false);
      return;
    }
    int member = members.next();
    Peer peer = context.member(replica, member, replica.view().address(member));
    if (peer == null) {
      askNext(replica, stat, members, then);
      return;
    }
    peer.call(
        stat,
        context.options().callTimeoutNs(),
        (reply, payload) -> {
          payload.release();
          context.toControl(
              Replies.isOk(reply) && !reply.getObjectState().getMissing()
                  ? () -> then.accept(true)
                  : () -> askNext(replica, stat, members, then));
        });
  }
}
