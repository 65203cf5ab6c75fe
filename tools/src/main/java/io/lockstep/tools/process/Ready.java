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
    return write(
        new ReadyFile(role, ProcessIdentity.current(), address, uptimeMs(), null, null, null),
        file);
  }

  static long uptimeMs() {
    return ManagementFactory.getRuntimeMXBean().getUptime();
  }

  static ReadyFile write(ReadyFile ready, Path file) throws IOException {
    LOG.info(
        "{} {} is ready at {} after {} ms",
        ready.role(),
        Version.TEXT,
        ready.address(),
        ready.startMs());
    ready.write(file);
    String socket = System.getenv("NOTIFY_SOCKET");
    if (socket != null) {
      Systemd.notifyReady(socket);
    }
    return ready;
  }
}
