package io.lockstep.metadata.raft;

import io.lockstep.core.DaemonThreads;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Comparator;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.util.Timestamp;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the log of a leader to one other master, one append after another. If the leader has
 * already deleted the entries that the other master needs, it asks that master to install a
 * checkpoint instead.
 *
 * <p>Confined to the thread that Ratis starts for it, but for {@link #supersede} and {@link
 * #maybeEndJoin}.
 */
final class PeerAppender extends LogAppenderBase {
  private static final Logger LOG = LoggerFactory.getLogger(PeerAppender.class);

  /** The pause after a failure, and between two questions whether an install is done. */
  private static final long PAUSE_MS = 100;

  private static final int REFUSALS_MAX = 3;

  private final AtomicLong calls = new AtomicLong();
  private boolean reachable = true;
  private long refusedAt = -1;
  private int refusals;

  /** Whether the other master has begun an install, and has not had all committed entries since. */
  private boolean catchingUp;

  private volatile boolean superseded;

  /** The last entry of the checkpoint that the other master has reported. */
  private long checkpointIndex = Long.MIN_VALUE;

  PeerAppender(RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
    super(server, leader, follower);
  }

  /**
   * Gives way to a newer appender for the same master. A leader that is elected while a master
   * gains or loses its vote gets two from Ratis 3.3, one for each role, and would then fail on the
   * double name at every election. Ratis counts the answers to the newer one. This one sends
   * nothing, and takes a name outside of the group, so that Ratis drops it when the change is
   * complete.
   */
  void supersede() {
    superseded = true;
  }

  /**
   * Tells Ratis that the other master is no longer new, if it belongs to the group. Ratis 3.3 notes
   * this only for one that has joined with a vote, and forgets it when it restarts an appender.
   * Each later join would wait for such a master, fail if it is down, and stop its appender.
   */
  void maybeEndJoin() {
    FollowerInfo follower = getFollower();
    RaftConfiguration group = getServer().getRaftConf();
    if (group.getPeer(follower.getId(), RaftPeerRole.FOLLOWER, RaftPeerRole.LISTENER) != null) {
      RatisInternals.endJoin(follower);
    }
  }

  @Override
  public RaftPeerId getFollowerId() {
    RaftPeerId id = getFollower().getId();
    return superseded ? RaftPeerId.valueOf(id + " (superseded)") : id;
  }

  @Override
  public long getCallId() {
    return calls.get();
  }

  @Override
  public Comparator<Long> getCallIdComparator() {
    return Long::compare;
  }

  @Override
  public void run() throws InterruptedException, IOException {
    try {
      sendWhileRunning();
    } catch (Error e) {
      // Ratis would start another appender at once, and so on for ever.
      DaemonThreads.reportUncaught(e);
      throw e;
    }
  }

  private void sendWhileRunning() throws InterruptedException, IOException {
    while (isRunning() && !superseded) {
      boolean pause = shouldSendAppendEntries() && !trySend();
      if (isRunning() && (pause || !hasAppendEntries())) {
        long waitMs = pause ? PAUSE_MS : getHeartbeatWaitTimeMs();
        getEventAwaitForSignal().await(Math.max(1, waitMs), TimeUnit.MILLISECONDS);
      }
      getLeaderState().checkHealth(getFollower());
    }
  }

  /** Returns whether the next message can follow at once. */
  private boolean trySend() throws IOException {
    try {
      long committed = getRaftLog().getLastCommittedIndex();
      TermIndex firstKept = shouldNotifyToInstallSnapshot();
      boolean moved = (firstKept == null || followsCheckpoint()) ? append() : install(firstKept);
      if (catchingUp) {
        retainLog(committed);
      }
      if (!reachable) {
        LOG.info("master {} answers again", getFollowerId());
        reachable = true;
      }
      return moved;
    } catch (RaftLogIOException e) {
      long next = getFollower().getNextIndex();
      // A purge or the end of the lead may have overtaken the read.
      if (!isRunning() || next < getRaftLog().getStartIndex()) {
        throw e;
      }
      if (reachable) {
        LOG.warn("the log cannot be read from entry {} on, so a checkpoint replaces it", next, e);
        reachable = false;
      }
      ((ReplicatedState) getServer().getStateMachine()).replaceLog();
      return false;
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException e) {
      if (reachable) {
        LOG.warn("master {} is not reached: {}", getFollowerId(), e.getMessage());
        reachable = false;
      }
      return false;
    }
  }

  private void retainLog(long committed) {
    ReplicatedState state = (ReplicatedState) getServer().getStateMachine();
    catchingUp = getFollower().getMatchIndex() < committed;
    if (catchingUp) {
      state.onCatchingUp(getFollowerId().toString());
    } else {
      state.onCaughtUp(getFollowerId().toString());
    }
  }

  /**
   * Whether the other master has a checkpoint that ends just before the first entry of this log.
   * Ratis would ask it to install one, because the entry before that is gone here; it would answer
   * that it has enough, and so on for ever. A checkpoint has only committed entries, so the logs
   * need not be compared.
   */
  private boolean followsCheckpoint() {
    long next = getFollower().getNextIndex();
    return next == checkpointIndex + 1 && next == getRaftLog().getStartIndex();
  }

  private boolean append() throws IOException {
    AppendEntriesRequestProto request = newAppendEntriesRequest(calls.incrementAndGet(), false);
    if (request == null) {
      return true;
    }
    resetHeartbeatTrigger();
    boolean heartbeat = request.getEntriesCount() == 0;
    Timestamp sent = Timestamp.currentTime();
    getFollower().updateLastRpcSendTime(heartbeat);
    AppendEntriesReplyProto reply = getServerRpc().appendEntries(asFollowerNeedsIt(request));
    getFollower().updateLastRpcResponseTime();
    getFollower().updateLastRespondedAppendEntriesSendTime(sent);
    getLeaderState().onFollowerCommitIndex(getFollower(), reply.getFollowerCommit());
    boolean moved = true;
    switch (reply.getResult()) {
      case SUCCESS -> {
        // The answer to a heartbeat names no entry. If the answer to the last append was lost, only
        // the commit index tells that the other master has it, and a join would wait for that.
        long match = Math.max(reply.getMatchIndex(), reply.getFollowerCommit());
        if (getFollower().updateMatchIndex(match)) {
          getFollower().updateNextIndex(match + 1);
          getLeaderState().onFollowerSuccessAppendEntries(getFollower());
        }
      }
      case NOT_LEADER -> onFollowerTerm(reply.getTerm());
      case INCONSISTENCY -> {
        if (reply.getNextIndex() <= getFollower().getMatchIndex()) {
          forgetMatch();
        }
        long first = heartbeat ? RaftLog.INVALID_LOG_INDEX : request.getEntries(0).getIndex();
        getFollower().setNextIndex(getNextIndexForInconsistency(first, reply.getNextIndex()));
        moved = onRefused(reply.getNextIndex());
      }
      default -> throw new IOException("unknown answer to an append: " + reply.getResult());
    }
    getLeaderState().onAppendEntriesReply(this, reply);
    return moved;
  }

  /**
   * The other master lacks entries that it had confirmed: it runs on an old copy (P30). Ratis would
   * count it for them, and go on sending only later ones.
   */
  private void forgetMatch() {
    LOG.warn(
        "master {} has lost entries up to {}, and gets them again",
        getFollowerId(),
        getFollower().getMatchIndex());
    // No other method lowers the match index.
    getFollower().setSnapshotIndex(RaftLog.INVALID_LOG_INDEX);
    checkpointIndex = Long.MIN_VALUE;
  }

  /**
   * Keeps a new master "initializing" until it has a vote. Otherwise Ratis starts its election
   * timer: when the leader is silent, it finds that it has no vote, takes itself for removed, and
   * stops. And no longer than that: Ratis would leave the last of two masters so, which then never
   * leads.
   */
  private AppendEntriesRequestProto asFollowerNeedsIt(AppendEntriesRequestProto request) {
    boolean votes =
        getServer().getRaftConf().getPeer(getFollowerId(), RaftPeerRole.FOLLOWER) != null;
    return request.getInitializing() == votes
        ? request.toBuilder().setInitializing(!votes).build()
        : request;
  }

  /**
   * The other master knows of a newer term. Ratis' own method takes the lock of the server for
   * this, which its event thread may hold while it waits for the end of this thread. A leader that
   * had been suspended then neither voted nor took entries for 5 s.
   */
  @Override
  public boolean onFollowerTerm(long term) {
    return getLeaderState().onFollowerTerm(getFollower(), term);
  }

  /**
   * The other master wants another entry first. If it wants the same one again and again, it is in
   * an install that a former leader began, and takes no entry before it is told to finish.
   */
  private boolean onRefused(long wanted) throws IOException {
    refusals = wanted == refusedAt ? refusals + 1 : 1;
    refusedAt = wanted;
    if (refusals <= REFUSALS_MAX) {
      return true;
    }
    long term = getServer().getInfo().getCurrentTerm();
    return install(TermIndex.valueOf(term, getRaftLog().getNextIndex()));
  }

  /** Asks the other master to install a checkpoint, or whether it has done so. */
  private boolean install(TermIndex firstKept) throws IOException {
    catchingUp = true;
    getFollower().updateLastRpcSendTime(false);
    InstallSnapshotReplyProto reply =
        getServerRpc().installSnapshot(newInstallSnapshotNotificationRequest(firstKept));
    getFollower().updateLastRpcResponseTime();
    switch (reply.getResult()) {
      case SNAPSHOT_INSTALLED, ALREADY_INSTALLED -> {
        long installed = reply.getSnapshotIndex();
        boolean moved = installed != checkpointIndex;
        if (moved) {
          LOG.info("master {} has the checkpoint of entry {}", getFollowerId(), installed);
        }
        checkpointIndex = installed;
        getFollower().setSnapshotIndex(installed);
        getFollower().setAttemptedToInstallSnapshot();
        getLeaderState().onFollowerCommitIndex(getFollower(), installed);
        return moved;
      }
      case SNAPSHOT_UNAVAILABLE -> {
        getFollower().setAttemptedToInstallSnapshot();
        return true;
      }
      case NOT_LEADER -> {
        onFollowerTerm(reply.getTerm());
        return false;
      }
      case IN_PROGRESS -> {
        return false;
      }
      default -> throw new IOException("cannot install a checkpoint: " + reply.getResult());
    }
  }
}
