package io.lockstep.simulation.cluster;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.metadata.raft.ElectionBackoff;
import io.lockstep.metadata.raft.LeaderLease;
import io.lockstep.metadata.raft.Votes;
import io.lockstep.simulation.cluster.RaftDisk.Entry;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.LinkPadding;
import io.lockstep.wire.message.LogPosition;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;

/**
 * A model of Ratis for one run of one of several masters: it elects a leader, copies the leader's
 * entries to the others, and says which entries a majority has. The lease of the leader and the
 * rule that guards it ({@link Votes}) are those of production.
 *
 * <p>The model stores entries before it confirms them. Ratis does so only behind {@code AppendGate}
 * (P52), which {@code RaftFaultsTest} tries on real masters.
 *
 * <p>Confined to the thread of the simulation.
 */
final class ModelRaft {
  private static final long ELECTION_NS = 1_000_000_000;

  private static final long TICK_NS = 250_000_000;

  /** How long a leader waits until the others have let go of it. */
  private static final long RELEASE_NS = 5_000_000;

  private static final long ALONE_NS = 200_000_000;

  /** Carries messages to the other masters, which may get lost, late or overtaken. */
  interface Others {
    List<String> names();

    void send(String to, Consumer<ModelRaft> message);

    /** The same for a message that may be too large for its link. */
    default void send(String to, int bytes, Consumer<ModelRaft> message) {
      send(to, message);
    }
  }

  /** Receives what this master learns. */
  interface Listener {
    /** A majority has the entries up to this index. */
    void onCommitted(long index);

    /** This master leads, and all entries that were committed before have been executed. */
    void onLeading();

    void onFollowing();

    Guard guard();
  }

  /** Keeps old logs from leading (P30). */
  interface Guard {
    boolean isOff();

    LogPosition position();

    boolean mayStand();

    boolean mayVoteFor(LogPosition candidate);

    /** May stop this master. */
    boolean mayFollow(String leader, LogPosition its);

    void onFork(String sender);
  }

  private enum Role {
    FOLLOWER,
    LEADER,
    /** Leads, and everything that was committed before is executed. */
    READY
  }

  private record Append(
      String from,
      long order,
      long term,
      long previous,
      long previousTerm,
      long committed,
      ByteString padding) {}

  /** What the leader knows about another master. */
  private static final class Copy {
    private long next;
    private long matched;
    private long answeredNs;

    /** An append is under way. If it is lost, the next tick sends another one. */
    private boolean waiting;
  }

  private final SimHost host;
  private final Random random;
  private final String self;
  private final RaftDisk disk;
  private final Others others;
  private final Listener listener;
  private final LeaderLease lease = new LeaderLease(ELECTION_NS);
  private final Votes votes = new Votes(ELECTION_NS);
  private final ElectionBackoff backoff = new ElectionBackoff();
  private final LinkPadding<String> links = LinkPadding.forMasters();
  private final Map<String, Copy> copies = new HashMap<>();
  private Role role = Role.FOLLOWER;
  private String leader = "";
  private Set<String> ballot = new HashSet<>();
  private long electionAtNs;
  private long committed;
  private long startEntry;
  private long order;
  private long heardNs;
  private long tickNs;
  private long backoffTickNs;

  ModelRaft(
      SimHost host, Random random, String self, RaftDisk disk, Others others, Listener listener) {
    this.host = host;
    this.random = random;
    this.self = self;
    this.disk = disk;
    this.others = others;
    this.listener = listener;
  }

  /** Executes what the store of a real master would still have. */
  void recover() {
    commit(disk.executed);
  }

  void start() {
    if (isAlone()) {
      host.after(0, "log", () -> commit(disk.last()));
      host.after(ALONE_NS, "election", this::lead);
      return;
    }
    if (disk.term > 0) {
      votes.onRestart(host.nowNs());
    }
    waitForLeader();
    tickNs = host.nowNs();
    tick();
  }

  private boolean isAlone() {
    return others.names().isEmpty();
  }

  boolean leads() {
    return role == Role.READY;
  }

  /** The name of the leader; empty if it is not known. */
  String leader() {
    return leader;
  }

  long term() {
    return disk.term;
  }

  long leaderSilenceNs() {
    return votes.silenceNs(host.nowNs());
  }

  boolean hasLease() {
    return isAlone() || lease.isValid(others.names(), host.nowNs());
  }

  LeaderLease.Proof proofOfLead(long atNs) {
    return lease.proof(lease.isValid(others.names(), atNs), atNs);
  }

  private boolean isLeader() {
    return role != Role.FOLLOWER;
  }

  private boolean isMajority(int count) {
    return 2 * count > others.names().size() + 1;
  }

  private void waitForLeader() {
    long waitNs = ELECTION_NS + (long) (random.nextDouble() * (backoff.timeoutNs() - ELECTION_NS));
    electionAtNs = host.nowNs() + waitNs;
  }

