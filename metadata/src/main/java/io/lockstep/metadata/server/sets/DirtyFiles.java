package io.lockstep.metadata.server.sets;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Finds the dirty files of replica sets in their members' lists of marks. After a restart of all
 * members, a change of lockd or the death of a mount, it passes them to lockd, which then names
 * each one to the {@link MasterSettler}.
 *
 * <p>Confined to the master agent.
 */
public final class DirtyFiles {
  private static final int MARKS_PER_PAGE = 512;

  /** How long a new lockd waits for the members of a set to list their dirty objects. */
  private static final long FIRST_SWEEP_NS = TimeUnit.SECONDS.toNanos(2);

  private final MasterContext ports;
  private final Namespace namespace;
  private final Lockd lockd;
  private final MasterSettler settler;
  private ReplicaSets board;
  private boolean swept;

  public DirtyFiles(MasterContext ports, Namespace namespace, Lockd lockd, MasterSettler settler) {
    this.ports = ports;
    this.namespace = namespace;
    this.lockd = lockd;
    this.settler = settler;
  }

  /** Connects the replica sets, which call {@link #holdBackDirty} for closed sets. */
  public void wire(ReplicaSets sets) {
    board = sets;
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
    dirty.removeIf(settler::isHalfCopy);
    if (dirty.isEmpty()) {
      then.accept(true);
      return;
    }
    settler.info("set " + set + ": " + dirty.size() + " dirty files are to be settled");
    Consumer<ErrorCode> onAnswer =
        code -> {
          if (code == ErrorCode.IN_GRACE) {
            ports.after(MasterSettler.RETRY_NS, () -> holdBack(set, dirty, then));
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
        settler.blame(config, silent, ErrorCode.TIMED_OUT, _ -> ports.enter(() -> list(set)));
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
        settler.blame(
            config,
            failed,
            listed.code(),
            _ -> ports.after(MasterSettler.RETRY_NS, () -> list(set)));
      }
    }

    /** No unclean lease makes such a file wait for its segments ({@link SettlingSegments}). */
    private void maybeNoteFile(long object) {
      long file = settler.fileOf(object);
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
              settler.info("set " + config.set() + ": " + cause);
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
}
