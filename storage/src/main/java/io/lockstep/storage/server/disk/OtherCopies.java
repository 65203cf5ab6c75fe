package io.lockstep.storage.server.disk;

import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StatObject;
import java.util.Iterator;
import java.util.function.Consumer;

/** Asks the other members in step whether an object can be healed from one of them. Immutable. */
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
