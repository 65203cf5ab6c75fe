package io.lockstep.fs.fuse;

import io.lockstep.core.Clock;
import io.lockstep.core.DaemonThreads;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out whether systemd is shutting this machine down. The mount has to ask, because systemd
 * signals it only after the services that use it have ended. Guarded by its atomic fields.
 */
final class MachineShutdown {
  private static final Logger LOG = LoggerFactory.getLogger(MachineShutdown.class);
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(5);
  private static final long ANSWER_NS = TimeUnit.SECONDS.toNanos(5);

  private final Clock clock;
  private final AtomicLong nextNs;
  private volatile boolean underWay;

  MachineShutdown(Clock clock) {
    this.clock = clock;
    this.nextNs = new AtomicLong(clock.nowNs());
  }

  /** Never waits. It returns systemd's last answer, and asks again if that is old. */
  boolean isUnderWay() {
    long dueNs = nextNs.get();
    long nowNs = clock.nowNs();
    if (nowNs - dueNs >= 0
        && nextNs.compareAndSet(dueNs, nowNs + ASK_NS)
        && Files.isDirectory(Path.of("/run/systemd/system"))) {
      DaemonThreads.start("shutdown-look", this::ask);
    }
    return underWay;
  }

  private void ask() {
    try {
      Process systemctl = new ProcessBuilder("systemctl", "is-system-running").start();
      try {
        if (systemctl.waitFor(ANSWER_NS, TimeUnit.NANOSECONDS)) {
          onState(new String(systemctl.getInputStream().readAllBytes(), StandardCharsets.UTF_8));
        }
      } finally {
        systemctl.destroyForcibly();
      }
    } catch (IOException e) {
      LOG.debug("cannot ask systemd whether the machine shuts down: {}", e.getMessage());
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  private void onState(String state) {
    boolean stopping = state.strip().equals("stopping");
    if (stopping && !underWay) {
      LOG.warn("the machine shuts down, so calls that have waited long for the cluster fail");
    }
    underWay = stopping;
  }
}