  private void tick() {
    long nowNs = host.nowNs();
    if (nowNs - backoffTickNs >= ElectionBackoff.TICK_NS) {
      backoffTickNs = nowNs;
      backoff.onTick();
    }
    boolean slept = nowNs - tickNs > TICK_NS;
    tickNs = nowNs;
    if (slept) {
      // The threads of a process wake in any order, and Ratis' may be the last.
      host.after((long) (random.nextDouble() * TICK_NS), "raft", this::tick);
      return;
    }
    if (isLeader()) {
      long heard =
          copies.values().stream().filter(c -> nowNs - c.answeredNs < backoff.timeoutNs()).count();
      if (isMajority(1 + (int) heard)) {
        others.names().forEach(this::sendAppend);
      } else {
        follow(disk.term, "");
      }
    } else if (nowNs >= electionAtNs) {
      waitForLeader();
      follow(disk.term, "");
      elect(true);
    }
    tickNs = nowNs + TICK_NS;
    host.after(TICK_NS, "raft", this::tick);
  }

  // ---- elections

  /**
   * Asks the others for their votes.
   *
   * @param trial whether to ask only if they would vote: a master that was cut off must not disturb
   *     the others
   */
  private void elect(boolean trial) {
    if (!listener.guard().mayStand()) {
      return;
    }
    LogPosition position = listener.guard().position();
    if (!trial) {
      disk.term++;
      disk.votedFor = self;
      leader = "";
    }
    Set<String> yes = new HashSet<>(Set.of(self));
    ballot = yes;
    long term = disk.term;
    long last = disk.entries.size();
    long lastTerm = disk.termAt(last);
    for (String other : others.names()) {
      others.send(
          other,
          voter -> {
            if (voter.listener.guard().mayVoteFor(position)
                && voter.grants(self, term, last, lastTerm, trial)) {
              long voted = voter.disk.term;
              voter.others.send(self, candidate -> candidate.onVote(yes, voter.self, trial, voted));
            }
          });
    }
  }

  private boolean grants(String candidate, long term, long last, long lastTerm, boolean trial) {
    long ownLast = disk.entries.size();
    long ownLastTerm = disk.termAt(ownLast);
    boolean complete = lastTerm > ownLastTerm || (lastTerm == ownLastTerm && last >= ownLast);
    if (trial) {
      boolean hears = !leader.isEmpty() && host.nowNs() - heardNs < ELECTION_NS;
      return complete
          && term >= disk.term
          && !isLeader()
          && !hears
          && !backoff.awaitsLeader(host.nowNs());
    }
    if (!votes.beginVote(host.nowNs())) {
      return false;
    }
    votes.endVote();
    if (term > disk.term) {
      follow(term, "");
    }
    boolean granted =
        complete
            && term == disk.term
            && (disk.votedFor.isEmpty() || disk.votedFor.equals(candidate));
    if (granted) {
      disk.votedFor = candidate;
      waitForLeader();
    }
    return granted;
  }

  @SuppressWarnings("ReferenceEquality") // Two ballots may have the same voters.
  private void onVote(Set<String> asked, String voter, boolean trial, long term) {
    if (asked != ballot || isLeader() || (!trial && term != disk.term)) {
      return;
    }
    ballot.add(voter);
    if (isMajority(ballot.size())) {
      if (trial) {
        elect(false);
      } else {
        lead();
      }
    }
  }

  private void lead() {
    ballot = new HashSet<>();
    leader = self;
    if (isAlone()) {
      role = Role.READY;
      listener.onLeading();
      return;
    }
    role = Role.LEADER;
    host.time().note(host.name(), "is elected in term " + disk.term);
    lease.begin(host.nowNs());
    copies.clear();
    for (String other : others.names()) {
      Copy copy = new Copy();
      copy.next = disk.last() + 1;
      copy.answeredNs = host.nowNs();
      copies.put(other, copy);
    }
    add(new byte[0]);
    startEntry = disk.entries.size();
  }

  /** Another master leads, or nobody does. */
  private void follow(long term, String next) {
    Check.that(term >= disk.term, "term %d after %d", term, disk.term);
    if (term > disk.term) {
      disk.term = term;
      disk.votedFor = "";
    }
    boolean changed = isLeader() || !next.equals(leader);
    if (isLeader()) {
      lease.end();
      waitForLeader();
    }
    role = Role.FOLLOWER;
    leader = next;
    if (changed) {
      listener.onFollowing();
    }
  }

