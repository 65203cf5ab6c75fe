package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Range;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.DoubtedReads;
import io.lockstep.storage.server.objects.RequestOperation;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.storage.store.UnverifiedBlocks;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Begins a vote when doubted blocks are asked for (P37). Each heal and settling asks for hashes
 * before it copies, so none copies a block that nothing has checked. Reads wait here, too: that of
 * a snapshot needs no lease, and may come before settling.
 *
 * <p>Confined to the control agent, but for {@link #holds}.
 */
public final class RunningVotes implements DoubtedReads {
  private final DaemonContext context;

  /** An object has one vote at a time. These requests wait for its end. */
  private final Map<ObjectKey, List<RequestOperation>> waiting = new HashMap<>();

  public RunningVotes(DaemonContext context) {
    this.context = context;
  }

  @Override
  public boolean holds(RequestOperation operation, StoredObject object, long offset, long length) {
    Replica.View view = operation.replica().view();
    if (object.marks().isSettled()
        || object.marks().healing()
        || object.isLost()
        || view.mode() != MemberMode.RW) {
      return false;
    }
    Range range = new Range(offset, offset + length).blocks();
    UnverifiedBlocks doubts = new UnverifiedBlocks(object);
    if (doubts.within(range).isEmpty()) {
      return false;
    }
    if (view.others().isEmpty()) {
      // Once a member may have copied these blocks, no later vote may change them.
      doubts.resolve(range);
      return false;
    }
    Vote vote = new Vote(context, operation.replica(), view, object, range);
    context.toControl(() -> await(object.key(), operation, vote));
    return true;
  }

  private void await(ObjectKey key, RequestOperation operation, Vote vote) {
    List<RequestOperation> line = waiting.computeIfAbsent(key, _ -> new ArrayList<>());
    line.add(operation);
    if (line.size() == 1) {
      vote.start(failure -> onEnded(key, failure));
    }
  }

  private void onEnded(ObjectKey key, Optional<String> failure) {
    for (RequestOperation operation : waiting.remove(key)) {
      failure.ifPresentOrElse(
          cause -> operation.onFailed(ErrorCode.BUSY, cause),
          () -> context.disk(key.inode()).resume(operation));
    }
  }
}
