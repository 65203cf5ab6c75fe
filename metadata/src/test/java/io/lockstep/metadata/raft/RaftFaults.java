package io.lockstep.metadata.raft;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RaftMessage.Kind;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetHealRate;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * Three real masters that log entries under random faults, while {@link Confirmations} watches. The
 * seed fixes the faults of each round, but not the order of the threads. Confined to its test, but
 * for what the masters report.
 */
final class RaftFaults implements RealMasters.Observer, AutoCloseable {
  /** What a fault has hit, or has caused. */
  enum Event {
    FLUSH_HELD,
    ENTRIES_LOST_IN_POWER_CUT,
    MESSAGE_LOST,
    MESSAGE_LATE,
    MESSAGE_DOUBLED,
    MASTER_PAUSED,
    THREAD_PAUSED,
    NEW_LEADER,
    LOG_TRUNCATED,
    CHECKPOINT_INSTALLED,
    ELECTION_GIVEN_UP
  }

  /**
   * How likely each fault is in one round. A round leaves some kinds out, because masters that
   * suffer from all of them confirm nothing.
   */
  private record Chances(
      double stall, double cutOff, double pause, double threadPause, double noise) {
    static Chances draw(Random random) {
      return new Chances(
          random.nextInt(4) > 0 ? 0.75 : 0,
          random.nextInt(2) == 0 ? 0.3 : 0,
          random.nextInt(3) == 0 ? 0.3 : 0,
          random.nextInt(3) == 0 ? 0.5 : 0,
          random.nextInt(3) == 0 ? 0.07 : 0);
    }
  }

  private static final List<String> NAMES = List.of("m1", "m2", "m3");

  /** Calls of the log between which Ratis lets go of its lock, or should not. */
  private static final List<String> PAUSED_CALLS =
      List.of("append", "append", "updateCommitIndex", "persistMetadata", "getLastEntryTermIndex");

  /** Few, so that a master which was away needs a checkpoint. */
  private static final int CHECKPOINT_ENTRIES = 12;

  private static final int ROUNDS_PER_ABSENCE = 4;
  private static final int WRITE_PAUSE_MS = 40;

  private final Map<String, FaultyMachine> machines = new TreeMap<>();
  private final Confirmations confirmations = new Confirmations(machines);
  private final Map<Event, Integer> events = new ConcurrentSkipListMap<>();
  private final List<String> story = new ArrayList<>();
  private final AtomicLong numbers = new AtomicLong();
  private final ScheduledExecutorService writers = Executors.newScheduledThreadPool(NAMES.size());
  private final Random random;
  private final FaultyLinks links;
  private final RealMasters masters;
  private int rounds;
  private volatile boolean founded;

  /** How many entries of each master are under way. */
  private final Map<String, AtomicInteger> proposals = new ConcurrentSkipListMap<>();

  /** As with {@link GroupCommit}, a leader whose entries wait soon stops adding to them. */
  private volatile int proposalsMax = 1;

  RaftFaults(long seed) throws IOException {
    NAMES.forEach(name -> machines.put(name, new FaultyMachine()));
    random = new Random(seed);
    links = new FaultyLinks(machines, random.nextLong(), this::count);
    masters = new RealMasters(CHECKPOINT_ENTRIES, this);
    story.add("seed " + seed);
  }

  /** Forms the group, and lets each master propose entries for as long as it thinks it leads. */
  void start() throws IOException {
    masters.found(FeatureLevel.HIGHEST, "m2", "m3");
    founded = true;
    for (String name : NAMES) {
      Future<?> _ =
          writers.scheduleWithFixedDelay(
              () -> maybeWrite(name), 0, WRITE_PAUSE_MS, TimeUnit.MILLISECONDS);
    }
  }

  private void maybeWrite(String name) {
    MasterRaft master = masters.get(name);
    AtomicInteger open = proposals.get(name);
    if (master != null && machines.get(name).up && master.leads() && open.get() < proposalsMax) {
      open.incrementAndGet();
      propose(master, numbers.incrementAndGet(), open::decrementAndGet);
    }
  }

  /** Logs a number, and does not wait. */
  static void propose(MasterRaft master, long number, Runnable onEnded) {
    SetHealRate.Builder rate = SetHealRate.newBuilder().setBytesPerSecond(number);
    master.propose(
        LogEntry.newBuilder()
            .setVersion(FeatureLevel.HIGHEST)
            .addOperations(LogOperation.newBuilder().setSetHealRate(rate))
            .build(),
        new ReplicatedLog.Handler() {
          @Override
          public void onExecuted(List<Reply> replies) {
            onEnded.run();
          }

          @Override
          public void onFailed(ErrorCode code, String message) {
            onEnded.run();
          }
        });
  }

