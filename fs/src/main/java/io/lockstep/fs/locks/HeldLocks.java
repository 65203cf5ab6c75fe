package io.lockstep.fs.locks;

import io.lockstep.core.Agent;
import io.lockstep.core.LockedRanges.Piece;
import io.lockstep.core.Pool;
import io.lockstep.core.Shares;
import io.lockstep.fs.locks.LockSpec.Whose;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.KeptLocks;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.SetLock;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongToIntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Records which locks this mount holds, and through which descriptors they were taken. The mount
 * reports them to a new lockd. If lockd refuses a lock, its descriptors fail.
 *
 * <p>Confined to the agent of its {@link FileLocks}, but for what says otherwise.
 */
final class HeldLocks {
  /** The first range of an owner takes about 550 bytes, and each further one 80. */
  private static final int OWNER_WEIGHT = 6;

  /** Beyond its share, a uid may split ranges until it holds so many times what is free. */
  private static final int SPLIT_PER_FREE_MAX = 10;

  /** The owners on one file are neighbours. */
  private final NavigableMap<Whose, OwnerLocks> owned =
      new TreeMap<>(
          Comparator.comparingLong(Whose::inode)
              .thenComparing(Whose::flock)
              .thenComparingLong(Whose::owner));

  private final Shares<Integer> byUser = new Shares<>(Pool.MOUNT_LOCKS.capacity());

  /**
   * By owner: how many operations are unanswered, plus 1 if it holds locks. Any thread may read
   * this.
   */
  private final ConcurrentHashMap<Whose, Integer> users = new ConcurrentHashMap<>();

  /** The inode of each open file through which locks were asked for. Any thread may read this. */
  private final Map<Long, Long> usedHandles = new ConcurrentHashMap<>();

  private Consumer<Whose> onChanged = _ -> {};
  private Consumer<Whose> onForgotten = _ -> {};

  /** Begins with inherited locks, and passes each change from now on to the journal (P17). */
  void inherit(
      List<KeptLocks> inherited,
      LongToIntFunction userOf,
      Consumer<KeptLocks> journal,
      Agent agent) {
    for (KeptLocks kept : inherited) {
      kept.getHandlesList().forEach(handle -> useHandle(handle, kept.getInode()));
      int user = kept.getHandlesCount() == 0 ? 0 : userOf.applyAsInt(kept.getHandles(0));
      apply(
          new Whose(kept.getInode(), kept.getFlock(), kept.getOwner()),
          user,
          mine -> mine.inherit(kept));
    }
    onChanged = key -> journal.accept(describe(key));
    // Lost locks stay in the journal until their descriptors are marked there.
    onForgotten = key -> agent.deliver(() -> onChanged.accept(key));
  }

  private KeptLocks describe(Whose key) {
    KeptLocks.Builder kept =
        KeptLocks.newBuilder().setInode(key.inode()).setFlock(key.flock()).setOwner(key.owner());
    if (owned.containsKey(key)) {
      owned.get(key).describe(kept);
    }
    return kept.build();
  }

  /** By any thread: false if no lock was asked for through this open file. */
  boolean isUsed(long handle) {
    return usedHandles.containsKey(handle);
  }

  /** By any thread. */
  void useHandle(long handle, long inode) {
    usedHandles.put(handle, inode);
  }

  /** The open file is closed. Returns the owners of what was locked through that file alone. */
  List<Whose> close(long handle) {
    List<Whose> orphans = new ArrayList<>();
    ownersOn(usedHandles.remove(handle))
        .forEach((key, mine) -> {
          if (mine.removeHandle(handle)) {
            orphans.add(key);
          }
        });
    return orphans;
  }

  /** The owners of what was locked through this open file. */
  List<Whose> lockedThrough(long handle) {
    return ownersOn(usedHandles.get(handle)).entrySet().stream()
        .filter(entry -> entry.getValue().isLockedThrough(handle))
        .map(Map.Entry::getKey)
        .toList();
  }

  private Map<Whose, OwnerLocks> ownersOn(@Nullable Long inode) {
    return inode == null
        ? Map.of()
        : owned.subMap(
            new Whose(inode, false, Long.MIN_VALUE),
            true,
            new Whose(inode, true, Long.MAX_VALUE),
            true);
  }

  /**
   * Whether the share of its uid allows the operation. An unlock needs room only if it cuts a range
   * in two, and may then exceed the share a little.
   */
  boolean hasRoom(LockOperation operation) {
    OwnerLocks mine = owned.get(operation.spec.key());
    int user = mine == null ? operation.user : mine.user;
    int ranges = mine == null ? 0 : mine.size();
    if (operation.isLock()) {
      return byUser.room(user) >= weight(ranges + 1) - weight(ranges);
    }
    return byUser.held(user) < SPLIT_PER_FREE_MAX * (byUser.capacity() - byUser.used())
        || mine == null
        || !mine.surrounds(operation.spec);
  }

  private static long weight(int ranges) {
    return ranges == 0 ? 0 : ranges + OWNER_WEIGHT;
  }

  /** By any thread: false if this owner surely has nothing on this file and asks for nothing. */
  boolean mayHold(Whose key) {
    return users.containsKey(key);
  }

