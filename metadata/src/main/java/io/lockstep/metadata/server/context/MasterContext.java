package io.lockstep.metadata.server.context;

import io.lockstep.core.Agent;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Member;
import io.lockstep.core.Times;
import io.lockstep.core.Token;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.EventOperations;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.metadata.catalogue.StampTable;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.raft.GroupCommit;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.wire.Convert;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Stalls;
import io.lockstep.wire.message.ChangeSet;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.NoteStamps;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.Tally;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Gives the parts of the master that run on its agent access to the log, the stored state and the
 * storage daemons. No method waits for an answer. Each answer comes back once, as a later task of
 * the agent.
 *
 * <p>Each lead has a context of its own. Once that is closed, none of its timers and answers runs,
 * so the parts of a lead need no code for its end.
 *
 * <p>Confined to the master agent, but for what says otherwise.
 */
public final class MasterContext {
  private final Agent agent;
  private final Times times;
  private final ReplicatedLog state;
  private final GroupCommit commit;
  private final PeerDirectory peers;
  private final Function<UUID, String> addresses;
  private final Stalls stalls = new Stalls();
  private final HeardTallies tallies = new HeardTallies();

  /** Each refuses one caller that still waits. */
  private final Set<Runnable> refusals = new LinkedHashSet<>();

  private boolean closed;

  /**
   * @param addresses returns the address of a daemon, or null if unknown; called on the agent
   */
  public MasterContext(
      Agent agent,
      Times times,
      ReplicatedLog state,
      GroupCommit commit,
      PeerDirectory peers,
      Function<UUID, String> addresses) {
    this.agent = agent;
    this.times = times;
    this.state = state;
    this.commit = commit;
    this.peers = peers;
    this.addresses = addresses;
  }

  /** Another context on the same agent and log, which is closed on its own. */
  public MasterContext forLead(Function<UUID, String> addresses) {
    return new MasterContext(agent, times, state, commit, peers, addresses);
  }

  /** Drops all timers and answers from now on, and refuses the callers that wait. */
  public void close() {
    closed = true;
    List.copyOf(refusals).forEach(Runnable::run);
  }

  /**
   * Runs {@code work} for a caller that outlasts this context. The caller gets one answer: the
   * first that the work gives, or {@code refusal} if this context is closed before.
   */
  public <T> void serve(Consumer<T> caller, T refusal, Consumer<Consumer<T>> work) {
    if (closed) {
      caller.accept(refusal);
      return;
    }
    class Call implements Runnable {
      void answer(T answer) {
        if (refusals.remove(this)) {
          caller.accept(answer);
        }
      }

      @Override
      public void run() {
        answer(refusal);
      }
    }
    Call call = new Call();
    refusals.add(call);
    work.accept(call::answer);
  }

  public Times times() {
    return times;
  }

  public long nowNs() {
    return agent.clock().nowNs();
  }

  /** The objects whose settling keeps failing. */
  public Stalls stalls() {
    return stalls;
  }

  public long wallTimeNs() {
    return agent.clock().wallTimeNs();
  }

  public Agent.Timer after(long delayNs, Runnable task) {
    return agent.schedule(
        delayNs,
        () -> {
          if (!closed) {
            task.run();
          }
        });
  }

  /** By any thread. Runs {@code task} on the agent, even if its inbox is full. */
  public void enter(Runnable task) {
    after(0, task);
  }

  /** By any thread. Submits an operation of the master itself to the log. */
  public void log(LogOperation.Builder operation, Consumer<Reply> then) {
    if (operation.hasChangeSet()) {
      ChangeSet change = operation.getChangeSet();
      RestorePhase.checkStep(set(change.getConfig().getSet()), change);
    }
    tallies.onProposing(operation);
    commit.submit(
        operation,
        reply ->
            enter(() -> {
              tallies.onAnswered(operation, Replies.isOk(reply));
              then.accept(reply);
            }));
  }

  /** Logs the tally that a daemon reports of itself (P55). */
  public void logTally(Tally tally, Consumer<Reply> then) {
    Reply heard = hear(Reply.newBuilder().setTally(tally).build());
    if (Replies.isOk(heard)) {
      log(LogOperation.newBuilder().setNoteStamps(NoteStamps.getDefaultInstance()), then);
    } else {
      then.accept(heard);
    }
  }

