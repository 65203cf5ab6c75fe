package io.lockstep.replication.client;

import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.SharedWrites;
import io.lockstep.wire.message.AccountRoom;
import io.lockstep.wire.message.QuotaRoom;
import io.lockstep.wire.posix.AccountIds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The {@link QuotaBudget} of the volume, and one for each limited account that this mount writes to
 * (P50). The master pushes the rooms of the accounts at each renewal, so a writer that is far from
 * its limits asks nothing. Guarded by its concurrent map, and its atomic and volatile fields.
 */
final class QuotaBudgets {
  /** Beyond this, idle budgets are dropped. */
  private static final int BUDGETS_MAX = 4096;

  /** With fewer files left in an account, the log decides about each new one. */
  private static final long FILES_MARGIN = 4096;

  /** After so many renewals without a push, the limits are gone. */
  private static final int SILENT_RENEWALS_MAX = 3;

  /**
   * @param taken the newest push that the budget has taken
   */
  private record Entry(QuotaBudget budget, AtomicReference<Object> taken) {}

  private final Supplier<List<FileWrites>> files;
  private final SharedWrites writes;
  private final QuotaBudget volume;
  private final Map<Long, Entry> entries = new ConcurrentHashMap<>();

  /** A new map for each push; empty = the volume has no such limits. */
  private volatile Map<Long, AccountRoom> rooms = Map.of();

  /** Whether a budget was dropped, so that a push may lack bytes which no budget remembers. */
  private volatile boolean crowded;

  private final AtomicInteger silentRenewals = new AtomicInteger();

  /** The inodes that this mount has begun to create, ever, and up to each of three renewals. */
  private final AtomicLong created = new AtomicLong();

  private volatile List<Long> createdBefore = List.of(0L, 0L, 0L);

  QuotaBudgets(Supplier<List<FileWrites>> files, SharedWrites writes) {
    this.files = files;
    this.writes = writes;
    this.volume = new QuotaBudget(0, files, writes);
  }

  QuotaBudget volume() {
    return volume;
  }

  void onRoom(QuotaRoom room) {
    volume.onRoom(room);
    silentRenewals.set(0);
    rooms =
        room.getAccountsList().stream()
            .collect(Collectors.toMap(AccountRoom::getAccount, each -> each, (one, _) -> one));
  }

  void onRenewed() {
    createdBefore = List.of(createdBefore.get(1), createdBefore.get(2), created.get());
    if (!rooms.isEmpty() && silentRenewals.incrementAndGet() > SILENT_RENEWALS_MAX) {
      rooms = Map.of();
    }
  }

  boolean hasAccounts() {
    return !rooms.isEmpty();
  }

  private static AccountRoom roomOf(long account, Map<Long, AccountRoom> pushed) {
    AccountRoom own = pushed.get(account);
    return own != null
        ? own
        : pushed.getOrDefault(AccountIds.kind(account).any(), AccountRoom.getDefaultInstance());
  }

  /**
   * Whether a new inode may be written behind, so that the log cannot refuse it (P18). The pushed
   * room may lack the inodes of the last seconds.
   */
  boolean tryCreateBehind(AccountIds ids) {
    Map<Long, AccountRoom> pushed = rooms;
    long needed = FILES_MARGIN + created.incrementAndGet() - createdBefore.getFirst();
    return pushed.isEmpty()
        || ids.all().stream()
            .map(account -> roomOf(account, pushed))
            .noneMatch(room -> room.hasFiles() && room.getFiles() < needed);
  }

  /**
   * The budgets that limit this file. Their order is fixed, so no two calls wait for each other.
   */
  List<QuotaBudget> of(FileWrites file) {
    Map<Long, AccountRoom> pushed = rooms;
    if (pushed.isEmpty()) {
      return volume.isLimited() ? List.of(volume) : List.of();
    }
    List<QuotaBudget> all = new ArrayList<>();
    for (long account : file.accounts().get().all()) {
      AccountRoom room = roomOf(account, pushed);
      if (room.hasBytes()) {
        all.add(budget(account, room.getBytes(), pushed));
      }
    }
    all.add(volume);
    all.removeIf(budget -> !budget.isLimited());
    return all;
  }

  /** A budget takes a push only when it is used, because that reads all files of the mount. */
  @SuppressWarnings("ReferenceEquality") // Two pushes may be equal.
  private QuotaBudget budget(long account, long roomBytes, Object push) {
    Entry entry = entries.get(account);
    if (entry == null) {
      maybeDropIdle();
      entry = entries.computeIfAbsent(account, this::create);
    }
    Object before = entry.taken.get();
    if (before != push) {
      long bytes = before == null && crowded ? 0 : roomBytes;
      entry.budget.onRoom(QuotaRoom.newBuilder().setBytes(bytes).setTakesClosed(true).build());
      entry.taken.set(push);
    }
    return entry.budget;
  }

  private Entry create(long account) {
    Supplier<List<FileWrites>> own =
        () -> files.get().stream().filter(file -> file.accounts().get().has(account)).toList();
    return new Entry(new QuotaBudget(account, own, writes), new AtomicReference<>());
  }

  private void maybeDropIdle() {
    if (entries.size() < BUDGETS_MAX) {
      return;
    }
    crowded = true;
    for (long account : entries.keySet()) {
      entries.computeIfPresent(
          account,
          (_, entry) -> {
            if (!entry.budget.isIdle()) {
              return entry;
            }
            writes.reportedGrowth().forget(account);
            return null;
          });
    }
  }
}
