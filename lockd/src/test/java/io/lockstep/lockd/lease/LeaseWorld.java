package io.lockstep.lockd.lease;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Times;
import io.lockstep.core.Token;
import io.lockstep.wire.message.LeaseMode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * One generated run of a lease table. Clients acquire, use, release and lose leases, over a network
 * that reorders, repeats and loses messages. Clients die and lockd restarts. At the end, the
 * network works and all holders release when asked: then every waiting request must be answered.
 */
final class LeaseWorld {
  private static final long MS = 1_000_000;
  private static final int INODES = 4;
  private static final int SESSIONS = 4;
  private static final Set<Long> SETS = Set.of(3L);

  private final class Client {
    final long session;
    final Map<Long, LeaseOracle.Held> held = new HashMap<>();
    final Map<Long, LeaseOracle.Held> wanted = new HashMap<>();
    final Set<Long> recalled = new HashSet<>();
    final Map<Long, Long> lastLease = new HashMap<>();

    /** It neither acts nor hears anything until lockd restarts. */
    boolean cutOff;

    Client(long session) {
      this.session = session;
    }

    void act() {
      long inode = random.nextInt(INODES) + 1L;
      LeaseOracle.Held now = held.get(inode);
      if (wanted.containsKey(inode)) {
        if (random.nextInt(4) == 0) {
          giveUp(inode);
        } else {
          sendAcquire(inode);
        }
      } else if (now == null) {
        want(inode);
      } else if (now.mode() == LeaseMode.SHARED && random.nextInt(3) == 0) {
        want(inode, LeaseMode.EXCLUSIVE);
      } else if (random.nextBoolean()) {
        // The release and the next request are on their way at the same time.
        release(inode);
        want(inode);
      } else {
        release(inode);
      }
    }

    private void want(long inode) {
      want(inode, random.nextBoolean() ? LeaseMode.SHARED : LeaseMode.EXCLUSIVE);
    }

    private void want(long inode, LeaseMode mode) {
      long lease = lastLease.merge(inode, 1L, Long::sum);
      wanted.put(inode, new LeaseOracle.Held(lease, mode, Token.NONE, setOf(inode)));
      sendAcquire(inode);
    }

    void sendAcquire(long inode) {
      LeaseOracle.Held it = wanted.get(inode);
      long deadlineNs = nowNs + (20 + random.nextInt(5_000)) * MS;
      LeaseRequest asked =
          new LeaseRequest(session, inode, it.lease(), it.mode(), it.set(), deadlineNs);
      send(() -> run(table.onAcquire(asked, nowNs)));
    }

    private void giveUp(long inode) {
      LeaseOracle.Held it = wanted.remove(inode);
      if (random.nextBoolean()) {
        sendRelease(inode, it.lease(), true);
      }
    }

    void release(long inode) {
      LeaseOracle.Held it = held.remove(inode);
      sendRelease(inode, it.lease(), random.nextInt(4) != 0);
    }

    private void sendRelease(long inode, long lease, boolean clean) {
      send(() -> {
        oracle.onEnded(session, inode, lease, clean);
        run(table.onRelease(session, inode, lease, clean, nowNs));
      });
    }

    void onGrant(LeaseEffect.Grant it) {
      LeaseOracle.Held asked = wanted.get(it.inode());
      if (asked == null || asked.lease() != it.lease()) {
        return;
      }
      wanted.remove(it.inode());
      held.put(it.inode(), new LeaseOracle.Held(it.lease(), it.mode(), it.token(), it.set()));
      if (recalled.remove(it.inode())) {
        release(it.inode());
      }
    }

    void onRefuse(LeaseEffect.Refuse it) {
      LeaseOracle.Held asked = wanted.get(it.inode());
      if (asked != null && asked.lease() == it.lease()) {
        wanted.remove(it.inode());
        recalled.remove(it.inode());
      }
    }

