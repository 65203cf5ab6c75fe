package io.lockstep.tools.machine;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.Probe;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.HostPort;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.MasterRow;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.UnknownHostException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Finds out whether this machine is only a clone. A clone has the name and the certificate of its
 * original, so the cluster would take its orders for those of the original. Immutable.
 *
 * @param addresses at which the cluster knows the processes of this machine's name, by role
 */
record MachineCloneCheck(LocalCluster cluster, String machine, Map<String, String> addresses) {
  static MachineCloneCheck of(
      LocalCluster cluster, ClusterStatusReply status, List<MasterRow> masters) throws UserError {
    MachineFile self = MachineFile.read(cluster.directory().machineFile());
    Map<String, String> addresses = new LinkedHashMap<>();
    masters.stream()
        .filter(row -> row.getMaster().equals(self.name()))
        .forEach(row -> addresses.put(ClusterDirectory.MASTER, row.getAddress()));
    for (String role : cluster.directory().storages()) {
      status.getDaemonsList().stream()
          .filter(row -> row.getMachine().equals(self.name()))
          .filter(row -> row.getName().equals(self.storageName(role)))
          .forEach(row -> addresses.put(role, row.getAddress()));
    }
    return new MachineCloneCheck(cluster, self.name(), addresses);
  }

  /** The address of such a process that answers, and is none of this machine's. */
  Optional<String> runningElsewhere(AdminConnection connection) throws IOException {
    for (Map.Entry<String, String> each : addresses.entrySet()) {
      boolean own = cluster.live(each.getKey()).isPresent() && !isForeign(each.getValue());
      if (!own && Probe.any(connection, each.getValue()).await() == ProcessState.RUNNING) {
        return Optional.of(each.getValue());
      }
    }
    return Optional.empty();
  }

  /** While the original is off, a clone cannot be told from a machine with a new address. */
  void refuseIfInDoubt() throws IOException, UserError {
    for (String address : addresses.values()) {
      if (!isForeign(address)) {
        return;
      }
    }
    if (!addresses.isEmpty()) {
      throw UserError.failed(
          "nothing was changed, because the cluster knows this machine at %s, which is no address"
              + " of it; if this is a clone, start the original, and repeat this command; if the"
              + " address has changed, first run: lockstep cluster start --listen ADDRESS",
          addresses.values().iterator().next());
    }
  }

  /** False if that is not known. */
  static boolean isForeign(String address) throws IOException {
    HostPort parsed = HostPort.parse(address);
    if (parsed == null) {
      return false;
    }
    try {
      for (InetAddress each : InetAddress.getAllByName(parsed.host())) {
        if (each.isLoopbackAddress() || NetworkInterface.getByInetAddress(each) != null) {
          return false;
        }
      }
      return true;
    } catch (UnknownHostException _) {
      return false;
    }
  }
}
