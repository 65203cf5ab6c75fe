package io.lockstep.metadata.server.sets;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.SizeRules;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.RepeatedLines;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Settles the files that lockd names, each under a token of its own (P1). After a restart of all
 * members, a change of lockd or the death of a mount, it finds the dirty files and passes them to
 * lockd, which then names them. So a file that takes long, or fails, holds up only itself.
 *
 * <p>Confined to the master agent.
 */
public final class MasterSettler {
  private static final Logger LOG = LoggerFactory.getLogger(MasterSettler.class);
  private static final int AT_ONCE_MAX = 16;
  private static final int WAITING_MAX = 1 << 17;
  private static final int MARKS_PER_PAGE = 512;
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private static final long RETRY_MAX_NS = TimeUnit.SECONDS.toNanos(5);

  /** How long a new lockd waits for the members of a set to list their dirty objects. */
  private static final long FIRST_SWEEP_NS = TimeUnit.SECONDS.toNanos(2);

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
  private boolean swept;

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

  /** Connects the replica sets, which call {@link #holdBackDirty} for closed sets. */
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
  private boolean isHalfCopy(long inode) {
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

  /**
   * Passes the files of a closed set that are dirty on one of {@code members} to lockd (P3).
   *
   * @param then gets true if the set may open
   */
  public void holdBackDirty(SetConfig config, List<Member> members, Consumer<Boolean> then) {
    listDirty(
        config,
        members,
        listed -> {
          if (listed.failed() == null) {
            holdBack(config.set(), listed.inodes(), then);
          } else {
            then.accept(false);
          }
        });
  }

  private void holdBack(long set, Set<Long> dirty, Consumer<Boolean> then) {
    dirty.removeIf(this::isHalfCopy);
    if (dirty.isEmpty()) {
      then.accept(true);
      return;
    }
    info("set " + set + ": " + dirty.size() + " dirty files are to be settled");
    Consumer<ErrorCode> onAnswer =
        code -> {
          if (code == ErrorCode.IN_GRACE) {
            ports.after(RETRY_NS, () -> holdBack(set, dirty, then));
          } else {
            then.accept(code.isOk() || code == ErrorCode.CONFLICT);
          }
        };
    lockd.holdBack(set, dirty, false, code -> ports.enter(() -> onAnswer.accept(code)));
  }

  /**
   * Fences the changes of earlier terms, and passes every dirty file that no lease covers to lockd
   * (P5).
   *
   * @param then gets the sets that could not be examined in time
   */
  public void sweep(Set<Long> leased, long term, long deadlineNs, Consumer<Set<Long>> then) {
    // lockd grants nothing before the end of its first sweep.
    new Sweep(leased, term, then).start(swept ? deadlineNs - ports.nowNs() : FIRST_SWEEP_NS);
    swept = true;
  }

  /** One sweep over all sets at once. Confined to the master agent. */
  private final class Sweep {
    private final Set<Long> leased;
    private final long term;
    private final Consumer<Set<Long>> then;
    private final Set<Long> awaited = new TreeSet<>();
    private final Set<Long> unswept = new TreeSet<>();
    private final boolean first = !swept;

    /** The files of dirty segments, by the set of their first piece. */
    private final Map<Long, Set<Long>> files = new TreeMap<>();

    private Agent.Timer timer;

    Sweep(Set<Long> leased, long term, Consumer<Set<Long>> then) {
      this.leased = leased;
      this.term = term;
      this.then = then;
    }

    void start(long timeoutNs) {
      List<Long> sets = board.configs().stream().map(SetConfig::set).toList();
      if (sets.isEmpty()) {
        then.accept(unswept);
        return;
      }
      awaited.addAll(sets);
      timer = ports.after(timeoutNs, () -> sets.forEach(set -> end(set, false)));
      sets.forEach(this::begin);
    }

    /** A dead mount's machine often has a member, too. Its timeout would add to the session's. */
    private void begin(long set) {
      SetConfig config = board.config(set);
      Member silent = config == null ? null : board.spareSilentMember(config);
      if (silent == null) {
        list(set);
      } else {
        blame(config, silent, ErrorCode.TIMED_OUT, _ -> ports.enter(() -> list(set)));
      }
    }

    private void list(long set) {
      SetConfig config = board.config(set);
      if (config != null && config.open()) {
        listDirty(config, config.writers(), term, listed -> onListed(config, listed));
      } else {

        end(set, config == null);
      }
    }

    private void onListed(SetConfig config, Listed listed) {
      long set = config.set();
      Member failed = listed.failed();
      if (!awaited.contains(set)) {
        return;
      }
      if (failed == null) {
        listed.inodes().removeAll(leased);
        if (first) {
          listed.inodes().forEach(this::maybeNoteFile);
        }
        holdBack(set, listed.inodes(), held -> end(set, held));
      } else if (config.readers().size() == 1 && failed.mode() == MemberMode.RW) {
        RareBranch.SWEEP_LOST_LAST_MEMBER.reach();
        // The last member in step failed, so this set cannot be read or written. It closes when
        // that member starts again.
        end(set, false);
      } else {
        blame(config, failed, listed.code(), _ -> ports.after(RETRY_NS, () -> list(set)));
      }
    }

    /** No unclean lease makes such a file wait for its segments ({@link SettlingSegments}). */
    private void maybeNoteFile(long object) {
      long file = fileOf(object);
      Attributes head =
          file == object ? null : ports.read(state -> namespace.attributes(state, file));
      if (head != null && !leased.contains(file)) {
        files.computeIfAbsent(head.getSet(), _ -> new TreeSet<>()).add(file);
      }
    }

    private void end(long set, boolean complete) {
      if (!awaited.remove(set)) {
        return;
      }
      if (!complete) {
        unswept.add(set);
      }
      if (awaited.isEmpty()) {
        timer.cancel();
        files.forEach((ofFiles, inodes) -> holdBack(ofFiles, inodes, _ -> {}));
        then.accept(unswept);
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

  /**
   * The dirty objects that members listed.
   *
   * @param inodes that are dirty on one of the members; incomplete if a member failed
   * @param failed a member that did not answer, or null
   */
  public record Listed(Set<Long> inodes, Member failed, ErrorCode code) {}

  public void listDirty(SetConfig config, List<Member> members, Consumer<Listed> then) {
    listDirty(config, members, 0, then);
  }

  /**
   * @param term the members first fence older ones; 0 = none
   */
  private void listDirty(SetConfig config, List<Member> members, long term, Consumer<Listed> then) {
    Set<Long> dirty = new TreeSet<>();
    int[] left = {members.size()};
    Listed[] failure = {null};
    for (Member member : members) {
      listMarks(
          config,
          member,
          term,
          0,
          state -> dirty.add(state.getInode()),
          reply -> {
            ErrorCode code = Replies.code(reply);
            if (!code.isOk()) {
              String cause =
                  String.format(
                      "member %d lists no marks: %s %s", member.id(), code, reply.getMessage());
              info("set " + config.set() + ": " + cause);
              ports.stalls().onFailed(config.set(), 0, cause, ports.nowNs());
              failure[0] = new Listed(dirty, member, code);
            }
            left[0]--;
            if (left[0] == 0) {
              if (failure[0] == null) {
                ports.stalls().onAdvanced(config.set(), 0);
              }
              then.accept(failure[0] == null ? new Listed(dirty, null, code) : failure[0]);
            }
          });
    }
  }

  /** Passes on each unsettled object of a member, page by page, and then the last reply. */
  void listMarks(
      SetConfig config,
      Member member,
      long term,
      long cursor,
      Consumer<ObjectState> dirty,
      Consumer<Reply> then) {
    Request request =
        Request.newBuilder()
            .setListMarks(
                ListMarks.newBuilder()
                    .setSet(config.set())
                    .setEpoch(config.epoch())
                    .setTerm(term)
                    .setCursor(cursor)
                    .setEntriesMax(MARKS_PER_PAGE))
            .build();
    ports.ask(
        member.daemon(),
        request,
        ports.times().memberCallNs(),
        reply -> {
          ListMarksReply marks = reply.getListMarks();
          for (ObjectState state : marks.getObjectsList()) {
            if (state.getDirty() || ObjectSettling.isHalfSettled(member, state)) {
              dirty.accept(state);
            }
          }
          if (marks.getEnd() || marks.getObjectsCount() == 0) {
            then.accept(reply);
          } else {
            long last = marks.getObjects(marks.getObjectsCount() - 1).getInode();
            listMarks(config, member, term, last, dirty, then);
          }
        });
  }

  /** Logs a line. A line that repeats is logged once a minute. */
  private void info(String line) {
    String next = lines.next(line, ports.nowNs());
    if (next != null) {
      LOG.info("{}", next);
    }
  }
}
