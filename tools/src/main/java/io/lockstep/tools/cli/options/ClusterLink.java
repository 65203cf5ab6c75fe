package io.lockstep.tools.cli.options;

import io.lockstep.tools.UserError;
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
public final class ClusterLink implements AutoCloseable {
  private final Optional<ClusterDirectory> local;
  private ClusterAddress address;
  private AdminConnection connection;
  private boolean suspect;

  public ClusterLink(ClusterOptions cluster, ClusterAddress address) throws UserError {
    this.local = cluster.local(address);
    this.address = address;
    this.connection = AdminConnection.open(address);
  }

  public AdminConnection connection() throws UserError, IOException {
    List<String> masters =
        local.isEmpty() ? address.masters() : List.of(local.get().masterAddress().split(","));
    if (suspect || !masters.equals(address.masters())) {
      ClusterAddress moved = new ClusterAddress(masters, address.secretFile());
      AdminConnection next = AdminConnection.open(moved);
      connection.close();
      connection = next;
      address = moved;
      suspect = false;
    }
    return connection;
  }

  /** That of the latest {@link #connection}. */
  public ClusterAddress address() {
    return address;
  }

  /** The next {@link #connection} is a new one: the certificate may have been renewed. */
  public void onFailure() {
    suspect = true;
  }

  @Override
  public void close() {
    connection.close();
  }
}
