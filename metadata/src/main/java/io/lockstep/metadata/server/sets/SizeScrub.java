package io.lockstep.metadata.server.sets;

import io.lockstep.core.SetConfig;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ScrubSizes;
import io.lockstep.wire.message.WrongSizeRow;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The master's part of the scrub: looks for files whose size is not the length of their objects,
 * and remembers some of each volume. It repairs nothing.
 *
 * <p>A set is due when its first member in step has ended a scrub, after a revert, and once under
 * each leader, because only memory has the findings. Each tick compares at most one page of one
 * set.
 *
 * <p>Confined to the master agent.
 */
public final class SizeScrub {
  private static final Logger LOG = LoggerFactory.getLogger(SizeScrub.class);
  private static final int PER_VOLUME_MAX = 10;

  /** A new leader recovers first. */
  private static final long DELAY_NS = TimeUnit.MINUTES.toNanos(1);

  private final MasterContext ports;
  private final ReplicaSets board;
  private final Daemons daemons;
  private final Namespace namespace;
  private final SizeComparison comparison;

  /** By inode, in the order in which they are compared again. */
  private final Map<Long, WrongSizeRow> found = new LinkedHashMap<>();

  /** The cursors of the sets that are due, in the order of their turns. */
  private final Map<Long, Long> due = new LinkedHashMap<>();

  /** By set, the end of the scrub that last made it due. */
  private final Map<Long, Long> scrubbedMs = new HashMap<>();

  private final long beganNs;
  private int running;

  public SizeScrub(
      MasterContext ports, Namespace namespace, ReplicaSets board, Daemons daemons, Lockd lockd) {
    this.ports = ports;
    this.beganNs = ports.nowNs();
    this.board = board;
    this.daemons = daemons;
    this.namespace = namespace;
    this.comparison = new SizeComparison(ports, namespace, board, lockd, new Findings());
  }

  /** A revert may bring back the wrong sizes that its snapshot has. */
  public void onReverting(List<Long> sets) {
    sets.forEach(scrubbedMs::remove);
  }

  /** Compares one page for a command, which sets the pace itself. */
  public void serve(ScrubSizes request, Consumer<Reply> then) {
    comparison.page(request.getSet(), request.getCursor(), then);
  }

  /** The findings whose files still have that size. */
  public List<WrongSizeRow> rows() {
    found.values().removeIf(this::isOutdated);
    return List.copyOf(found.values());
  }

  private boolean isOutdated(WrongSizeRow row) {
    Attributes file = comparison.named(row.getInode());
    return file == null || file.getSize() != row.getSize();
  }

  /** Called about every half second. */
  public void tick() {
    if (running > 0) {
      return;
    }
    if (!found.isEmpty()) {
      // A program may have truncated the file to the size that it shows.
      long inode = takeTurn(found);
      running++;
      comparison.file(inode, _ -> {}, _ -> running--);
      found.computeIfPresent(inode, (_, row) -> isOutdated(row) ? null : row);
    }
    if (ports.nowNs() - beganNs >= DELAY_NS) {
      scrubbedMs.keySet().removeIf(set -> board.config(set) == null);
      due.keySet().retainAll(scrubbedMs.keySet());
      board.configs().stream().filter(SizeComparison::isReadable).forEach(this::maybeEnqueue);
      maybeStep();
    }
  }

  private void maybeEnqueue(SetConfig config) {
    Daemon daemon = daemons.get(config.readers().getFirst().daemon());
    ReplicaRow replica = daemon == null ? null : daemon.replica(config.set());
    if (replica != null
        && !due.containsKey(config.set())
        && replica.getScrub().getFinishedMs() > scrubbedMs.getOrDefault(config.set(), -1L)) {
      scrubbedMs.put(config.set(), replica.getScrub().getFinishedMs());
      due.put(config.set(), 0L);
    }
  }

  private void maybeStep() {
    if (due.isEmpty()) {
      return;
    }
    long set = takeTurn(due);
    running++;
    comparison.page(
        set,
        due.get(set),
        reply -> {
          running--;
          if (Replies.isOk(reply)) {
            long cursor = reply.getScrubSizes().getCursor();
            due.computeIfPresent(set, (_, _) -> cursor == 0 ? null : cursor);
          }
        });
  }

  /** Moves the first entry to the end, and returns its key. */
  private static <V> long takeTurn(Map<Long, V> queue) {
    long first = queue.keySet().iterator().next();
    queue.put(first, queue.remove(first));
    return first;
  }

  /** Keeps the first findings of each volume. Confined to the master agent. */
  private final class Findings implements SizeComparison.Listener {
    @Override
    public void onWrong(WrongSizeRow file) {
      long known =
          found.values().stream().filter(row -> row.getVolume() == file.getVolume()).count();
      if (known < PER_VOLUME_MAX && found.put(file.getInode(), file) == null) {
        LOG.warn(
            "inode {} has a size of {} bytes, but its replicas hold {}: run lockstep doctor",
            ports.read(state -> namespace.fileOf(state, file.getInode())),
            file.getSize(),
            file.getLength());
      }
    }

    @Override
    public void onRight(long inode) {
      found.remove(inode);
    }
  }
}
