package io.lockstep.mirror;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.client.MasterSession;
import io.lockstep.fs.client.MountClient;
import io.lockstep.fs.client.MountRules;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionReply;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves one mirrored volume, with one session at each site: runs its rounds and checks when they
 * are due, and carries out the orders of commands (P51).
 *
 * <p>Any failure ends the worker and its sessions. So no late request of a failed try can meet the
 * work of the next one, which a new worker begins at the logged position.
 *
 * <p>Confined to the thread that calls {@link #run}. Any thread may call {@link #stop}.
 */
public final class MirrorWorker {
  /**
   * Which volume is served, and by whom. Immutable.
   *
   * @param random for the ids of pairs; it must not repeat those of another process
   * @param checkpointNs how often the position is logged
   * @param budget the same for all workers of a process
   */
  public record Options(
      String volume,
      String sourceVolume,
      String host,
      int pid,
      ReplicationOptions replication,
      MountRules rules,
      RandomGenerator random,
      long checkpointNs,
      ServiceBudget budget) {}

  private static final Logger LOG = LoggerFactory.getLogger(MirrorWorker.class);
  private static final long POLL_NS = TimeUnit.SECONDS.toNanos(1);

  private final MasterSession source;
  private final MasterSession mirror;
  private final Threads threads;
  private final Options options;
  private final CompletableFuture<Void> stopped = new CompletableFuture<>();
  private final Map<MasterSession, MountClient> clients = new HashMap<>();
  private final LinkPacer link;
  private final MirrorMasters masters;

  /** The orders that fail if the present work does. */
  private List<Long> served = List.of();

  /** Takes over two sessions that are not open yet. */
  public MirrorWorker(
      MasterSession source, MasterSession mirror, Threads threads, Options options) {
    this.source = source;
    this.mirror = mirror;
    this.threads = threads;
    this.options = options;
    this.link = new LinkPacer(threads, stopped);
    this.masters = new MirrorMasters(mirror, source, options.sourceVolume, threads.clock(), link);
  }

  /**
   * Works until {@link #stop}, or until the volume no longer follows. Closes both sessions.
   *
   * @throws Outcome RESOURCE_BUSY if another worker has the volume. Other failures were reported to
   *     the masters, as far as they can be reached.
   */
  public void run() throws Outcome {
    Outcome failure = null;
    try {
      serve();
    } catch (Outcome e) {
      boolean follows = clients.containsKey(mirror) || e.code() != ErrorCode.READ_ONLY;
      failure = follows && !stopped.isDone() ? e : null;
    }
    if (failure != null && clients.containsKey(mirror)) {
      report(failure);
    }
    close(mirror);
    close(source);
    if (failure != null) {
      throw failure;
    }
  }

  public void stop() {
    stopped.complete(null);
  }

  private void serve() throws Outcome {
    VolumeTree live = open(mirror, options.volume, SessionKind.MIRROR_WRITER);
    masters.read();
    served = Rounds.ids(masters.orders(MirrorOrder.Kind.values()));
    Sites sites =
        new Sites(openSource(), live, masters, link, options.budget, threads, options.checkpointNs);
    // Fails if a successor has begun, whose base this later session at the source could displace.
    masters.read();
    Rounds rounds = new Rounds(sites, options.random);
    CheckPasses checks = new CheckPasses(sites, rounds::isDue);
    while (!stopped.isDone() && masters.record().getState() == MirrorRecord.State.FOLLOWING) {
      // They take turns, so that neither can starve the other.
      boolean idle = true;
      if (rounds.isDue()) {
        idle = false;
        served = Rounds.ids(masters.orders(MirrorOrder.Kind.ROUND, MirrorOrder.Kind.RESYNC));
        options.budget.use(rounds::run);
      }
      if (checks.isDue()) {
        idle = false;
        served = Rounds.ids(masters.orders(MirrorOrder.Kind.CHECK));
        options.budget.use(checks::run);
      }
      if (idle) {
        rest();
      }
      masters.read();
    }
  }

  private void rest() throws Outcome {
    served = List.of();
    boolean answered = masters.maybeReportToSource();
    MirrorRecord record = masters.record();
    if (answered && !record.hasRound() && record.getReport().getSerializedSize() > 0) {
      masters.reportIdle();
    }
    threads.waits().await(stopped, POLL_NS);
  }

  private VolumeTree openSource() throws Outcome {
    try {
      return open(source, options.sourceVolume, SessionKind.MIRROR_READER);
    } catch (Outcome e) {
      // For the caller, RESOURCE_BUSY is about the mirror.
      ErrorCode code = e.code() == ErrorCode.RESOURCE_BUSY ? ErrorCode.BUSY : e.code();
      String what = code == ErrorCode.TIMED_OUT ? "cannot be reached: " : "refuses: ";
      throw new Outcome(code, "the source " + what + e.getMessage());
    }
  }

  private VolumeTree open(MasterSession session, String volume, SessionKind kind) throws Outcome {
    boolean readOnly = kind == SessionKind.MIRROR_READER;
    OpenSession.Builder open =
        OpenSession.newBuilder()
            .setVolume(volume)
            .setHost(options.host)
            .setPid(options.pid)
            .setReadOnly(readOnly)
            .setKind(kind);
    SessionReply opened = session.open(open.build(), 0, List.of());
    long expected = masters.record().getSettings().getSourceVolume();
    if (readOnly && expected != 0 && opened.getVolume() != expected) {
      throw new Outcome(
          ErrorCode.STALE_HANDLE, "its volume " + volume + " is not the one that was followed");
    }
    if (!readOnly) {
      masters.onOpened(opened.getLevel());
    }
    // A write buffer for each volume would lie outside the budget.
    ReplicationOptions unbuffered = options.replication.withWriteback(false);
    // Without delegations, each change of a name is durable when its call returns.
    MountClient client = new MountClient(session, opened, unbuffered, null, options.rules);
    clients.put(session, client);
    Vfs vfs = client.serve(client.options(opened.getRoot(), false).withReadOnly(readOnly));
    return new VolumeTree(session, vfs, client.changes(), 0);
  }

  private void report(Outcome failure) {
    // Some failures have only the name of their code as a message.
    String code = failure.code().name();
    String error =
        failure
            .getMessage()
            .replaceFirst(code + "$", code.toLowerCase(Locale.ROOT).replace('_', ' '))
            // Both sites show this text, and would each apply a suggested command to themselves.
            .replaceFirst(" \\(lockstep [^)]*\\)", "");
    try {
      masters.reportFailure(error);
      masters.end(served, error, "");
      if (clients.containsKey(source)) {
        masters.reportFailureToSource();
      }
    } catch (Outcome e) {
      LOG.info("a master has not heard of the failure: {}", e.getMessage());
    }
  }

  private void close(MasterSession session) {
    if (clients.containsKey(session)) {
      // What is lost here lies behind the logged position.
      clients.get(session).close(_ -> {});
    } else {
      session.close();
    }
  }
}
