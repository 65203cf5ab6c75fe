package io.lockstep.storage.server.disk;

import io.lockstep.core.Limits;
import io.lockstep.wire.message.DiskInodes;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs why the disk refuses writes, at most once for each heartbeat. Confined to the control agent.
 */
public final class DiskLog {
  private static final Logger LOG = LoggerFactory.getLogger(DiskLog.class);

  private final DaemonContext context;
  private String lacking = "";

  public DiskLog(DaemonContext context) {
    this.context = context;
  }

  public void onHeartbeat() {
    String failure = context.counters().objects.takeFailure();
    if (!failure.isEmpty()) {
      LOG.warn("a call to the disk of {} failed: {}", context.data().root(), failure);
    }
    String now = lacking();
    if (now.equals(lacking)) {
      return;
    }
    lacking = now;
    if (now.isEmpty()) {
      LOG.info("the disk of {} has room again", context.data().root());
    } else {
      LOG.warn(
          "the disk of {} has no free {}; delete files, or make it larger",
          context.data().root(),
          now);
    }
  }

  private String lacking() {
    if (context.space().availableBytes(context.nowNs()) < Limits.PAYLOAD_BYTES_MAX) {
      return "bytes beside its reserve, so writes are refused";
    }
    DiskInodes inodes = context.space().inodes().available();
    return inodes.getTotal() > 0 && inodes.getFree() == 0
        ? "inodes beside its reserve, so new files are refused"
        : "";
  }
}