  /**
   * Takes the tally of a daemon's answer. If that daemon has started again, the answer counts as
   * lost: the log has judged the new run without it, and the disk may have forgotten this (P55).
   */
  private Reply hear(Reply reply) {
    if (!reply.hasTally() || level() < FeatureLevel.SEVENTH) {
      return reply;
    }
    Tally tally = reply.getTally();
    if (tallies.isOvertaken(tally)
        || Boolean.TRUE.equals(read(rows -> new StampTable(rows).isLate(tally)))) {
      return Replies.failure(ErrorCode.DISCONNECTED, "the daemon has started again");
    }
    tallies.onHeard(tally);
    return reply;
  }

  /** By any thread. Submits an operation of a session. {@code done} runs on any thread. */
  public void submit(LogOperation.Builder operation, GroupCommit.Done done) {
    commit.submit(operation, done);
  }

  /** By any thread. The current state, which the caller closes; null once the master is closed. */
  public KvStore.Snapshot pin() {
    return state.snapshot();
  }

  /** By any thread. Reads the current state. Returns null once the master is closed. */
  public <T> T read(Function<KvReader, T> reader) {
    try (KvStore.Snapshot pinned = state.snapshot()) {
      return pinned == null ? null : reader.apply(pinned);
    }
  }

  public <T> T catalogue(Function<Catalogue, T> reader) {
    return read(state -> reader.apply(new Catalogue(state)));
  }

  /** Logs one operation after the other. Passes the first refusal, or else OK. */
  public void logAll(List<LogOperation.Builder> operations, Consumer<Reply> then) {
    if (operations.isEmpty()) {
      then.accept(Replies.OK);
      return;
    }
    List<LogOperation.Builder> rest = operations.subList(1, operations.size());
    log(
        operations.getFirst(),
        reply -> {
          if (Replies.isOk(reply)) {
            logAll(rest, then);
          } else {
            then.accept(reply);
          }
        });
  }

  /** Logs a warning event, unless one of its kind and id was logged in the last hour. */
  public void warn(String kind, String subject, String text, long id, Consumer<Reply> then) {
    log(EventOperations.once(EventTable.warning(kind, subject, text), id, wallTimeNs()), then);
  }

  /** The record of a set; null if there is none, or the state cannot be read. */
  public SetRecord set(long id) {
    return catalogue(catalogue -> catalogue.set(id));
  }

  /** By any thread. The feature level of the cluster (P19). */
  public int level() {
    return state.level();
  }

  /** Index of the last executed entry. */
  public long appliedIndex() {
    return state.appliedIndex();
  }

  /** The address that a daemon announced, or "". */
  public String address(UUID daemon) {
    String address = addresses.apply(daemon);
    return address == null ? "" : address;
  }

  /** Sends a request to a daemon. The answer is DISCONNECTED if it never announced an address. */
  public void ask(UUID daemon, Request request, long timeoutNs, Consumer<Reply> then) {
    String address = address(daemon);
    if (address.isEmpty()) {
      enter(() ->
          then.accept(
              Replies.failure(
                  ErrorCode.DISCONNECTED, "daemon " + daemon + " has announced no address")));
      return;
    }
    askAt(address, daemon, request, timeoutNs, then);
  }

  /** The same at an address that the log may not have yet. Another daemon there does not answer. */
  public void askAt(
      String address, UUID daemon, Request request, long timeoutNs, Consumer<Reply> then) {
    long sentNs = wallTimeNs();
    peers
        .daemon(address, daemon)
        .call(
            request,
            timeoutNs,
            (reply, payload) -> {
              payload.release();
              long arrivedNs = wallTimeNs();
              enter(() -> then.accept(MemberTimes.convert(hear(reply), sentNs, arrivedNs)));
            });
  }

  /** Sends a request to each member. Passes on the replies by member id when all have answered. */
  public void askAll(
      Collection<Member> members,
      Function<Member, Request> request,
      long timeoutNs,
      Consumer<Map<Integer, Reply>> then) {
    Map<Integer, Reply> replies = new TreeMap<>();
    if (members.isEmpty()) {
      enter(() -> then.accept(replies));
      return;
    }
    int expected = members.size();
    for (Member member : members) {
      ask(
          member.daemon(),
          request.apply(member),
          timeoutNs,
          reply -> {
            Check.that(
                replies.put(member.id(), reply) == null, "member %d answered twice", member.id());
            if (replies.size() == expected) {
              then.accept(replies);
            }
          });
    }
  }

  /** Begins an operation that also tells the log of a token that lockd has given out (P34). */
  public LogOperation.Builder operationAfter(Token given) {
    return LogOperation.newBuilder().setGivenToken(Convert.message(given));
  }
}
