package io.lockstep.replication.session;

import io.lockstep.core.Agent;
import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.replication.losses.FullSets;
import io.lockstep.replication.losses.LostWrites;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.GrowthTerms;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The session of a mount with the master, as all its files share it: the requests to the master,
 * the agent that makes the decisions of this mount, and the time until which leases are valid
 * (P13).
 *
 * <p>Any thread may call it. Its own state is volatile.
 */
public final class MountSession {
  /** The agent fails operations at their deadline. This is extra time for an agent that is late. */
  private static final long SLACK_NS = TimeUnit.SECONDS.toNanos(3);

  private static final long REPEAT_NS = TimeUnit.MILLISECONDS.toNanos(100);

  private final Peer master;
  private final Agent agent;
  private final Times times;
  private final ReplicationOptions options;
  private final Waits waits;
  private final Counters counters = new Counters();
  private final LostWrites lostWrites = new LostWrites();
  private final FullSets fullSets = new FullSets();
  private final SessionClock life;

  private record Renewal(long sentNs, long lockdTerm) {}

  /** The last one that was answered. */
  private volatile @Nullable Renewal renewal;

  /** The newest term of lockd that has taken or refused each lease of this mount. */
  private volatile long reportedTerm;

  private volatile Clock clusterClock;
  private volatile LongPredicate replacedCtimes = _ -> false;
  private volatile IntSupplier level = () -> FeatureLevel.OLDEST_SERVED;
  private volatile ReclaimRight reclaimRight = ReclaimRight.NONE;
  private volatile int leaseBudget;
  private volatile GrowthTerms growth = GrowthTerms.getDefaultInstance();
  private final AtomicInteger generation = new AtomicInteger();

  public MountSession(
      Peer master, Agent agent, Times times, ReplicationOptions options, Waits waits) {
    this.master = master;
    this.agent = agent;
    this.clusterClock = agent.clock();
    this.times = times;
    this.options = options;
    this.waits = waits;
    this.life = new SessionClock(times, nowNs());
  }

  public LostWrites lostWrites() {
    return lostWrites;
  }

  public FullSets fullSets() {
    return fullSets;
  }

  public Times times() {
    return times;
  }

  public ReplicationOptions options() {
    return options;
  }

  public Waits waits() {
    return waits;
  }

  public Counters counters() {
    return counters;
  }

  public long nowNs() {
    return agent.clock().nowNs();
  }

  public void useClusterClock(Clock clock, LongPredicate isCtimeReplaced) {
    clusterClock = clock;
    replacedCtimes = isCtimeReplaced;
  }

  public void useLevel(IntSupplier known) {
    level = known;
  }

  /** The feature level of the cluster, as far as it is known (P19). */
  public int level() {
    return level.getAsInt();
  }

  /** The time for a change of a file (P27). */
  public long wallTimeNs() {
    return clusterClock.wallTimeNs();
  }

  /** Whether the master will replace this ctime, even by an earlier one. */
  public boolean isCtimeReplaced(long ctimeNs) {
    return replacedCtimes.test(ctimeNs);
  }

  /** How long the operation of the calling thread may still last. */
  public long operationLeftNs() {
    return waits.leftNs(times.operationNs());
  }

  /** See {@link Waits#onProgress}. */
  public void onProgress() {
    waits.onProgress();
  }

  /** The deadline of the calling thread's operation, or of one that begins now. */
  public long operationDeadlineNs() {
    return nowNs() + operationLeftNs();
  }

  /** See {@link Waits#isHard}. */
  public boolean isHard() {
    return waits.isHard();
  }

  /** How long the agent goes on with work whose failure would lose a change. */
  public long patienceNs() {
    return isHard() ? Waits.ENDLESS_NS : times.operationNs();
  }

  /** The error of a call whose change stays in doubt, so that its lease ends unclean. */
  public ErrorCode doubt() {
    return isHard() ? ErrorCode.IO_ERROR : ErrorCode.TIMED_OUT;
  }

  /** Pauses the calling thread. Returns whether it is to repeat a question that has ended so. */
  public boolean tryAwaitRepeat(ErrorCode code, long deadlineNs) {
    return isHard()
        && code == ErrorCode.TIMED_OUT
        && deadlineNs - nowNs() > REPEAT_NS
        && waits.tryPause(REPEAT_NS);
  }

  // ---- the agent

  /** Runs a task on the agent, even if its inbox is full: answers must not get lost. */
  public void run(Runnable task) {
    agent.deliver(task);
  }

  /** Runs a task on the agent after this time. */
  public Agent.Timer schedule(long delayNs, Runnable task) {
    return agent.schedule(delayNs, task);
  }