  /** Asks another master to take over, as {@code PeerTransport.startLeaderElection} does. */
  void transfer(String to) {
    lease.end();
    long number = ++order;
    others.names().forEach(other -> others.send(other, m -> m.votes.release(self, number)));
    host.after(
        RELEASE_NS,
        "transfer",
        () ->
            others.send(
                to,
                next -> {
                  if (!next.isLeader()) {
                    next.elect(false);
                  }
                }));
    long term = disk.term;
    host.after(
        5 * ELECTION_NS,
        "transfer",
        () -> {
          if (isLeader() && disk.term == term) {
            lease.begin(host.nowNs());
          }
        });
  }

  // ---- the log

  /** Adds an entry of this leader, which is durable here. */
  void add(byte[] bytes) {
    disk.add(new Entry(disk.term, bytes));
    if (isAlone()) {
      commit(disk.last());
    }
    for (String other : others.names()) {
      if (isLeader() && !copies.get(other).waiting) {
        sendAppend(other);
      }
    }
  }

  private void sendAppend(String to) {
    Copy copy = copies.get(to);
    copy.waiting = true;
    long previous = copy.next - 1;
    List<Entry> entries = List.copyOf(disk.entries.subList((int) previous, disk.entries.size()));
    Append append =
        new Append(
            self,
            ++order,
            disk.term,
            previous,
            disk.termAt(previous),
            committed,
            links.next(to, host.nowNs()));
    long sentNs = host.nowNs();
    LogPosition position = listener.guard().position();
    others.send(
        to,
        append.padding().size() + entries.stream().mapToInt(entry -> entry.bytes().length).sum(),
        follower -> {
          if (follower.listener.guard().mayFollow(self, position)) {
            follower.onAppend(append, entries, sentNs);
          }
        });
  }

  private void onAppend(Append append, List<Entry> entries, long sentNs) {
    backoff.onAppend(append.term(), host.nowNs());
    long begun = votes.beginAppend(append.from(), append.order(), host.nowNs());
    if (append.term() < disk.term) {
      answer(append, false, false, 0, sentNs);
      return;
    }
    follow(append.term(), append.from());
    heardNs = host.nowNs();
    waitForLeader();
    boolean bound = votes.binds(begun);
    long previous = append.previous();
    if (previous > disk.entries.size() || disk.termAt(previous) != append.previousTerm()) {
      long hint = Math.min(disk.entries.size(), previous - 1);
      answer(append, bound, false, hint, sentNs);
      return;
    }
    long index = previous;
    for (Entry entry : entries) {
      index++;
      if (index <= disk.last() && disk.termAt(index) != entry.term()) {
        if (index <= committed) {
          listener.guard().onFork(append.from());
          return;
        }
        disk.entries.subList((int) index - 1, disk.entries.size()).clear();
      }
      if (index > disk.entries.size()) {
        disk.entries.add(entry);
      }
    }
    commit(Math.min(append.committed(), index));
    long matched = index;
    long syncNs = entries.isEmpty() ? 0 : RaftDisk.syncNs(random);
    host.after(syncNs, "log", () -> answer(append, bound, true, matched, sentNs));
  }

  private void answer(Append append, boolean bound, boolean matches, long index, long sentNs) {
    long term = disk.term;
    String from = self;
    others.send(
        append.from(),
        append.padding().size(),
        leading -> {
          leading.links.onAnswered(from, append.padding(), leading.host.nowNs());
          leading.backoff.onDelay(leading.host.nowNs() - sentNs);
          if (bound) {
            leading.lease.onAnswer(from, sentNs);
          }
          leading.onAnswer(append.term(), term, from, matches, index);
        });
  }

  private void onAnswer(long asked, long term, String from, boolean matches, long index) {
    if (term > disk.term) {
      follow(term, "");
    }
    if (!isLeader() || asked != disk.term) {
      return;
    }
    Copy copy = copies.get(from);
    copy.answeredNs = host.nowNs();
    copy.waiting = false;
    if (matches) {
      copy.matched = Math.max(copy.matched, index);
      copy.next = copy.matched + 1;
    } else if (index >= copy.matched || !listener.guard().isOff()) {
      copy.matched = Math.min(copy.matched, index);
      copy.next = index + 1;
    }
    commitWhatAMajorityHas();
    if (isLeader() && copy.next <= disk.entries.size()) {
      sendAppend(from);
    }
  }

  /** Entries of earlier terms are committed only together with one of this term. */
  private void commitWhatAMajorityHas() {
    long index = disk.entries.size();
    while (index > committed && disk.termAt(index) == disk.term) {
      long least = index;
      int count = 1 + (int) copies.values().stream().filter(c -> c.matched >= least).count();
      if (isMajority(count)) {
        commit(index);
        break;
      }
      index--;
    }
    if (role == Role.LEADER && committed >= startEntry) {
      role = Role.READY;
      listener.onLeading();
    }
  }

  private void commit(long index) {
    if (index > committed) {
      committed = index;
      disk.executed = index;
      listener.onCommitted(index);
    }
  }
}