    void onRecall(LeaseEffect.Recall it) {
      LeaseOracle.Held now = held.get(it.inode());
      LeaseOracle.Held asked = wanted.get(it.inode());
      if (now != null && now.lease() == it.lease()) {
        if (calm || random.nextInt(3) != 0) {
          release(it.inode());
        }
      } else if (asked != null && asked.lease() == it.lease()) {
        recalled.add(it.inode());
      } else {
        send(() -> {
          oracle.onEnded(session, it.inode(), it.lease(), false);
          run(table.onRecallNotMine(session, it.inode(), it.lease(), nowNs));
        });
      }
    }

    /** Gives up the lease and confirms that. A grant that arrives later is ignored. */
    void onCleared(LeaseEffect.TellCleared it) {
      held.computeIfPresent(it.inode(), (inode, now) -> now.lease() <= it.lease() ? null : now);
      wanted.computeIfPresent(
          it.inode(), (inode, asked) -> asked.lease() <= it.lease() ? null : asked);
      sendRelease(it.inode(), it.lease(), false);
    }

    void onQuery(LeaseEffect.Query it) {
      send(() -> {
        oracle.onAnswered(session, it.inode(), it.lease(), it.query());
        run(table.onAnswerQuery(session, it.inode(), it.lease(), it.query(), nowNs));
      });
    }

    /**
     * Reports the leases in one or two messages. A client that is too late has already lost them by
     * its own clock.
     */
    void sendReclaim(boolean last) {
      List<ReclaimedLease> items = new ArrayList<>();
      held.forEach((inode, it) -> {
        if (last || random.nextBoolean()) {
          items.add(new ReclaimedLease(inode, it.lease(), it.mode(), it.token(), it.set()));
        }
      });
      send(() -> {
        List<LeaseEffect> effects = table.onReclaim(session, items, last, nowNs);
        List<Long> refused = new ArrayList<>();
        for (LeaseEffect effect : effects) {
          if (effect instanceof LeaseEffect.AnswerReclaim answer) {
            refused.addAll(answer.refused());
          }
        }
        oracle.onReclaimed(session, items, last, refused);
        run(effects);
        if (clients.get(session) == this) {
          refused.forEach(held::remove);
        }
      });
    }
  }

  private final Random random;
  private final LeaseOracle oracle = new LeaseOracle();
  private final TreeMap<Long, Client> clients = new TreeMap<>();
  private final List<Runnable> network = new ArrayList<>();
  private LeaseTable table;
  private Token seal;
  private long nowNs = 5 * MS;
  private long graceEndNs;
  private long index = 100;
  private long request;
  private boolean calm;
  private boolean frozen;

  /** Newer than all inodes; 0 = none yet. */
  private long newestSnapshot;

  LeaseWorld(long seed) {
    this.random = new Random(seed);
  }

  Map<String, Integer> seen() {
    return oracle.seen;
  }

  /** Runs this many steps. Throws if an invariant is broken. */
  void run(int steps) {
    restart();
    for (int step = 0; step < steps; step++) {
      step();
    }
    calmDown();
  }

  private void step() {
    int dice = random.nextInt(1_000);
    if (dice < 500) {
      deliver();
    } else if (dice < 800) {
      Client client = anyClient();
      if (client != null && !client.cutOff) {
        client.act();
      }
    } else if (dice < 900) {
      tick(random.nextInt(150));
    } else if (dice < 940) {
      askAttributes();
    } else if (dice < 944) {
      condemn();
    } else if (dice < 960) {
      if (clients.size() < SESSIONS) {
        index++;
        clients.put(index, new Client(index));
        run(table.onSessionOpened(index, nowNs));
      }
    } else if (dice < 968) {
      endSession();
    } else if (dice < 971) {
      restart();
    } else if (dice < 976) {
      clear();
    } else if (dice < 984) {
      freezeOrThaw();
    }
  }

