package io.lockstep.tools.check;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.SessionEvents;
import io.lockstep.wire.message.AcquireLease;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.RecallLease;
import io.lockstep.wire.message.ReleaseLease;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetEpoch;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The session of a check. It is opened for the first lease, and holds one lease at a time, while
 * one part of a file is compared. A recall waits until that comparison ends.
 *
 * <p>Confined to its caller, but for the session's events, which arrive on the agent of the
 * connection and change nothing.
 */
public final class LeaseSession implements SharedLeases, Settling, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LeaseSession.class);
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);

  private final AdminConnection connection;
  private final String volume;
  private final boolean repairs;
  private boolean open;
  private long lastLease;

  public LeaseSession(AdminConnection connection, String volume) {
    this(connection, volume, false);
  }

  /**
   * @param repairs whether {@link #settle} will be called
   */
  public LeaseSession(AdminConnection connection, String volume, boolean repairs) {
    this.repairs = repairs;
    this.connection = connection;
    this.volume = volume;
  }

  @Override
  public <T> T under(long inode, long set, Action<T> action) throws Outcome {
    return under(LeaseMode.SHARED, inode, set, action);
  }

  /**
   * Takes the exclusive lease, and ends it unclean. As for any writer, mounts first drop what they
   * have cached, and snapshots get their copy.
   */
  @Override
  public void settle(long inode, long set) throws Outcome {
    under(LeaseMode.EXCLUSIVE, inode, set, attributes -> attributes);
  }

  private <T> T under(LeaseMode mode, long inode, long set, Action<T> action) throws Outcome {
    ensureOpen();
    long lease = ++lastLease;
    AcquireLease acquire =
        AcquireLease.newBuilder().setInode(inode).setLease(lease).setMode(mode).setSet(set).build();
    try {
      Reply granted = connection.ask(Request.newBuilder().setAcquireLease(acquire).build(), ASK_NS);
      return action.run(granted.getLeaseGrant().getAttributes());
    } finally {
      // Also after a refusal or a time-out, because the request may still wait at lockd.
      release(inode, lease, mode == LeaseMode.SHARED);
    }
  }

  private void ensureOpen() throws Outcome {
    if (!open) {
      connection.master().addListener(new Events());
      OpenSession.Builder asked =
          OpenSession.newBuilder()
              .setVolume(volume)
              .setPid((int) ProcessHandle.current().pid())
              .setMountPoint("(volume check)");
      try {
        connection.master().openSession(asked.setReadOnly(!repairs).build(), ASK_NS);
      } catch (Outcome e) {
        if (e.code() != ErrorCode.READ_ONLY) {
          throw e;
        }
        // A mirror admits no writer, but lets an operator settle its files (P51).
        connection.master().openSession(asked.setReadOnly(true).build(), ASK_NS);
      }
      open = true;
    }
  }

  private void release(long inode, long lease, boolean clean) {
    ReleaseLease release =
        ReleaseLease.newBuilder().setInode(inode).setLease(lease).setClean(clean).build();
    try {
      connection.ask(Request.newBuilder().setReleaseLease(release).build(), ASK_NS);
    } catch (Outcome e) {
      LOG.debug("lease {} on inode {} was not released: {}", lease, inode, e.getMessage());
    }
  }

  @Override
  public void close() {
    if (open) {
      try {
        connection.master().closeSession();
      } catch (Outcome e) {
        LOG.debug("the session was not closed, it ends by itself: {}", e.getMessage());
      }
    }
  }

  /** Logs recalls only: the lease is released after the comparison anyway. Immutable. */
  private static final class Events implements SessionEvents {
    @Override
    public void onRenewed(long sentNs, long lockdTerm, List<SetEpoch> epochs) {}

    @Override
    public void onPush(Push push) {
      RecallLease recall = push.getRecallLease();
      LOG.debug("recall of lease {} on inode {}", recall.getLease(), recall.getInode());
    }

    @Override
    public void onSessionEnded(String reason) {
      LOG.warn("the session of this check was ended: {}", reason);
    }
  }
}
