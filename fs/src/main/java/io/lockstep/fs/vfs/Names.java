package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.Clock;
import io.lockstep.core.Outcome;
import io.lockstep.core.Pool;
import io.lockstep.core.Times;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.Shortcuts;
import io.lockstep.fs.names.NameCache;
import io.lockstep.fs.names.PendingLookup;
import io.lockstep.replication.session.SessionClock;
import io.lockstep.wire.SessionEvents;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.RecallNames;
import io.lockstep.wire.message.ReleaseNames;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetEpoch;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Answers for names and attributes from the {@link NameCache} while the directory leases are valid
 * (P14). The life of a lease counts from the moment at which the last renewal was sent (P13). A
 * recalled directory is dropped at once, on the thread that receives the recall.
 *
 * <p>The kernel may keep cached attributes, too. It drops them before their lease is released, and
 * before a change of this mount is answered.
 *
 * <p>A new lockd knows no directory leases. The mount drops all of its own before it reports to
 * that lockd.
 *
 * <p>Guarded by the lock of its {@link NameCache}, and volatile fields.
 */
public final class Names implements SessionEvents {
  /** With the default heap, a directory of 210,000 entries fits with its attributes. */
  private static final long CACHE_BYTES = Pool.CACHED_NAMES.capacity();

  /** How long the kernel keeps attributes: a mount that is stopped cannot take them back. */
  static final long LENT_NS = TimeUnit.SECONDS.toNanos(1);

  /** Leaves time to report a read, and to empty a full cache, within an hour (P61). */
  private static final long CACHED_NS_MAX = TimeUnit.MINUTES.toNanos(50);

  private final NameCache cache;
  private final UnsentReads reads = new UnsentReads();
  private final DirectoriesInUse inUse = new DirectoriesInUse();
  private final Clock clock;
  private final SessionClock life;
  private final long holderLifeNs;
  private final Consumer<Request> tell;
  private final @Nullable ChangeQueue queue;
  private volatile LongConsumer kernel = _ -> {};
  private volatile Shortcuts shortcuts = Shortcuts.ALL;
  private volatile long term;
  private volatile long tagsVersion;
  private volatile long expiredNs;

  /**
   * @param tell sends to lockd without waiting; lockd asks again for what gets lost
   * @param queue takes the changes that the mount answers itself (P18); null = it answers none
   */
  public Names(Clock clock, Times times, Consumer<Request> tell, @Nullable ChangeQueue queue) {
    this(clock, times, tell, queue, new NameCache(CACHE_BYTES));
  }

  Names(
      Clock clock,
      Times times,
      Consumer<Request> tell,
      @Nullable ChangeQueue queue,
      NameCache cache) {
    this.cache = cache;
    this.clock = clock;
    this.expiredNs = clock.nowNs();
    this.life = new SessionClock(times, clock.nowNs());
    this.holderLifeNs = times.holderLifeNs();
    this.tell = tell;
    this.queue = queue;
    if (queue != null) {
      queue.listen(new QueueListener());
    }
  }

  /** Drops from the cache what the master has not confirmed. Immutable. */
  private final class QueueListener implements ChangeQueue.Listener {
    @Override
    public void onNotLeased(long directory, long lease) {
      cache.onRecall(directory, lease);
      cache.dropOutdated(kernel);
    }

    @Override
    public void onLost() {
      cache.clear(false);
      cache.dropOutdated(kernel);
    }
  }

  /** Names without a session: they keep nothing and ask for no lease. */
  static Names none(Clock clock) {
    return new Names(clock, Times.DEFAULT, _ -> {}, null);
  }

  /** How many names and directories are kept. */
  public int entries() {
    return cache.entries();
  }

  /**
   * Forgets the attributes of a file, because this mount has written it. Any thread may call; waits
   * for no request.
   */
  public void touched(long inode) {
    cache.onTouched(inode);
    cache.dropOutdated(kernel);
  }

  /** Sets what the vfs may lend and hold. Call this before its first request. */
  public void allow(Shortcuts allowed) {
    shortcuts = allowed;
  }

  Shortcuts shortcuts() {
    return shortcuts;
  }

  @Nullable ChangeQueue queue() {
    return queue;
  }

  /** Whether all cached leases are of this lockd. */
  boolean isTerm(long lockdTerm) {
    return term == lockdTerm;
  }

  /** Whether the mount may rely on its session (P13). */
  boolean isValid() {
    return life.isValid(clock.nowNs());
  }

  // ---- answers

  /** Null if the master has to be asked. */
  NameCache.@Nullable Found lookup(long parent, ByteString name) {
    return isValid() ? cache.lookup(parent, name) : null;
  }

  /** Null if the master has to be asked. */
  @Nullable Attributes attributes(long inode) {
    return isValid() ? cache.attributes(inode) : null;
  }

  /** Null if the master has to be asked. */
  @Nullable ReadDirectoryReply listing(long directory) {
    return isValid() ? cache.listing(directory) : null;
  }

