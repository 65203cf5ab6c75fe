package io.lockstep.tools.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;

/**
 * The id of a client's cluster, by which commands find its mounts. A server has that id in the
 * directories of its daemons. Immutable.
 */
public record ClusterIdFile(ClusterDirectory directory) {
  public Path file() {
    return directory.top().resolve("cluster-id");
  }

  public void write(long cluster) throws IOException {
    DurableFiles.replace(file(), (HexFormat.of().toHexDigits(cluster) + "\n").getBytes(UTF_8));
  }

  /** Returns 0 if the file is missing, as on a client that joined before version 0.5. */
  public long read() throws IOException {
    String text = DurableFiles.textOrEmpty(file()).strip();
    return text.matches("[0-9a-f]{16}") ? HexFormat.fromHexDigitsToLong(text) : 0;
  }

  /** Asks the masters if the file is missing, and writes it. */
  public long readOrAsk() throws IOException, UserError, Outcome {
    if (read() == 0) {
      List<String> masters = List.of(directory.masterAddress().split(","));
      try (AdminConnection connection =
          AdminConnection.open(new ClusterAddress(masters, directory.secretFile()))) {
        write(Clients.self(connection).getCluster());
      }
    }
    return read();
  }
}
