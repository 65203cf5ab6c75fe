package io.lockstep.fs.locks;

import io.lockstep.core.Agent;
import io.lockstep.core.Times;
import io.lockstep.fs.calls.Shortcuts;
import io.lockstep.fs.locks.LockSpec.Whose;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.RecallLocks;
import io.lockstep.wire.message.ReclaimLocks;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ReturnedDelegation;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Executes fcntl operations without a message, on files whose locks lockd has delegated to this
 * mount (P21). It only ever says yes. At the first conflict it returns the delegation, with the
 * locks that are held, so waits, refusals and deadlocks are always decided by lockd.
 *
 * <p>Confined to the agent of its {@link FileLocks}, but for its volatile fields.
 */
final class DelegatedLocks {
  private static final int FILES_MAX = 1_024;

  /** The locks of a file must fit into one report. */
  private static final int RANGES_MAX = 256;

  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);

  /** The recent operations on a file that is not delegated. */
  private static final class Use {
    int operations;
    long pausedUntilNs;

    /** The operation whose answer may bring a usable delegation; 0 = none. */
    long asking;

    Use(long nowNs) {
      pausedUntilNs = nowNs;
    }
  }

  /**
   * @param owners all that may hold locks on the file
   */
  private record Delegation(long id, LockdPosition at, Set<Whose> owners) {}

  private final Peer lockd;
  private final Agent agent;
  private final Times times;
  private final HeldLocks held;
  private final LockDelegationRules rules;
  private final Map<Long, Use> uses = new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);
  private final Map<Long, Delegation> delegations = new HashMap<>();

  /** The reports that lockd has not confirmed, by inode. */
  private final Map<Long, ReclaimLocks> returning = new HashMap<>();

  private long executed;
  private volatile Shortcuts shortcuts = Shortcuts.ALL;
  private volatile boolean coversAny;

  DelegatedLocks(Peer lockd, Agent agent, Times times, HeldLocks held, LockDelegationRules rules) {
    this.lockd = lockd;
    this.agent = agent;
    this.times = times;
    this.held = held;
    this.rules = rules;
  }

  /** Whether lockd may not know the locks that this mount has on the file. */
  boolean covers(long inode) {
    return delegations.containsKey(inode) || returning.containsKey(inode);
  }

  /** By any thread. The same for all files. */
  boolean coversAny() {
    return coversAny;
  }

  private void publish() {
    coversAny = !delegations.isEmpty() || !returning.isEmpty();
  }

  /** By any thread. A successor can only keep the locks that lockd knows (P17). */
  void allow(Shortcuts allowed) {
    shortcuts = allowed;
  }

  /** How many operations have needed no message. */
  long executed() {
    return executed;
  }

  /** False if the operation has to go to lockd. The caller has checked the session (P13). */
  boolean tryExecute(LockOperation operation) {
    long inode = operation.spec.inode();
    Delegation delegation = operation.spec.flock() ? null : delegations.get(inode);
    if (delegation == null) {
      return false;
    }
    Set<Whose> owners = delegation.owners;
    owners.removeIf(owner -> held.size(owner) == 0);
    if (!hasRoom(owners)
        || (rules.checksConflicts()
            && owners.stream().anyMatch(it -> held.blocks(it, operation)))) {
      pause(inode);
      giveBack(inode);
      return false;
    }
    owners.add(operation.spec.key());
    operation.since = delegation.at.before(1);
    held.onExecuted(operation, delegation.at);
    executed++;
    return true;
  }

  /** The operation has its id, and goes to lockd. Decides whether it asks for the delegation. */
  void onSending(LockOperation operation, LockRequests requests) {
    long inode = operation.spec.inode();
    if (operation.spec.flock() || !shortcuts.mayHold()) {
      return;
    }
    Use use = use(inode);
    if (rules.asksAlone()) {
      use.asking = 0;
    }
    if (++use.operations >= rules.operationsToAsk()) {
      use.operations = 0;
      operation.asksDelegation =
          agent.clock().nowNs() - use.pausedUntilNs >= 0
              && delegations.size() < FILES_MAX
              && !returning.containsKey(inode)
              && (requests.isAloneOnFile(operation) || !rules.asksAlone());
      use.asking = operation.asksDelegation ? operation.id : 0;
    }
  }

  /** lockd has executed the operation, and delegated its file. It will recall an unused grant. */
  void onGranted(LockOperation operation, LockdPosition at) {
    long inode = operation.spec.inode();
    Set<Whose> owners = held.fcntlOwners(inode);
    if (use(inode).asking == operation.id && hasRoom(owners)) {
      shortcuts.tryHold(() -> {
        delegations.put(inode, new Delegation(operation.id, at, owners));
        publish();
        return true;
      });
    }
  }

  void onRecall(RecallLocks recall) {
    long inode = recall.getInode();
    if (recall.getContended()) {
      pause(inode);
    }
    if (rules.recallVoidsGrant()) {
      use(inode).asking = 0;
    }
    if (delegations.containsKey(inode)) {
      giveBack(inode);
    } else if (!returning.containsKey(inode)) {
      ReturnedDelegation.Builder unused =
          ReturnedDelegation.newBuilder().setInode(inode).setId(recall.getId());
      send(
          ReclaimLocks.newBuilder().setLockdTerm(recall.getLockdTerm()).setReturned(unused).build(),
          _ -> {});
    }
  }

  /** A new lockd, or a new session, knows no delegation. */
  void clear() {
    if (rules.endsWithTerm()) {
      delegations.clear();
    }
    returning.clear();
    publish();
  }

  private void giveBack(long inode) {
    Delegation delegation = delegations.remove(inode);
    ReclaimLocks report =
        ReclaimLocks.newBuilder()
            .setLockdTerm(delegation.at.term())
            .setReturned(
                ReturnedDelegation.newBuilder().setInode(inode).setId(delegation.id).setUsed(true))
            .addAllLocks(held.messages(delegation.owners))
            .build();
    returning.put(inode, report);
    sendUntilConfirmed(inode, report);
  }

  private void sendUntilConfirmed(long inode, ReclaimLocks report) {
    if (report.equals(returning.get(inode))) {
      send(
          report,
          confirmed -> {
            if (confirmed) {
              returning.remove(inode, report);
              publish();
            } else {
              agent.schedule(RETRY_NS, () -> sendUntilConfirmed(inode, report));
            }
          });
    }
  }

  private void send(ReclaimLocks report, Consumer<Boolean> then) {
    lockd.call(
        Request.newBuilder().setReclaimLocks(report).build(),
        times.memberCallNs(),
        (reply, payload) -> {
          payload.release();
          agent.deliver(() -> then.accept(Replies.isOk(reply)));
        });
  }

  private boolean hasRoom(Set<Whose> owners) {
    return owners.stream().mapToInt(held::size).sum() < RANGES_MAX;
  }

  private void pause(long inode) {
    use(inode).pausedUntilNs = agent.clock().nowNs() + rules.pauseNs();
  }

  private Use use(long inode) {
    Use use = uses.computeIfAbsent(inode, _ -> new Use(agent.clock().nowNs()));
    if (uses.size() > FILES_MAX) {
      uses.remove(uses.keySet().iterator().next());
    }
    return use;
  }
}
