package io.lockstep.metadata.raft;

import static io.lockstep.metadata.raft.ElectionBackoff.ELECTION_MAX_NS;
import static io.lockstep.metadata.raft.ElectionBackoff.ELECTION_NS;

import io.lockstep.metadata.store.MasterDirectory;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/** The settings of Apache Ratis. Immutable. */
final class RaftSettings {
  /** A leader whose process has stood still for longer steps down, even if it is alone. */
  private static final long PAUSE_MAX_NS = TimeUnit.SECONDS.toNanos(10);

  /** One entry of {@link GroupCommit} fits, and the whole fits into a frame. */
  private static final String APPEND_BYTES_MAX = "1280KB";

  static final long PREALLOCATED_BYTES = 2 << 20;

  private RaftSettings() {}

  /**
   * @param alone whether this master starts as the only one with a vote
   */
  static RaftProperties of(MasterDirectory directory, long snapshotEntries, boolean alone) {
    RaftProperties p = new RaftProperties();
    RaftServerConfigKeys.setStorageDir(p, List.of(directory.raft().toFile()));
    RaftServerConfigKeys.setRemovedGroupsDir(p, directory.path().resolve("removed").toFile());
    RaftConfigKeys.Rpc.setType(p, new PeerTransport.Type());
    // A process that was suspended must continue when it wakes.
    RaftServerConfigKeys.setCloseThreshold(p, TimeDuration.valueOf(1, TimeUnit.DAYS));

    RaftServerConfigKeys.Rpc.setTimeoutMin(p, nanos(ELECTION_NS));
    RaftServerConfigKeys.Rpc.setTimeoutMax(p, nanos(ELECTION_MAX_NS));
    // A master that is alone waits for nobody before it leads.
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(
        p, alone ? millis(100) : nanos(ELECTION_NS));
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(
        p, alone ? millis(200) : nanos(ELECTION_MAX_NS));
    // See forGroup.
    RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(p, nanos(PAUSE_MAX_NS));
    // From one master to three in one step.
    RaftServerConfigKeys.LeaderElection.setMemberMajorityAdd(p, true);

    // Ratis caches whole segments, and a small entry takes several times its size on the heap.
    RaftServerConfigKeys.Log.setSegmentSizeMax(p, SizeInBytes.valueOf("2MB"));
    RaftServerConfigKeys.Log.setSegmentCacheNumMax(p, 1);
    RaftServerConfigKeys.Log.setSegmentCacheSizeMax(p, SizeInBytes.valueOf("16MB"));
    RaftServerConfigKeys.Log.setPreallocatedSize(p, SizeInBytes.valueOf(PREALLOCATED_BYTES));
    RaftServerConfigKeys.Log.Appender.setBufferByteLimit(p, SizeInBytes.valueOf(APPEND_BYTES_MAX));
    RaftServerConfigKeys.Log.setWriteBufferSize(p, SizeInBytes.valueOf("2MB"));
    RaftServerConfigKeys.Log.setQueueByteLimit(p, SizeInBytes.valueOf("16MB"));
    RaftServerConfigKeys.Write.setByteLimit(p, SizeInBytes.valueOf("16MB"));
    // The next leader's first entry determines the commit index; writing it would cost syncs.
    RaftServerConfigKeys.Log.setLogMetadataEnabled(p, false);
    // With this, Ratis confirms a longer repeat of an append, and drops its further entries.
    RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(p, false);
    RaftServerConfigKeys.Log.Appender.setWaitTimeMin(p, millis(0));
    // A master that is behind copies a checkpoint itself; Ratis sends no files.
    RaftServerConfigKeys.Log.Appender.setInstallSnapshotEnabled(p, false);
    RaftServerConfigKeys.Log.setPurgeUptoSnapshotIndex(p, true);
    RaftServerConfigKeys.Log.setPurgeGap(p, 1);

    RaftServerConfigKeys.Snapshot.setAutoTriggerEnabled(p, true);
    RaftServerConfigKeys.Snapshot.setAutoTriggerThreshold(p, snapshotEntries);
    RaftServerConfigKeys.Snapshot.setCreationGap(p, 1);
    RaftServerConfigKeys.Snapshot.setRetentionFileNum(p, 2);
    RaftServerConfigKeys.Snapshot.setTriggerWhenStopEnabled(p, false);

    // Sessions have their own table of answers; Ratis' cache only costs memory.
    RaftServerConfigKeys.RetryCache.setExpiryTime(p, TimeDuration.valueOf(2, TimeUnit.SECONDS));
    RaftServerConfigKeys.Read.setOption(p, RaftServerConfigKeys.Read.Option.LINEARIZABLE);
    RaftServerConfigKeys.Read.setLeaderLeaseEnabled(p, true);
    return p;
  }

  /**
   * Changes the settings after Ratis has made its server, and before it makes the group in it.
   *
   * <p>One setting has two meanings in Ratis. The server reads it as the longest pause of a leader.
   * The group reads it as the time for which a leader that has lost its majority does not try to
   * lead again. That time must be short: it may be the only master that can be elected.
   */
  static void forGroup(RaftProperties p) {
    RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(p, nanos(ELECTION_NS));
  }

  private static TimeDuration nanos(long count) {
    return TimeDuration.valueOf(count, TimeUnit.NANOSECONDS);
  }

  private static TimeDuration millis(int count) {
    return TimeDuration.valueOf(count, TimeUnit.MILLISECONDS);
  }
}
