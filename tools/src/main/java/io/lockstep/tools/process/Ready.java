package io.lockstep.tools.process;

import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Announces that this process is ready: in its log, in its ready file, and to systemd. Immutable.
 */
final class Ready {
  private static final Logger LOG = LoggerFactory.getLogger(Ready.class);

  private Ready() {}

  static ReadyFile write(String role, String address, Path file) throws IOException {
    return write(role, address, null, null, null, file);
  }

  static ReadyFile write(
      String role,
      String address,
      ReadyFile.Mounted mount,
      ProcessIdentity keeper,
      String arguments,
      Path file)
      throws IOException {
    long startMs = ManagementFactory.getRuntimeMXBean().getUptime();
    ReadyFile ready =
        new ReadyFile(role, ProcessIdentity.current(), address, startMs, mount, keeper, arguments);
    LOG.info("{} {} is ready at {} after {} ms", role, Version.TEXT, address, startMs);
    ready.write(file);
    String socket = System.getenv("NOTIFY_SOCKET");
    if (socket != null) {
      Systemd.notifyReady(socket);
    }
    return ready;
  }
}
