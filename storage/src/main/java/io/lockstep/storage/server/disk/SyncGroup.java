package io.lockstep.storage.server.disk;

import io.lockstep.core.Agent;
import io.lockstep.core.IoReason;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gathers the syncs of one disk agent for which no program waits, and replaces many of them by one
 * sync of the whole disk. A new file alone needs two: its own, and that of its directory.
 *
 * <p>That sync also writes what other programs have left on the disk. If it is slow, each file is
 * synced alone after all, and so are all files for the next minute. If it fails, that is so for the
 * rest of this run: only the sync of a file says whether that file has failed.
 *
 * <p>Confined to its disk agent.
 */
public final class SyncGroup {
  private static final Logger LOG = LoggerFactory.getLogger(SyncGroup.class);
  public static final int TOGETHER_MIN = 8;
  static final long GATHER_NS = TimeUnit.MILLISECONDS.toNanos(2);
  static final long SLOW_NS = TimeUnit.MILLISECONDS.toNanos(500);
  static final long PAUSE_NS = TimeUnit.MINUTES.toNanos(1);

  /** Syncs the whole disk. Blocks. */
  interface Disk {
    void sync() throws IOException;
  }

  /** The sync of one object. Exactly one of the two runs, on the agent. */
  record Member(Runnable alone, Runnable durable) {}

  private final Agent agent;
  private final Executor io;
  private final List<Member> gathered = new ArrayList<>();

  /** Null if the disk is never synced as a whole. */
  private @Nullable Disk disk;

  private boolean running;
  private long pausedUntilNs;

  SyncGroup(Agent agent, Executor io) {
    this.agent = agent;
    this.io = io;
    this.pausedUntilNs = agent.clock().nowNs();
  }

  /** From now on, syncs may be done together. */
  void use(Disk whole) {
    disk = whole;
  }

  private boolean isUsable() {
    return disk != null && agent.clock().nowNs() - pausedUntilNs >= 0;
  }

  void add(Member sync) {
    if (!isUsable()) {
      sync.alone.run();
      return;
    }
    gathered.add(sync);
    if (gathered.size() == 1 && !running) {
      agent.schedule(GATHER_NS, this::start);
    }
  }

  private void start() {
    List<Member> members = take(gathered);
    Disk whole = disk;
    if (members.size() < TOGETHER_MIN || running || !isUsable()) {
      members.forEach(member -> member.alone.run());
      return;
    }
    try {
      io.execute(() -> run(whole, members));
      running = true;
      agent.schedule(SLOW_NS, () -> onSlow(members));
    } catch (RejectedExecutionException _) {
      members.forEach(member -> member.alone.run());
    }
  }

  /** On an I/O thread. */
  private void run(Disk whole, List<Member> members) {
    try {
      whole.sync();
      agent.deliver(() -> onEnded(members, true));
    } catch (IOException e) {
      LOG.warn("from now on each file is synced alone: {}", IoReason.of(e));
      agent.deliver(() -> onEnded(members, false));
    }
  }

  private void onSlow(List<Member> members) {
    if (!members.isEmpty()) {
      pausedUntilNs = agent.clock().nowNs() + PAUSE_NS;
      take(members).forEach(member -> member.alone.run());
      take(gathered).forEach(member -> member.alone.run());
    }
  }

  private void onEnded(List<Member> members, boolean durable) {
    running = false;
    disk = durable ? disk : null;
    take(members).forEach(member -> (durable ? member.durable : member.alone).run());
    start();
  }

  private static List<Member> take(List<Member> from) {
    List<Member> taken = new ArrayList<>(from);
    from.clear();
    return taken;
  }
}