  /** Draws faults twice, cuts the power of some machines, and waits until the masters serve. */
  void round() throws IOException, InterruptedException {
    int leaders = confirmations.leaders();
    int truncations = truncations();
    proposalsMax = random.nextInt(3) > 0 ? 1 : 8;
    Chances chances = Chances.draw(random);
    List<String> leaderFirst = new ArrayList<>(NAMES);
    for (int step = 0; step < 2; step++) {
      // Faults are drawn for roles, because the seed does not fix which master leads.
      leaderFirst.sort((a, b) -> Boolean.compare(leads(b), leads(a)));
      links.noise = chances.noise();
      int timeMs = random.nextInt(1_200, 3_200);
      StringBuilder line =
          new StringBuilder("for %d ms, noise %.2f".formatted(timeMs, links.noise));
      for (String name : leaderFirst) {
        boolean isFirst = name.equals(leaderFirst.getFirst());
        line.append("; ").append(name).append(drawFaults(name, chances, isFirst));
      }
      story.add(line.toString());
      Await.during(Duration.ofMillis(timeMs), () -> {});
    }
    List<String> cut = leaderFirst.stream().filter(this::drawPowerCut).toList();
    story.add("power cut of " + cut);
    cut.forEach(this::powerOff);
    links.noise = 0;
    machines.values().forEach(this::heal);
    for (String name : cut) {
      restart(name, random.nextInt(4) > 0);
    }
    // The master that stays away then needs a checkpoint, under the faults of the next round.
    boolean staysAway = ++rounds % ROUNDS_PER_ABSENCE == 0;
    machines.get(leaderFirst.getFirst()).cutOff = staysAway;
    story.add(staysAway ? leaderFirst.getFirst() + " stays away" : "no faults");
    int wanted = confirmations.count() + (staysAway ? 3 * CHECKPOINT_ENTRIES : 1);
    awaitRunning("entries are confirmed", () -> confirmations.count() >= wanted);
    events.merge(Event.NEW_LEADER, confirmations.leaders() - leaders, Integer::sum);
    events.merge(Event.LOG_TRUNCATED, truncations() - truncations, Integer::sum);
  }

  /** A power cut matters most while a flush waits. */
  private boolean drawPowerCut(String name) {
    return random.nextDouble() < (machines.get(name).disk.stall.isClosed() ? 0.6 : 0.15);
  }

  private boolean leads(String name) {
    return masters.get(name).leads();
  }

  private int truncations() {
    return machines.values().stream().mapToInt(machine -> machine.disk.truncations()).sum();
  }

  /** A fault that is drawn again goes on without a break. */
  private String drawFaults(String name, Chances chances, boolean isLeader) {
    FaultyMachine machine = machines.get(name);
    machine.cutOff = random.nextDouble() < chances.cutOff();
    String call = PAUSED_CALLS.get(random.nextInt(PAUSED_CALLS.size()));
    // A leader whose own disk stalls confirms nothing, and so nothing wrongly.
    boolean stalls =
        draw(chances.stall() / (isLeader ? 3 : 1), machine.disk.stall, Event.FLUSH_HELD);
    boolean pauses = draw(chances.pause(), machine.pause, Event.MASTER_PAUSED);
    boolean threadPauses = draw(chances.threadPause(), machine.threadPause, Event.THREAD_PAUSED);
    if (threadPauses) {
      machine.pauseBefore(call);
    }
    return (leads(name) ? " leads" : "")
        + (machine.cutOff ? " is cut off" : "")
        + (stalls ? " stalls" : "")
        + (pauses ? " pauses" : "")
        + (threadPauses ? " pauses before " + call : "");
  }

  private boolean draw(double chance, Valve valve, Event ifItHeld) {
    boolean closes = random.nextDouble() < chance;
    if (closes) {
      valve.close();
    } else {
      open(valve, ifItHeld);
    }
    return closes;
  }

  private void heal(FaultyMachine machine) {
    open(machine.disk.stall, Event.FLUSH_HELD);
    open(machine.pause, Event.MASTER_PAUSED);
    open(machine.threadPause, Event.THREAD_PAUSED);
    machine.heal();
  }

  private void open(Valve valve, Event ifItHeld) {
    if (valve.open()) {
      count(ifItHeld);
    }
  }

  private void powerOff(String name) {
    maybeNoteStop(name);
    machines.get(name).up = false;
    machines.get(name).disk.powerOff();
  }

  private void restart(String name, boolean losesUnflushed) throws IOException {
    masters.stop(name);
    masters.stopped.remove(name);
    if (losesUnflushed && machines.get(name).disk.loseUnflushed()) {
      count(Event.ENTRIES_LOST_IN_POWER_CUT);
    }
    masters.start(name);
  }