  /** Clears leases by force, of one session or of all. One session is often cut off. */
  private void clear() {
    Client client = random.nextBoolean() ? anyClient() : null;
    List<LeaseView> cleared = new ArrayList<>();
    long ageNs = random.nextInt(200) * MS;
    if (client != null && random.nextBoolean()) {
      client.cutOff = true;
      ageNs = 0;
    }
    List<LeaseEffect> effects =
        table.onClear(client == null ? 0 : client.session, ageNs, cleared, nowNs);
    cleared.forEach(row -> oracle.onCleared(row.session(), row.inode(), row.lease()));
    run(effects);
    if (client != null && client.cutOff && !frozen) {
      // Operators clear the leases that keep a snapshot from being made.
      freezeOrThaw();
    }
  }

  /** Makes a snapshot in two steps, or breaks it off after the first one. */
  private void freezeOrThaw() {
    if (frozen) {
      frozen = false;
      long snapshot = random.nextInt(3) == 0 ? 0 : nextSnapshot();
      oracle.onThaw(snapshot);
      run(table.onThaw(SETS, snapshot, nowNs));
      if (!calm && clients.values().stream().anyMatch(each -> each.cutOff)) {
        // Such a client now reclaims leases from before the snapshot.
        restart();
      }
    } else {
      request++;
      run(table.onFreeze(request, SETS, nowNs + random.nextInt(1_000) * MS, nowNs));
    }
  }

  private long nextSnapshot() {
    newestSnapshot = Math.max(100, newestSnapshot) + 1;
    return newestSnapshot;
  }

  private void answerKeep(LeaseEffect.AskKeep it) {
    LeaseTable asked = table;
    int fate = calm ? 2 : random.nextInt(8);
    ErrorCode code =
        fate == 0 ? ErrorCode.NO_SPACE : fate == 1 ? ErrorCode.DISCONNECTED : ErrorCode.OK;
    network.add(
        new Certain(() -> {
          if (asked == table) {
            oracle.onKept(it.inode(), it.token(), code.isOk());
            run(table.onKept(it.inode(), it.token(), code, nowNs));
          }
        }));
  }

  private void askAttributes() {
    long inode = random.nextInt(INODES) + 1L;
    Client client = anyClient();
    long asker = client == null ? 1 : client.session;
    request++;
    oracle.onAsked(request, inode, asker);
    run(table.onSettleAttributes(request, inode, asker, 0, nowNs + 2_000 * MS, nowNs));
  }

  private void condemn() {
    long inode = random.nextInt(INODES) + 1L;
    request++;
    oracle.onCondemning(request, inode);
    run(table.onCondemn(request, inode, setOf(inode), nowNs + 500 * MS, nowNs));
  }

  private Client anyClient() {
    if (clients.isEmpty()) {
      return null;
    }
    List<Client> all = List.copyOf(clients.values());
    return all.get(random.nextInt(all.size()));
  }

  private void endSession() {
    Client client = anyClient();
    if (client != null) {
      clients.remove(client.session);
      oracle.onSessionEnded(client.session);
      run(table.onSessionEnded(client.session, random.nextBoolean(), nowNs));
    }
  }

  /** Starts lockd on another master. All connections break, so messages on their way are lost. */
  private void restart() {
    network.clear();
    seal = null;
    index++;
    table = new LeaseTable(LeaseLimits.of(Times.DEFAULT), LeaseRules.PRODUCTION);
    Set<Long> sessions = Set.copyOf(clients.keySet());
    oracle.onStarted(sessions);
    graceEndNs = nowNs + Times.DEFAULT.graceNs();
    run(table.onStarted(index, sessions, nowNs));
    frozen = false;
    run(table.onThaw(SETS, newestSnapshot, nowNs));
    for (Client client : clients.values()) {
      client.cutOff = false;
      client.recalled.clear();
      client.sendReclaim(false);
      if (random.nextInt(10) == 0) {
        client.held.clear();
      } else {
        client.sendReclaim(true);
      }
    }
  }

  private void tick(int ms) {
    nowNs += ms * MS;
    if (nowNs - graceEndNs >= 0) {
      oracle.onGraceTimeOver();
    }
    run(table.onTick(nowNs));
  }

