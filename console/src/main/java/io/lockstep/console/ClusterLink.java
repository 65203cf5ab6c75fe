package io.lockstep.console;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * A connection that lasts for months: it follows the masters that this machine knows. Confined to
 * one thread.
 */
final class ClusterLink {
  private final Optional<ClusterDirectory> local;
  private ClusterAddress address;
  private AdminConnection connection;

  ClusterLink(ClusterOptions cluster, ClusterAddress address) throws UserError {
    this.local = cluster.local(address);
    this.address = address;
    this.connection = AdminConnection.open(address);
  }

  AdminConnection connection() throws UserError, IOException {
    List<String> masters =
        local.isEmpty() ? address.masters() : List.of(local.get().masterAddress().split(","));
    if (!masters.equals(address.masters())) {
      ClusterAddress moved = new ClusterAddress(masters, address.secretFile());
      AdminConnection next = AdminConnection.open(moved);
      connection.close();
      connection = next;
      address = moved;
    }
    return connection;
  }

  /** That of the latest {@link #connection}. */
  ClusterAddress address() {
    return address;
  }
}
