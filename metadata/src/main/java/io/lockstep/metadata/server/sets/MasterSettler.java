package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.core.SizeRules;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.RepeatedLines;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Settles the files that lockd names, each under a token of its own (P1). So a file that takes
 * long, or fails, holds up only itself.
 *
 * <p>Confined to the master agent.
 */
public final class MasterSettler {
  private static final Logger LOG = LoggerFactory.getLogger(MasterSettler.class);
  private static final int AT_ONCE_MAX = 16;
  private static final int WAITING_MAX = 1 << 17;

  static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private static final long RETRY_MAX_NS = TimeUnit.SECONDS.toNanos(5);

  /** Between two tries to fetch a missing object. */
  private static final long FETCH_NS = TimeUnit.SECONDS.toNanos(30);

  private final MasterContext ports;
  private final Lockd lockd;
  private final SizeRules rules;
  private final Map<Long, Long> fetchedNs = new HashMap<>();
  private final Namespace namespace;
  private final ArrayDeque<Runnable> waiting = new ArrayDeque<>();
  private final long patienceNs;
  private final RepeatedLines lines = new RepeatedLines();
  private final SettlingSegments segments;
  private ReplicaSets board;
  private int running;
  private final long beginNs;

  /**
   * @param patienceNs how long a new leader waits before it reports members as failed
   */
  public MasterSettler(
      MasterContext ports, Namespace namespace, Lockd lockd, SizeRules rules, long patienceNs) {
    this.rules = rules;
    this.lockd = lockd;
    this.ports = ports;
    this.segments = new SettlingSegments(ports);
    this.beginNs = ports.nowNs();
    this.namespace = namespace;
    this.patienceNs = patienceNs;
  }

  public void wire(ReplicaSets sets) {
    board = sets;
  }

  /** Has lockd settle the objects that a daemon misses or has stopped, to repair them (I14). */
  public void maybeFetchMissing(List<ReplicaRow> replicas) {
    long nowNs = ports.nowNs();
    fetchedNs.values().removeIf(thenNs -> nowNs - thenNs >= FETCH_NS);
    for (ReplicaRow replica : replicas) {
      for (long inode : replica.getMissingInodesList()) {
        if (!replica.getHealing() && fetchedNs.putIfAbsent(inode, nowNs) == null) {
          lockd.holdBack(replica.getSet(), List.of(inode), false, _ -> {});
        }
      }
    }
  }

  /** The inode that the log names for an object: for a segment, that of its file. */
  public long fileOf(long object) {
    return Objects.requireNonNullElse(ports.read(state -> namespace.fileOf(state, object)), object);
  }

  /** See {@link SizeRules#settlesHealingLast}. */
  public boolean settlesHealingLast() {
    return rules.settlesHealingLast();
  }

  /** Such a copy for a snapshot is never settled: nobody reads it, and it may be large. */
  boolean isHalfCopy(long inode) {
    return Boolean.TRUE.equals(ports.read(state -> namespace.isHalfCopy(state, inode)));
  }

  /**
   * Settles one object of an open set. Retries until the deadline, also when the configuration
   * changes. A member that does not answer is reported as failed.
   */
  public void settleInode(
      long inode, long set, Token token, long deadlineNs, Consumer<Reply> then) {
    long file = fileOf(inode);
    Consumer<Reply> done = then;
    if (file != inode) {
      segments.onBegun(file);
      done = then.andThen(reply -> segments.onEnded(file, Replies.isOk(reply)));
    }

    new Sealed(inode, set, token, deadlineNs, done).next();
  }

  /** All tries to settle one object under one token. Confined to the master agent. */
  private final class Sealed {
    private final long inode;
    private final long set;
    private final Token token;
    private final long deadlineNs;
    private final Consumer<Reply> then;
    private int failures;
    private long sourceEpoch;
    private int source;

    Sealed(long inode, long set, Token token, long deadlineNs, Consumer<Reply> then) {
      this.inode = inode;
      this.set = set;
      this.token = token;
      this.deadlineNs = deadlineNs;
      this.then = then;
    }

    void next() {
      SetConfig config = board.config(set);
      if (config == null
          || ports.read(state -> namespace.attributes(state, inode)) == null
          || isHalfCopy(inode)) {
        ports.stalls().onAdvanced(set, inode);
        then.accept(Replies.OK);
      } else if (!config.open()) {
        retry(ErrorCode.SET_CLOSED, RETRY_NS);
      } else {
        // An outdated try would hold its place while it waits for a member that is out of step.
        new Try(
                config,
                inode,
                member -> tryChoose(config, member),
                result -> onResult(config, result))
            .enqueue(token, () -> isInTime() && board.epoch(set) <= config.epoch());
      }
    }

    /**
     * A member may still be copying for an earlier try, until it learns of a newer token or epoch.
     * As a source, it would change while the others copy from it.
     */
    private boolean tryChoose(SetConfig config, Member member) {
      if (config.epoch() != sourceEpoch) {
        sourceEpoch = config.epoch();
        source = member.id();
      }
      return member.id() == source;
    }

    private void onResult(SetConfig config, ObjectSettling.Result result) {
      ErrorCode code = result.code();
      if (code.isOk()) {
        // A file counts as settled only after those of its segments that can be reached.
        segments.await(inode, () -> onSettled(config));
      } else if (code == ErrorCode.STALE_TOKEN) {
        then.accept(
            Replies.failure(code, "inode " + fileOf(inode) + " needs a newer token than " + token));
      } else {
        // The first pauses are short: most failures end with the next configuration.
        long pauseNs = Math.min(RETRY_MAX_NS, RETRY_NS << Math.min(failures++ / 4, 5));
        if (code == ErrorCode.NEEDS_REOPENING) {
          reopen(config);
          retry(ErrorCode.IO_ERROR, pauseNs);
        } else if (result.failed() == null) {
          retry(code, pauseNs);
        } else {
          blame(config, result.failed(), code, _ -> retry(code, pauseNs));
        }
      }
    }