  private void send(Runnable message) {
    network.add(message);
  }

  private void deliver() {
    if (network.isEmpty()) {
      return;
    }
    int at = random.nextInt(network.size());
    if (network.get(at) instanceof Certain certain) {
      network.remove(at);
      certain.run();
      return;
    }
    int fate = calm ? 9 : random.nextInt(10);
    if (fate == 0) {
      network.get(at).run();
      return;
    }
    Runnable message = network.remove(at);
    if (fate != 1) {
      message.run();
    }
  }

  private void run(List<LeaseEffect> effects) {
    for (LeaseEffect effect : effects) {
      oracle.onEffect(effect);
      if (effect instanceof LeaseEffect.Grant it) {
        toClient(it.session(), client -> client.onGrant(it));
      } else if (effect instanceof LeaseEffect.Refuse it) {
        toClient(it.session(), client -> client.onRefuse(it));
      } else if (effect instanceof LeaseEffect.Recall it) {
        toClient(it.session(), client -> client.onRecall(it));
      } else if (effect instanceof LeaseEffect.RecallNow it) {
        LeaseEffect.Recall same =
            new LeaseEffect.Recall(it.session(), it.inode(), it.lease(), it.wanted());
        toClient(it.session(), client -> client.onRecall(same));
      } else if (effect instanceof LeaseEffect.AskKeep it) {
        answerKeep(it);
      } else if (effect instanceof LeaseEffect.AnswerFreeze it) {
        frozen = it.code().isOk() || (frozen && it.code() == ErrorCode.BUSY);
      } else if (effect instanceof LeaseEffect.TellCleared it) {
        toClient(it.session(), client -> client.onCleared(it));
      } else if (effect instanceof LeaseEffect.Query it) {
        toClient(it.session(), client -> client.onQuery(it));
      } else if (effect instanceof LeaseEffect.AskSettle it) {
        answerSettle(it);
      } else if (effect instanceof LeaseEffect.AskSettleOrphans it) {
        seal = it.seal();
        answerSweep(it);
      }
    }
  }

  private void toClient(long session, Consumer<Client> arrival) {
    send(() -> {
      Client client = clients.get(session);
      if (client != null && (calm || !client.cutOff)) {
        arrival.accept(client);
      }
    });
  }

  private void answerSettle(LeaseEffect.AskSettle it) {
    LeaseTable asked = table;
    boolean done = calm || random.nextInt(3) != 0;
    network.add(
        new Certain(() -> {
          if (asked == table) {
            oracle.onSettled(it.inode(), it.token(), done);
            run(table.onSettled(it.inode(), it.token(), done, nowNs));
          }
        }));
  }

  private void answerSweep(LeaseEffect.AskSettleOrphans it) {
    boolean done = calm || random.nextInt(3) != 0;
    network.add(
        new Certain(() -> {
          if (it.seal().equals(seal)) {
            oracle.onSwept(done);
            run(table.onOrphansSettled(it.seal(), done, Set.of(), nowNs));
          }
        }));
  }

  /** A message within one process, which is neither lost nor repeated. */
  private record Certain(Runnable arrival) implements Runnable {
    @Override
    public void run() {
      arrival.run();
    }
  }

  private void calmDown() {
    calm = true;
    for (int round = 0; round < 3_000 && !isQuiet(); round++) {
      for (int i = network.size(); i > 0; i--) {
        deliver();
      }
      tick(50);
      if (frozen) {
        freezeOrThaw();
      }
    }
    Check.that(table.isServing(), "still %s", table.phase());
    Check.that(table.waiters() == 0, "%d wait for ever", table.waiters());
    Check.that(oracle.unanswered() == 0, "%d questions are open", oracle.unanswered());
  }

  private boolean isQuiet() {
    return network.isEmpty()
        && table.isServing()
        && table.waiters() == 0
        && oracle.unanswered() == 0;
  }

  static long setOf(long inode) {
    // The last inode stands for a directory, which has no replica set.
    return inode == INODES ? 0 : 3;
  }
}