  /** Whether the name is known to belong to this inode. */
  boolean hasEntry(long parent, ByteString name, long inode) {
    return isValid() && cache.hasEntry(parent, name, inode);
  }

  /** Whether the leases outlast anything that is lent now. */
  boolean mayLend() {
    return life.isValid(clock.nowNs() + holderLifeNs / 2);
  }

  /** See {@link KernelCacheTimeouts#lend}. */
  long lend(Attributes shown) {
    if (!mayLend() || !cache.tryLend(shown)) {
      return 0;
    }
    // The oldest cached entry may have had to make room.
    cache.dropOutdated(kernel);
    return Math.min(LENT_NS, holderLifeNs / 4);
  }

  /**
   * Makes the kernel drop the attributes of a file that this mount has written. It does not always
   * do so itself: not after asynchronous writes, and not if an older answer comes late.
   */
  void takeBack(long inode) {
    cache.takeBack(inode);
    cache.dropOutdated(kernel);
  }

  /** See {@link KernelCacheTimeouts#onOutdated}. */
  void onOutdated(LongConsumer drop) {
    kernel = drop;
  }

  // ---- questions

  PendingLookup ask(long directory, boolean find) {
    boolean propose = isValid();
    return cache.ask(directory, propose, propose && find);
  }

  PendingLookup askAttributes(long inode) {
    return cache.askAttributes(inode, isValid());
  }

  /** Sends a question with the leases that it proposes. */
  Reply send(MasterCalls master, PendingLookup ask, Request.Builder request) throws Outcome {
    boolean answered = false;
    try {
      request.setNamesLease(ask.lease).setFoundNamesLease(ask.foundLease);
      Reply reply = master.askAny(request.build());
      answered = true;
      return reply;
    } finally {
      if (!answered) {
        cache.onNothing(ask);
      }
    }
  }

  DirectoriesInUse inUse() {
    return inUse;
  }

  UnsentReads reads() {
    return reads;
  }

  NameCache cache() {
    return cache;
  }

  /**
   * Tells the kernel what the cache has forgotten, then lockd which leases it gave up. Call this
   * after each change of the cache.
   */
  void release() {
    List<ReleaseNames.Item> released = cache.takeReleased();
    cache.dropOutdated(kernel);
    if (!released.isEmpty()) {
      tell.accept(
          Request.newBuilder()
              .setReleaseNames(ReleaseNames.newBuilder().addAllLeases(released))
              .build());
    }
  }

  // ---- the session

  @Override
  public void onRenewed(long sentNs, long lockdTerm, List<SetEpoch> epochs) {
    if (!isValid() || lockdTerm != term) {
      cache.clear(false);
      cache.dropOutdated(kernel);
    }
    term = lockdTerm;
    // For names, a session begins with its first renewal, which tells the term.
    life.onOpened(sentNs);
    life.extend(sentNs);
    cache.releaseRemoved();
    expire();
    release();
  }

  private void expire() {
    boolean due = clock.nowNs() - expiredNs >= CACHED_NS_MAX;
    if (due) {
      expiredNs = clock.nowNs();
    }
    cache.expire(due);
  }

  @Override
  public void onPush(Push push) {
    if (push.hasRecallDelegation() && queue != null) {
      queue.giveBack(push.getRecallDelegation());
    } else if (push.hasRecallNames()) {
      onRecall(push.getRecallNames());
    } else if (push.getQuotaRoom().getTagsVersion() != 0) {
      onTags(push.getQuotaRoom().getTagsVersion());
    }
  }

  /** New files would inherit outdated tags from the cache, and escape the limit (P50). */
  private void onTags(long version) {
    if (version != tagsVersion) {
      tagsVersion = version;
      cache.clear(false);
      cache.dropOutdated(kernel);
    }
  }

  private void onRecall(RecallNames recall) {
    long directory = recall.getDirectory();
    ReleaseNames.Builder answer = ReleaseNames.newBuilder();
    if (recall.getNotice() != 0
        && inUse.keepsLease(directory, recall.getChanged(), clock.nowNs())
        && cache.tryForget(directory, recall.getChanged())) {
      answer.addKept(recall.toBuilder().clearChanged());
    } else {
      cache.onRecall(directory, recall.getLease());
      answer.addLeasesBuilder().setDirectory(directory).setLease(recall.getLease());
    }
    cache.dropOutdated(kernel);
    tell.accept(Request.newBuilder().setReleaseNames(answer).build());
  }

  @Override
  public void onSessionEnded(String reason) {
    onSessionExpired();
    if (queue != null) {
      queue.onSessionEnded();
    }
  }

  /** The session has ended, but the queued changes wait for a reclaiming session (P32). */
  public void onSessionExpired() {
    life.onEnded();
    cache.clear(true);
    cache.dropOutdated(kernel);
    if (queue != null) {
      queue.onSessionExpired();
    }
  }
}
