package io.lockstep.metadata.server;

import io.lockstep.core.Check;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Times;
import io.lockstep.metadata.raft.RaftOptions;
import io.lockstep.metadata.sets.ControllerTimes;
import io.lockstep.metadata.store.MasterDirectory;
import java.nio.file.Path;

/**
 * The options of a master, checked before anything starts. Immutable.
 *
 * @param dataDirectory created if it does not exist
 * @param cluster that the directory must belong to; 0 = any cluster, and a new one if the directory
 *     is new
 * @param master the name of this master, if the directory is new
 * @param version of this program, shown to users
 * @param raft options of the log
 * @param times of sessions and calls
 * @param controllerTimes of the controllers of replica sets
 * @param queryThreads number of threads that answer queries
 * @param entriesInFlightMax log entries that may be in flight at once
 * @param firstLevel the feature level at which a new cluster begins
 */
public record MetadataServerOptions(
    Path dataDirectory,
    long cluster,
    String master,
    String version,
    RaftOptions raft,
    Times times,
    ControllerTimes controllerTimes,
    int queryThreads,
    int entriesInFlightMax,
    int firstLevel) {

  public MetadataServerOptions {
    Check.that(queryThreads > 0, "query threads: %d", queryThreads);
    Check.that(entriesInFlightMax > 0, "entries in flight: %d", entriesInFlightMax);
    Check.that(firstLevel >= FeatureLevel.OLDEST_SERVED, "first level: %d", firstLevel);
  }

  /** A new cluster begins at the highest feature level. */
  public MetadataServerOptions(
      Path dataDirectory,
      long cluster,
      String master,
      String version,
      RaftOptions raft,
      Times times,
      ControllerTimes controllerTimes,
      int queryThreads,
      int entriesInFlightMax) {
    this(
        dataDirectory,
        cluster,
        master,
        version,
        raft,
        times,
        controllerTimes,
        queryThreads,
        entriesInFlightMax,
        FeatureLevel.HIGHEST);
  }

  /** The options of a single master on loopback, with the default times. */
  public static MetadataServerOptions single(Path dataDirectory, long cluster, String version) {
    return new MetadataServerOptions(
        dataDirectory,
        cluster,
        MasterDirectory.FIRST,
        version,
        RaftOptions.SINGLE,
        Times.DEFAULT,
        ControllerTimes.DEFAULT,
        2,
        1);
  }

  /** With the name of this master. */
  public MetadataServerOptions named(String name) {
    return new MetadataServerOptions(
        dataDirectory,
        cluster,
        name,
        version,
        raft,
        times,
        controllerTimes,
        queryThreads,
        entriesInFlightMax,
        firstLevel);
  }

  /** Of a master with a new directory that joins the others of {@code itsCluster}. */
  public MetadataServerOptions joining(long itsCluster) {
    return new MetadataServerOptions(
        dataDirectory,
        itsCluster,
        master,
        version,
        new RaftOptions(raft.snapshotEntries(), true, raft.install(), raft.seeds()),
        times,
        controllerTimes,
        queryThreads,
        entriesInFlightMax,
        firstLevel);
  }

  public MetadataServerOptions withRaft(RaftOptions newRaft) {
    return new MetadataServerOptions(
        dataDirectory,
        cluster,
        master,
        version,
        newRaft,
        times,
        controllerTimes,
        queryThreads,
        entriesInFlightMax,
        firstLevel);
  }

  public MetadataServerOptions withTimes(Times newTimes, ControllerTimes newControllerTimes) {
    return new MetadataServerOptions(
        dataDirectory,
        cluster,
        master,
        version,
        raft,
        newTimes,
        newControllerTimes,
        queryThreads,
        entriesInFlightMax,
        firstLevel);
  }

  public MetadataServerOptions withEntriesInFlight(int max) {
    return new MetadataServerOptions(
        dataDirectory,
        cluster,
        master,
        version,
        raft,
        times,
        controllerTimes,
        queryThreads,
        max,
        firstLevel);
  }

  public MetadataServerOptions withFirstLevel(int level) {
    return new MetadataServerOptions(
        dataDirectory,
        cluster,
        master,
        version,
        raft,
        times,
        controllerTimes,
        queryThreads,
        entriesInFlightMax,
        level);
  }
}