  /**
   * Ratis 3.3.1 gives up an election if a vote is stored at the same time. Nothing else may stop.
   */
  private void maybeNoteStop(String name) {
    String why = masters.stopped.get(name);
    if (why != null && why.contains("given up an election")) {
      count(Event.ELECTION_GIVEN_UP);
    } else if (why != null) {
      confirmations.onViolation(name + " has stopped: " + why);
    }
  }

  /** Waits, and meanwhile starts each master again that has stopped, as its service would. */
  private void awaitRunning(String what, BooleanSupplier condition) {
    Await.until(
        what + " after " + this,
        () -> {
          for (String name : List.copyOf(masters.stopped.keySet())) {
            powerOff(name);
            restart(name, false);
          }
          return condition.getAsBoolean();
        });
  }

  /** Ends the writes, and waits until all masters have executed the same entries. */
  void finish() {
    writers.shutdown();
    machines.values().forEach(FaultyMachine::heal);
    awaitRunning(
        "all have caught up",
        () ->
            NAMES.stream().map(name -> masters.get(name).appliedIndex()).distinct().count() == 1
                && NAMES.stream().map(masters::read).distinct().count() == 1);
  }

  List<String> violations() {
    return confirmations.violations();
  }

  Set<Event> seen() {
    return events.keySet().stream()
        .filter(event -> events.get(event) > 0)
        .collect(Collectors.toSet());
  }

  private void count(Event event) {
    events.merge(event, 1, Integer::sum);
  }

  String summary() {
    return story.getFirst() + ": " + confirmations.count() + " entries confirmed, " + events;
  }

  @Override
  public String toString() {
    return String.join("\n", story.subList(Math.max(1, story.size() - 15), story.size()))
        + "\n"
        + summary();
  }

  // ---- what the masters do

  @Override
  public void onStarted(String name, MasterRaft master) throws IOException {
    proposals.put(name, new AtomicInteger());
    machines.get(name).onStarted(master);
  }

  @Override
  public void onExecuting(String name, LogEntry entry, long index) {
    FaultyMachine machine = machines.get(name);
    TermIndex at = founded && machine.up ? machine.ratis().log().getTermIndex(index) : null;
    // The install of a checkpoint may have removed the entry just now.
    if (at != null) {
      confirmations.onExecuting(name, at, entry);
    }
  }

  @Override
  public Peer between(String from, String to, Peer link) {
    Peer faulty = links.between(from, to, watched(to, link));
    return (request, payload, timeoutNs, onReply) -> {
      FaultyMachine sender = machines.get(from);
      if (request.getRaftMessage().getKind() == Kind.APPEND_ENTRIES && sender.up) {
        long term = append(RaftFrame.of(request.getRaftMessage(), payload)).getLeaderTerm();
        confirmations.onLeading(from, term, sender.ratis().log());
      }
      faulty.call(request, payload, timeoutNs, onReply);
    };
  }

  /** Sees each answer of a master at the moment at which it is given. */
  private Peer watched(String name, Peer link) {
    return (request, payload, timeoutNs, onReply) -> {
      RaftFrame asked = RaftFrame.of(request.getRaftMessage(), payload);
      link.call(
          request,
          payload,
          timeoutNs,
          (reply, bytes) -> {
            if (founded && Replies.isOk(reply)) {
              onAnswer(name, asked, RaftFrame.of(reply.getRaftMessage(), bytes).message());
            }
            onReply.onReply(reply, bytes);
          });
    };
  }

  private void onAnswer(String name, RaftFrame asked, byte[] answer) {
    try {
      if (asked.head().getKind() == Kind.APPEND_ENTRIES) {
        AppendEntriesReplyProto reply = AppendEntriesReplyProto.parseFrom(answer);
        append(asked).getEntriesList().stream()
            .filter(entry ->
                reply.getResult() == AppendResult.SUCCESS
                    && entry.getIndex() == reply.getMatchIndex())
            .forEach(entry -> confirmations.onAcknowledged(name, TermIndex.valueOf(entry)));
      } else if (asked.head().getKind() == Kind.INSTALL_SNAPSHOT
          && InstallSnapshotReplyProto.parseFrom(answer).getResult()
              == InstallSnapshotResult.SNAPSHOT_INSTALLED) {
        count(Event.CHECKPOINT_INSTALLED);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static AppendEntriesRequestProto append(RaftFrame frame) {
    try {
      return AppendEntriesRequestProto.parseFrom(frame.message());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() throws IOException {
    machines.values().forEach(machine -> machine.up = false);
    machines.values().forEach(FaultyMachine::heal);
    writers.close();
    try (links) {
      masters.close();
    }
  }
}