  /**
   * Blocks the thread of a caller until the agent has completed {@code future}. If the call is
   * given up, the future is cancelled, so that the agent can drop its work.
   */
  public <T> T await(CompletableFuture<T> future) throws Outcome {
    if (!waits.awaitCluster(future, waits.leftNs(times.operationNs() + SLACK_NS))
        && (waits.isGivenUp()
            ? future.cancel(false)
            : future.completeExceptionally(new Outcome(ErrorCode.TIMED_OUT, "")))) {
      throw new Outcome(ErrorCode.TIMED_OUT, "no answer within the time of an operation");
    }
    try {
      return future.join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof Outcome outcome) {
        throw outcome;
      }
      throw e;
    }
  }

  // ---- the master

  /** Calls the master or lockd. {@code onReply} runs on the agent. */
  public void ask(Request request, long timeoutNs, Consumer<Reply> onReply) {
    master.call(
        request,
        timeoutNs,
        (reply, payload) -> {
          payload.release();
          run(() -> onReply.accept(reply));
        });
  }

  /** The same for a caller's thread, which waits. Throws unless the answer is OK. */
  public Reply askAndWait(Request.Builder request) throws Outcome {
    return askAndWait(request.build(), this::run);
  }

  /** The same, where {@code sender} chooses the thread that sends. */
  public Reply askAndWait(Request request, Executor sender) throws Outcome {
    long deadlineNs = operationDeadlineNs();
    // A change must stay one request, or it could be executed twice (P11).
    boolean change = MasterClient.MUTATIONS.contains(request.getBodyCase());
    while (true) {
      CompletableFuture<Reply> answer = new CompletableFuture<>();
      long timeoutNs =
          change ? operationLeftNs() : Math.min(operationLeftNs(), times.operationNs());
      sender.execute(() -> ask(request, timeoutNs, answer::complete));
      Reply reply = await(answer);
      if (change || !tryAwaitRepeat(Replies.code(reply), deadlineNs)) {
        return Replies.orThrow(reply);
      }
    }
  }

  // ---- the life of leases

  public ReclaimRight reclaimRight() {
    return reclaimRight;
  }

  /** See {@link ReclaimRight#keepsWork}. */
  public boolean keepsWork() {
    return reclaimRight.keepsWork();
  }

  /** Call this before the first change. */
  public void useReclaimRight(ReclaimRight ofMount) {
    reclaimRight = ofMount;
  }

  /** Whether the leases that this mount holds are still valid. */
  public boolean isLeaseValid() {
    return life.isValid(nowNs());
  }

  /** How long leases are still valid, if the session has not ended. Not positive: they are not. */
  public long leaseLeftNs() {
    return life.leftNs(nowNs());
  }

  /** The master has ended the session: all leases are lost. */
  public boolean hasEnded() {
    return life.hasEnded();
  }

  public void onOpened() {
    onOpened(nowNs());
  }

  /** See {@link SessionClock#onOpened}. */
  public void onOpened(long openedNs) {
    generation.incrementAndGet();
    life.onOpened(openedNs);
  }

  /** Rises whenever a session replaces one that has ended. */
  public int generation() {
    return generation.get();
  }

  /** See {@link SessionClock#tryExtend}. */
  public boolean tryExtend(long sentNs) {
    return life.tryExtend(sentNs, nowNs());
  }

  /**
   * As {@link #tryExtend}, but a renewal in a new term counts only from {@link #onReported} on: the
   * grace period outlasts only the renewals of earlier terms (P5).
   */
  public boolean onRenewed(long sentNs, long lockdTerm) {
    renewal = new Renewal(sentNs, lockdTerm);
    return lockdTerm > reportedTerm ? isLeaseValid() : tryExtend(sentNs);
  }

  /** The lockd of this term knows all leases that this mount still holds. */
  public void onReported(long lockdTerm) {
    reportedTerm = lockdTerm;
    Renewal last = renewal;
    if (last != null && last.lockdTerm <= lockdTerm) {
      tryExtend(last.sentNs);
    }
  }

  /** The term of the newest lockd that knows all leases that this mount holds. */
  public long reportedTerm() {
    return reportedTerm;
  }

  /** As {@link #tryExtend}, after all earlier leases were given up. */
  public void beginAnew(long sentNs) {
    life.extend(sentNs);
  }

  public void onEnded() {
    life.onEnded();
  }

  /** How many leases the mount may keep unused (P20). */
  public int leaseBudget() {
    return leaseBudget;
  }

  public void onLeaseBudget(int leases) {
    leaseBudget = leases;
  }

  /** How files may grow (P26), as the master has last told. */
  public GrowthTerms growth() {
    return growth;
  }

  public void onGrowthTerms(GrowthTerms terms) {
    growth = terms;
    fullSets.onTold(terms.getNearlyFullSetsList());
  }
}
