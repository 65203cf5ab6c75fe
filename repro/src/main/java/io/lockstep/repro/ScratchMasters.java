package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Peer;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Three masters and one storage daemon. The masters keep a short log, so that one which was away
 * soon needs an install. Confined to its caller.
 */
final class ScratchMasters implements AutoCloseable {
  private static final int MASTERS = 3;
  private static final int LOG_ENTRIES = 100;
  private static final long POLL_NS = 50_000_000;

  /** The master that will be away. */
  static final String AWAY = ClusterDirectory.master(MASTERS);

  private final ScratchDirectory scratch;
  private final ClusterDirectory directory;
  private final LocalCluster cluster;
  private final List<String> addresses = new ArrayList<>();
  private AdminConnection connection;

  ScratchMasters(Path launcher) throws IOException, UserError {
    this.scratch = new ScratchDirectory(launcher);
    this.directory = scratch.files();
    this.cluster = scratch.cluster();
  }

  Path top() {
    return directory.top();
  }

  /** Returns when all three have a vote, and the volume exists. */
  void start() throws IOException, UserError, Outcome {
    for (int i = 1; i <= MASTERS; i++) {
      int port = directory.masterPort(ClusterDirectory.master(i)).choose(ClusterDirectory.HOST);
      addresses.add(ClusterDirectory.HOST + ":" + port);
    }
    startMaster(ClusterDirectory.MASTER, SnapshotVariant.LOCKSTEP);
    cluster.awaitReady(ClusterDirectory.MASTER, ScratchDirectory.READY_NS);
    for (int i = 2; i <= MASTERS; i++) {
      startMaster(ClusterDirectory.master(i), SnapshotVariant.LOCKSTEP);
    }
    String storage = ClusterDirectory.STORAGES.getFirst();
    cluster.startStorage(storage, String.join(",", addresses));
    for (int i = 2; i <= MASTERS; i++) {
      cluster.awaitReady(ClusterDirectory.master(i), ScratchDirectory.READY_NS);
    }
    cluster.awaitReady(storage, ScratchDirectory.READY_NS);
    connection = AdminConnection.open(new ClusterAddress(addresses, directory.secretFile()));
    ScratchDirectory.createVolume(connection, 1);
    await(
        "all masters have a vote",
        () ->
            masters(connection.master()).getMastersList().stream()
                    .filter(MasterRow::getVotes)
                    .count()
                == MASTERS);
  }

  /** Starts a master that installs the state of another one as {@code variant} does. */
  void startMaster(String role, SnapshotVariant variant) throws IOException {
    int index = role.equals(ClusterDirectory.MASTER) ? 0 : directory.masters().indexOf(role);
    List<String> words =
        new ArrayList<>(
            List.of(
                "repro-snapshot-master",
                "--variant=" + variant,
                "--log-entries=" + LOG_ENTRIES,
                "--data=" + directory.data(role),
                "--port=" + addresses.get(index).split(":")[1],
                "--secret-file=" + directory.secretFile()));
    if (index > 0) {
      words.add("--join=" + addresses.getFirst());
    }
    cluster.start(role, words);
  }

  /** Kills the master that will be away. */
  void takeAway() throws IOException, UserError {
    cluster.live(AWAY).ifPresent(ProcessIdentity::kill);
    cluster.stop(List.of(AWAY));
  }

  boolean isAwayAlive() throws IOException {
    return cluster.live(AWAY).isPresent();
  }

  /** The last error line of the master that was away. */
  String lastWords() throws IOException {
    return cluster.lastWords(AWAY);
  }

  AdminConnection connection() {
    return connection;
  }

  /** The master that will be away, or was. */
  Peer away() {
    return connection.peer(addresses.get(MASTERS - 1));
  }

  /** The last entry that the leader has executed. */
  long applied() throws Outcome {
    return masters(connection.master()).getApplied();
  }

  /** Whether the other masters have deleted all log entries up to {@code index}. */
  boolean isPurged(long index) throws Outcome {
    for (String address : addresses.subList(0, MASTERS - 1)) {
      if (masters(connection.peer(address)).getLogStart() <= index) {
        return false;
      }
    }
    return true;
  }

  private static ListMastersReply masters(Peer peer) throws Outcome {
    Request request = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    return Calls.await(peer, request, ScratchDirectory.ASK_NS).getListMasters();
  }

  /** A fact about the cluster. */
  interface Fact {
    boolean holds() throws Outcome, IOException;
  }

  /** Waits until the fact holds. Fails if that takes minutes. */
  static void await(String what, Fact fact) throws Outcome, IOException, UserError {
    long deadlineNs = System.nanoTime() + ScratchDirectory.READY_NS;
    while (!fact.holds()) {
      if (System.nanoTime() - deadlineNs >= 0) {
        throw UserError.failed(
            "after %d s it is still not so that %s",
            TimeUnit.NANOSECONDS.toSeconds(ScratchDirectory.READY_NS), what);
      }
      LockSupport.parkNanos(POLL_NS);
    }
  }

  @Override
  public void close() throws IOException, UserError {
    if (connection != null) {
      connection.close();
    }
    scratch.close();
  }
}
