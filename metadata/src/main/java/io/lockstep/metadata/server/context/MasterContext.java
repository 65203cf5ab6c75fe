package io.lockstep.metadata.server.context;

import io.lockstep.core.Agent;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.Times;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.raft.GroupCommit;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Stalls;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Gives the parts of the master that run on its agent access to the log, the stored state and the
 * storage daemons. No method waits for an answer. Each answer comes back exactly once, as a later
 * task of the agent. Immutable.
 */
public final class MasterContext {
  private final Agent agent;
  private final Times times;
  private final ReplicatedLog state;
  private final GroupCommit commit;
  private final PeerDirectory peers;
  private final Function<UUID, String> addresses;
  private final Stalls stalls = new Stalls();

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
    return agent.schedule(delayNs, task);
  }

  /** Runs {@code task} on the agent, even if its inbox is full. */
  public void enter(Runnable task) {
    agent.schedule(0, task);
  }

  /** Submits an operation of the master itself to the log. */
  public void log(LogOperation.Builder operation, Consumer<Reply> then) {
    commit.submit(operation, reply -> enter(() -> then.accept(reply)));
  }

  /** By any thread. Submits an operation of a session. {@code done} runs on any thread. */
  public void submit(LogOperation.Builder operation, GroupCommit.Done done) {
    commit.submit(operation, done);
  }

  /** By any thread. The current state, which the caller closes; null once the master is closed. */
  public KvStore.Snapshot pin() {
    return state.snapshot();
  }

  /** Reads the current state. Returns null once the master is closed. */
  public <T> T read(Function<KvReader, T> reader) {
    try (KvStore.Snapshot pinned = state.snapshot()) {
      return pinned == null ? null : reader.apply(pinned);
    }
  }

  public <T> T catalogue(Function<Catalogue, T> reader) {
    return read(state -> reader.apply(new Catalogue(state)));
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
      enter(
          () ->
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
    peers
        .daemon(address, daemon)
        .call(
            request,
            timeoutNs,
            (reply, payload) -> {
              payload.release();
              enter(() -> then.accept(reply));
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
}