    /** No copy in step is whole. The mounts must hear of that before a lost one serves (I14). */
    private void reopen(SetConfig under) {
      RareBranch.SETTLING_REOPENS_SET.reach();
      board.reopen(
          set,
          under.epoch(),
          "all members in step have failed a write or sync of inode " + fileOf(inode));
    }

    /** A power cut may have brought the marks back, which lockd has left to this settling (P3). */
    private void onSettled(SetConfig under) {
      SetConfig now = board.config(set);
      boolean closedSince = now != null && (!now.open() || now.reopenedEpoch() > under.epoch());
      if (closedSince) {
        retry(ErrorCode.SET_CLOSED, RETRY_NS);
      } else {
        then.accept(Replies.OK);
      }
    }

    private void retry(ErrorCode code, long pauseNs) {
      if (isInTime()) {
        ports.after(pauseNs, this::next);
      } else {
        then.accept(Replies.failure(code, "inode " + fileOf(inode) + " is not settled yet"));
      }
    }

    private boolean isInTime() {
      return ports.nowNs() - deadlineNs < 0;
    }
  }

  /**
   * One try in the queue. If it takes long, it gives its place to the next. Confined to the master
   * agent.
   */
  private final class Try implements ObjectSettling.Listener {
    private final SetConfig config;
    private final long inode;
    private final Predicate<Member> choice;
    private final Consumer<ObjectSettling.Result> then;
    private boolean hasPlace = true;
    private long leftBytes;

    Try(
        SetConfig config,
        long inode,
        Predicate<Member> choice,
        Consumer<ObjectSettling.Result> then) {
      this.config = config;
      this.inode = inode;
      this.choice = choice;
      this.then = then;
    }

    void enqueue(Token token, BooleanSupplier wanted) {
      Runnable refuse =
          () ->
              then.accept(new ObjectSettling.Result(ErrorCode.BUSY, null, "too many objects wait"));
      Runnable start =
          () -> {
            if (wanted.getAsBoolean()) {
              new ObjectSettling(ports, namespace, rules, config, inode, token, this).start();
            } else {
              ports.enter(this::maybeLeave);
              refuse.run();
            }
          };
      if (running < AT_ONCE_MAX) {
        running++;
        start.run();
      } else if (waiting.size() < WAITING_MAX) {
        RareBranch.SETTLING_QUEUED.reach();
        waiting.add(start);
      } else {
        refuse.run();
      }
    }

    @Override
    public boolean tryChoose(Member source) {
      return choice.test(source);
    }

    @Override
    public void onProgress(long nowLeftBytes) {
      if (hasPlace) {
        LOG.info(
            "inode {} is being settled: {} bytes left to compare", fileOf(inode), nowLeftBytes);
      }
      if (nowLeftBytes < leftBytes) {
        segments.onAdvanced(fileOf(inode));
        ports.stalls().onAdvanced(config.set(), inode);
      }
      leftBytes = nowLeftBytes;
      maybeLeave();
    }

    /** Mounts may have cached the old size (P14). Settling does not wait for a silent one. */
    @Override
    public void onRefreshed() {
      Set<Long> covering = ports.read(state -> namespace.covering(state, inode));
      if (covering != null) {
        lockd.recallNames(0, covering, ports.times().operationNs(), _ -> {});
      }
    }

    @Override
    public void onEnded(ObjectSettling.Result result) {
      if (result.code().isOk() && !waiting.isEmpty()) {
        segments.onQueueAdvanced();
      }
      if (result.code() == ErrorCode.TIMED_OUT && !waiting.isEmpty()) {
        // The log first gets time to take the silent member out.
        ports.after(RETRY_NS, this::maybeLeave);
      } else {
        maybeLeave();
      }
      if (result.code().isOk()) {
        ports.stalls().onAdvanced(config.set(), inode);
      } else if (result.code() != ErrorCode.STALE_TOKEN) {
        LOG.debug("inode {} is not settled: {}", inode, result.cause());
        info("set " + config.set() + ": an object is not settled: " + result.code());
        ports.stalls().onFailed(config.set(), inode, result.cause(), ports.nowNs());
      }
      then.accept(result);
    }

    private void maybeLeave() {
      if (!hasPlace) {
        return;
      }
      hasPlace = false;
      Runnable next = waiting.poll();
      if (next == null) {
        running--;
      } else {
        next.run();
      }
    }
  }

  /** Reports a member that failed (P1). It becomes ERR if the rules for reports allow it (P8). */
  public void blame(SetConfig config, Member failed, ErrorCode code, Consumer<Reply> then) {
    info("set " + config.set() + ": member " + failed.id() + " answered " + code);
    boolean early = ports.nowNs() - beginNs < patienceNs;
    if (early) {
      // A daemon that started with this master may not have announced its address yet.
      then.accept(Replies.OK);
    } else {
      board.onReport(config.set(), config.epoch(), failed.id(), failed.incarnation(), code, then);
    }
  }

  /** Logs a line. A line that repeats is logged once a minute. */
  void info(String line) {
    String next = lines.next(line, ports.nowNs());
    if (next != null) {
      LOG.info("{}", next);
    }
  }
}
