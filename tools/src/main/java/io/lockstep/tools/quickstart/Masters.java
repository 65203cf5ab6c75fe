package io.lockstep.tools.quickstart;

import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.records.PortFile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Starts the masters of a quickstart. The first one makes the cluster, and all others join it. A
 * master whose directory was lost joins the others anew, also if it was the first one. Confined to
 * its caller.
 */
public final class Masters {
  private final LocalCluster cluster;
  private final ClusterDirectory directory;

  public Masters(LocalCluster cluster) {
    this.cluster = cluster;
    this.directory = cluster.directory();
  }

  /**
   * Starts those that do not run. Returns the addresses of all, separated by commas.
   *
   * @param wanted how many there should be; fewer than there are = as many as there are
   * @param progress receives each step, in words
   */
  public String start(int wanted, Consumer<String> progress) throws IOException, UserError {
    Set<String> roles = new LinkedHashSet<>(directory.masters());
    for (int i = 1; i <= wanted; i++) {
      roles.add(ClusterDirectory.master(i));
    }
    Map<String, Integer> ports = new LinkedHashMap<>();
    for (String role : roles) {
      if (cluster.live(role).isEmpty()) {
        ports.put(role, choosePort(role, roles.size() == 1, progress));
      }
    }
    String first = first(roles);
    boolean isNew = MasterDirectory.clusterOf(directory.data(first)) == 0;
    for (Map.Entry<String, Integer> each : ports.entrySet()) {
      String role = each.getKey();
      if (isNew && !role.equals(first)) {
        // A master gives up joining sooner than the first one starts on a busy machine.
        awaitReady(cluster, first);
      }
      progress.accept("starting " + role);
      cluster.startMaster(role, each.getValue(), role.equals(first) ? "" : othersOf(role));
    }
    return directory.masterAddress();
  }

  /** Starts one more master, and those that do not run. Waits until all are ready. */
  public void add(Consumer<String> progress) throws IOException, UserError {
    start(Math.min(directory.masters().size() + 1, ClusterDirectory.MASTERS_MAX), progress);
    for (String role : directory.masters()) {
      awaitReady(cluster, role);
    }
  }

  /** Waits for any process of a quickstart. One that has ended has said what to do. */
  static void awaitReady(LocalCluster cluster, String role) throws IOException, UserError {
    try {
      cluster.awaitReady(role, LocalCluster.READY_NS);
    } catch (UserError e) {
      throw cluster.live(role).isEmpty() ? e : unfinished(e);
    }
  }

  static UserError unfinished(Exception cause) {
    return UserError.failed(
        "%s; the other processes keep running; to finish the start, repeat this command",
        cause.getMessage());
  }

  private int choosePort(String role, boolean alone, Consumer<String> progress)
      throws IOException, UserError {
    PortFile file = directory.masterPort(role);
    int before = file.kept();
    int port = file.choose(ClusterDirectory.HOST);
    if (before != 0 && before != port) {
      if (!alone) {
        file.keep(before);
        throw UserError.failed(
            "port %d of %s is taken by another process, and the others look for it there",
            before, role);
      }
      // Stop all: they would call the old port for ever.
      progress.accept("port " + before + " is taken: moving the master to " + port);
      List<String> callers = new ArrayList<>(directory.storages());
      callers.add(ClusterDirectory.MOUNT);
      cluster.stop(callers);
    }
    return port;
  }

  /** The first master that has data, or the first of a new cluster. */
  private String first(Set<String> roles) throws IOException {
    for (String role : roles) {
      if (MasterDirectory.clusterOf(directory.data(role)) != 0) {
        return role;
      }
    }
    return ClusterDirectory.MASTER;
  }

  private String othersOf(String role) throws IOException, UserError {
    String own = ClusterDirectory.HOST + ":" + directory.masterPort(role).kept();
    return Stream.of(directory.masterAddress().split(","))
        .filter(address -> !address.equals(own))
        .collect(Collectors.joining(","));
  }
}
