package io.lockstep.tools.kubernetes;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A lasting connection with the certificate of this node's machine. It is opened anew when the
 * machine's directory names other masters or has another certificate. Confined to the main thread.
 */
final class NodeConnection {
  private final ClusterDirectory directory;
  private @Nullable AdminConnection connection;
  private String openedFor = "";

  NodeConnection(ClusterDirectory directory) {
    this.directory = directory;
  }

  AdminConnection get() throws IOException, UserError {
    if (!directory.hasJoined()) {
      throw UserError.failed("this node has not joined the cluster yet");
    }
    String masters = directory.masterAddress();
    String wanted = masters + " " + Files.getLastModifiedTime(directory.secretFile());
    if (connection == null || !wanted.equals(openedFor)) {
      AdminConnection next =
          AdminConnection.open(
              new ClusterAddress(List.of(masters.split(",")), directory.secretFile()));
      if (connection != null) {
        connection.close();
      }
      connection = next;
      openedFor = wanted;
    }
    return connection;
  }
}