  /** By any thread. */
  void use(Whose key) {
    users.merge(key, 1, Integer::sum);
  }

  void unuse(Whose key) {
    users.computeIfPresent(key, (_, count) -> count == 1 ? null : count - 1);
  }

  /** The operation has got its id and may be sent. */
  void begin(LockOperation operation) {
    update(operation, mine -> mine.begin(operation));
  }

  void onQueued(LockOperation operation, LockdPosition at) {
    update(operation, mine -> mine.onQueued(operation, at));
  }

  /** False if what it locked was taken by force before this answer came. */
  boolean onExecuted(LockOperation operation, LockdPosition at) {
    boolean[] stands = {true};
    update(operation, mine -> stands[0] = mine.onExecuted(operation, at));
    return stands[0];
  }

  /** The operation was not executed and never will be, or its outcome is unknown. */
  void onEnded(LockOperation operation) {
    update(operation, mine -> mine.onEnded(operation));
  }

  boolean isLockedBehind(Whose key, LockdPosition at) {
    OwnerLocks mine = owned.get(key);
    return mine != null && mine.isLockedBehind(at);
  }

  /** Forgets the locks of an owner, and returns the descriptors through which they were taken. */
  Set<Long> forget(Whose key) {
    return takeHandles(key, OwnerLocks::forget);
  }

  /**
   * The same for locks that were taken by force up to that position, if nothing was locked behind
   * it.
   */
  Set<Long> onTaken(Whose key, LockdPosition at) {
    return takeHandles(key, mine -> mine.onTaken(at));
  }

  private Set<Long> takeHandles(Whose key, Consumer<OwnerLocks> change) {
    OwnerLocks mine = owned.get(key);
    if (mine == null) {
      return Set.of();
    }
    Set<Long> handles = mine.handles();
    apply(key, mine.user, change);
    onForgotten.accept(key);
    return handles;
  }

  private void update(LockOperation operation, Consumer<OwnerLocks> change) {
    apply(operation.spec.key(), operation.user, change);
    onChanged.accept(operation.spec.key());
  }

  private void apply(Whose key, int user, Consumer<OwnerLocks> change) {
    OwnerLocks mine = owned.computeIfAbsent(key, _ -> new OwnerLocks(user));
    boolean wasHeld = mine.isHeld();
    byUser.giveBack(mine.user, weight(mine.size()));
    change.accept(mine);
    byUser.take(mine.user, weight(mine.size()));
    if (mine.isHeld() && !wasHeld) {
      use(key);
    } else if (wasHeld && !mine.isHeld()) {
      unuse(key);
    }
    if (mine.isOver()) {
      owned.remove(key);
    }
  }

  Collection<Whose> keys() {
    return owned.keySet().stream().filter(key -> owned.get(key).isHeld()).toList();
  }

  int size() {
    return owned.values().stream().mapToInt(OwnerLocks::size).sum();
  }

  int size(Whose key) {
    return owned.containsKey(key) ? owned.get(key).size() : 0;
  }

  Collection<Piece> pieces(Whose key) {
    return owned.containsKey(key) ? owned.get(key).pieces() : List.of();
  }

  /** Those that overlap a range. */
  List<Piece> within(LockSpec range) {
    OwnerLocks mine = owned.get(range.key());
    return mine == null ? List.of() : mine.within(range);
  }

  Set<Whose> fcntlOwners(long inode) {
    return ownersOn(inode).keySet().stream()
        .filter(key -> !key.flock())
        .collect(Collectors.toCollection(HashSet::new));
  }

  /** Whether a lock of this owner conflicts with an operation on the same file. */
  boolean blocks(Whose key, LockOperation operation) {
    return operation.isLock()
        && !key.equals(operation.spec.key())
        && owned.get(key).conflictsWith(operation);
  }

  /** The owner's first lock within this range, or null. */
  @Nullable FileLockRow find(LockSpec spec) {
    return Stream.ofNullable(owned.get(spec.key()))
        .flatMap(locks -> locks.pieces().stream())
        .filter(piece -> piece.start() < spec.end() && spec.start() < piece.end())
        .map(piece ->
            FileLockRow.newBuilder()
                .setStart(piece.start())
                .setEnd(piece.end())
                .setWrite(piece.write())
                .setPid(piece.pid())
                .build())
        .findFirst()
        .orElse(null);
  }

  /** All held locks, as messages for a new lockd. */
  List<SetLock> messages() {
    return messages(owned.keySet());
  }

  /** The same for some owners. */
  List<SetLock> messages(Set<Whose> owners) {
    List<SetLock> all = new ArrayList<>();
    for (Whose key : owners) {
      for (Piece piece : owned.containsKey(key) ? owned.get(key).tell() : List.<Piece>of()) {
        all.add(message(key, piece));
      }
    }
    return all;
  }

  static SetLock message(Whose key, Piece piece) {
    return SetLock.newBuilder()
        .setInode(key.inode())
        .setOperation(1)
        .setFlock(key.flock())
        .setOwner(key.owner())
        .setStart(piece.start())
        .setEnd(piece.end())
        .setAction(piece.write() ? LockAction.LOCK_WRITE : LockAction.LOCK_READ)
        .setPid(piece.pid())
        .build();
  }
}
