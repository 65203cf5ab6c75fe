package io.lockstep.storage.server.replicas;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.ObjectTask;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.GrowingLayer;
import io.lockstep.storage.store.Relocation;
import io.lockstep.storage.store.Scatter;
import io.lockstep.storage.store.StoredObject;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One turn of a family: fills one new layer with scattered blocks of its newest object. Each step
 * is a {@link Relocation}. Confined to one thread at a time, which is the control agent between the
 * parts of a step.
 */
final class Compaction {
  private static final Logger LOG = LoggerFactory.getLogger(Compaction.class);

  /** Nothing of a layer is freed while it grows. But each layer makes sweeps slower. */
  private static final long LAYER_BYTES_MAX = 4L << 30;

  /** Keeps all turns within the daemon's budgets. Called on the control agent. */
  interface Budgets {
    boolean mayMove(Family family);

    /** Counts a step, and returns the pause that must follow it. */
    long onStepped(long movedBytes, long tookNs);

    /**
     * @param next the block at which the family's next turn begins, or {@link Scatter#END}
     */
    void onEnded(Family family, long next);
  }

  private interface Blocking {
    void run() throws IOException, Outcome;
  }

  private final DaemonContext context;
  private final Budgets budgets;
  private final Family family;
  private final Replica replica;
  private final GrowingLayer layer;
  private final ArrayDeque<ObjectKey> unswitched = new ArrayDeque<>();
  private @Nullable ObjectKey newest;
  private Scatter found;
  private Relocation relocation;
  private long next;
  private long layerBytes;
  private long stepBeganNs;

  Compaction(DaemonContext context, Budgets budgets, Family family, long from) {
    this.context = context;
    this.budgets = budgets;
    this.family = family;
    this.replica = context.replicas().get(family.set());
    this.layer = new GrowingLayer(context.layers(), family);
    this.next = from;
  }

  void start() {
    onIo(() -> newest = Scatter.newest(context.layers(), family), this::maybeStep);
  }

  private void maybeStep() {
    if (newest == null || replica.isLost()) {
      end(Scatter.END);
    } else if (next == Scatter.END || layerBytes >= LAYER_BYTES_MAX || !budgets.mayMove(family)) {
      end(next);
    } else {
      stepBeganNs = context.nowNs();
      onIo(() -> found = Scatter.find(context.layers(), newest, next), this::onFound);
    }
  }

  private void onFound() {
    relocation = new Relocation(layer, found.linked());
    read(found.groups().iterator());
  }

  /** A group that cannot be read stays where it is. The read has reported it for repair. */
  private void read(Iterator<Long> groups) {
    if (groups.hasNext() && !replica.isLost()) {
      long first = groups.next();
      ObjectTask.run(
          context,
          newest,
          new Range(
              first * Limits.BLOCK_BYTES, (first + Scatter.GROUP_BLOCKS) * Limits.BLOCK_BYTES),
          object -> {
            relocation.read(object, first);
            return true;
          },
          (_, _) -> read(groups));
    } else if (relocation.isEmpty()) {
      onStepped();
    } else {
      unswitched.add(newest);
      onIo(this::write, this::switchNext);
    }
  }

  private void write() throws IOException {
    relocation.write();
    context.data().check();
  }

  private void switchNext() {
    ObjectKey key = unswitched.poll();
    if (key == null) {
      onStepped();
    } else {
      context.disk(key.inode()).resume(new Switch(key));
    }
  }

  /** Confined to the disk agent of its object. */
  private final class Switch extends DiskOperation {
    private final ObjectKey key;

    Switch(ObjectKey key) {
      this.key = key;
    }

    @Override
    public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
      if (replica.isLost()) {
        throw new Outcome(ErrorCode.NO_REPLICA, "the replica is deleted");
      }
      StoredObject object = agent.table().object(key);
      try {
        // A copy that is made from now on has the new places already.
        if (relocation.trySwitch(object) && key.equals(newest)) {
          RareBranch.COMPACTION_MOVES_BLOCKS.reach();
          relocation.relatives().stream()
              .filter(each -> !each.equals(key))
              .forEach(unswitched::add);
        }
      } catch (IOException | Outcome e) {
        LOG.warn("object {} stays scattered for now: {}", key, e.getMessage());
      }
      agent.syncs().sync(object, (_, _) -> context.toControl(Compaction.this::switchNext));
      return false;
    }

    @Override
    public void onFailed(ErrorCode code, String message) {
      context.toControl(Compaction.this::switchNext);
    }
  }

  private void onStepped() {
    next = found.next();
    layerBytes += relocation.writtenBytes();
    long pauseNs = budgets.onStepped(relocation.writtenBytes(), context.nowNs() - stepBeganNs);
    context.control().schedule(pauseNs, this::maybeStep);
  }

  /** A failure ends the work on this family until its next snapshot, or the next start. */
  private void onIo(Blocking work, Runnable then) {
    context.onIo(() -> {
      try {
        work.run();
        context.toControl(then);
      } catch (IOException | Outcome e) {
        String reason = e instanceof IOException io ? IoReason.withFile(io) : e.getMessage();
        LOG.warn("layers {} stay scattered for now: {}", family, reason);
        context.toControl(() -> end(Scatter.END));
      }
    });
  }

  private void end(long from) {
    layer.close();
    budgets.onEnded(family, from);
  }
}
