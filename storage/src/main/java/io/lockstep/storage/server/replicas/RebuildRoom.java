package io.lockstep.storage.server.replicas;

import io.lockstep.core.MemberMode;
import io.lockstep.storage.directory.Quarantine;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.wire.message.DiskInodes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets the replicas that went to quarantine with a damaged database make room for their successors
 * (P36). Otherwise a disk that was over half full could not be rebuilt. Files are deleted only
 * while the disk is short of room, and only if their set has a replica here that is in step or
 * healing.
 *
 * <p>Confined to the control agent, which lends it to an I/O thread for each step.
 */
public final class RebuildRoom {
  private static final Logger LOG = LoggerFactory.getLogger(RebuildRoom.class);
  private static final long STEP_NS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final long RETRY_NS = TimeUnit.MINUTES.toNanos(1);

  /** Of the disk's bytes and inodes. */
  private static final double FREE_SHARE = 0.1;

  private final DaemonContext context;
  private final List<Path> kept;
  private boolean told;

  public RebuildRoom(DaemonContext context) throws IOException {
    this.context = context;
    this.kept = context.directories().quarantine().formerly(context.directories().root());
  }

  public void start() {
    stepAfter(STEP_NS);
  }

  private void stepAfter(long pauseNs) {
    if (kept.stream().anyMatch(Files::exists)) {
      context.control().schedule(pauseNs, () -> context.onIo(this::step));
    }
  }

  private void step() {
    try {
      long bytes = lackingBytes();
      if (bytes > 0 && !tryFree(MemberMode.RW, bytes)) {
        tryFree(MemberMode.WO, bytes);
      }
      stepAfter(STEP_NS);
    } catch (IOException e) {
      LOG.warn("the quarantine makes no room: {}", e.toString());
      stepAfter(RETRY_NS);
    }
  }

  private long lackingBytes() {
    DiskInodes inodes = context.space().inodes().available();
    return inodes.getFree() < FREE_SHARE * inodes.getTotal()
        ? Long.MAX_VALUE
        : (long) (FREE_SHARE * context.space().capacityBytes())
            - context.space().availableBytes(context.nowNs());
  }

  private boolean tryFree(MemberMode mode, long bytes) throws IOException {
    for (Path replicas : kept) {
      for (Replica replica : context.replicas().values()) {
        Path former = replicas.resolve(ReplicaDirectory.hex(replica.set));
        if (replica.view().mode() == mode && !replica.isLost() && Files.exists(former)) {
          if (!told) {
            LOG.warn("the disk is short of room, so files in {} are deleted early", replicas);
          }
          told = true;
          Quarantine.shrink(former, bytes);
          return true;
        }
      }
    }
    return false;
  }
}
