package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.Pending;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.EpochBarrier;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.StoredObject;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes pending marks about members that are in step, or have left the set. A healed member
 * clears these itself, but not on one that is away, nor on one that copies them from its source
 * just then.
 *
 * <p>A mark is removed by its version, so a mark that is renewed meanwhile stays (P10). A mark that
 * is left over costs the next heal one object more, and its copy if all sources fail (I14).
 *
 * <p>Confined to the control agent.
 */
public final class StaleMarks {
  private static final Logger LOG = LoggerFactory.getLogger(StaleMarks.class);

  private static final int PAGE_MARKS = 256;

  private record Stale(long inode, int member, long version) {}

  private final DaemonContext context;

  public StaleMarks(DaemonContext context) {
    this.context = context;
  }

  /** Called for each configuration in which the replica is RW. */
  public void onInStep(Replica replica) {
    // Requests under the former configuration may still set such marks.
    EpochBarrier.run(context, _ -> {}, () -> cleanNext(replica, 0));
  }

  private void clean(Replica replica, Replica.View view, long cursor) {
    context.onIo(() -> {
      List<Stale> stale = new ArrayList<>();
      try {
        list(replica, view, cursor, stale);
      } catch (IOException | Outcome e) {
        LOG.warn("set {}: old marks stay: {}", Long.toHexString(replica.set), e.toString());
      }
      stale.forEach(
          mark -> context.disk(mark.inode()).resume(new Clear(replica, view.epoch(), mark)));
      if (stale.size() >= PAGE_MARKS) {
        long last = stale.getLast().inode();
        EpochBarrier.run(context, _ -> {}, () -> cleanNext(replica, last));
      }
    });
  }

  private void cleanNext(Replica replica, long cursor) {
    Replica.View now = replica.view();
    if (now.mode() == MemberMode.RW && !replica.isLost()) {
      clean(replica, now, cursor);
    }
  }

  private void list(Replica replica, Replica.View view, long cursor, List<Stale> stale)
      throws IOException, Outcome {
    context
        .db()
        .scan(
            replica.set,
            cursor,
            true,
            (key, marks) -> {
              for (Map.Entry<Integer, Pending> mark : marks.pending().entrySet()) {
                Member about = view.config().member(mark.getKey());
                boolean misses = about != null && about.mode() != MemberMode.RW;
                boolean older = Long.compareUnsigned(mark.getValue().epoch(), view.epoch()) < 0;
                if (!misses && older) {
                  stale.add(new Stale(key.inode(), mark.getKey(), mark.getValue().version()));
                }
              }
              return stale.size() < PAGE_MARKS;
            });
  }

  /** Confined to the disk agent of its object. */
  private static final class Clear extends DiskOperation {
    private final Replica replica;
    private final long epoch;
    private final Stale mark;

    Clear(Replica replica, long epoch, Stale mark) {
      this.replica = replica;
      this.epoch = epoch;
      this.mark = mark;
    }

    @Override
    public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
      replica.checkEpoch(epoch);
      StoredObject object = agent.table().object(new ObjectKey(replica.set, mark.inode()));
      Decision decision =
          agent.markRules().onClearPending(object.marks(), mark.member(), mark.version());
      if (decision instanceof Decision.Admit admit && admit.persist()) {
        agent.putMarks(replica, object, admit.marks(), batch, true);
      }
      return false;
    }

    @Override
    public void onFailed(ErrorCode code, String message) {
      // A newer configuration came. It has its own search.
    }
  }
}
