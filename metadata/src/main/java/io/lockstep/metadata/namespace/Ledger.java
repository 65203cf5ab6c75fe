package io.lockstep.metadata.namespace;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.AccountRecord;
import io.lockstep.wire.message.LedgerRecord;
import io.lockstep.wire.posix.AccountIds;
import io.lockstep.wire.posix.AccountIds.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Writes the accounts of one volume (P50). They exist only while the volume has a limit for a user,
 * a group or a directory.
 *
 * <p>After each operation of the log, an account is the sum of the charges of the inodes that name
 * it. For users and groups, only the inodes below the cursor of the first count are in that sum.
 * The account of a directory exists as long as its limit, and begins with a tag that no inode has.
 *
 * <p>Confined to one {@link Change}.
 */
final class Ledger {
  private final KvTransaction state;
  private final long volume;
  private final Map<Long, Usage> unsaved = new TreeMap<>();
  private LedgerRecord record;

  Ledger(KvTransaction state, long volume) {
    this.state = state;
    this.volume = volume;
    this.record = accounts().ledger();
  }

  Accounts accounts() {
    return new Accounts(state, volume);
  }

  LedgerRecord record() {
    return record;
  }

  void put(LedgerRecord.Builder next) {
    record = next.build();
    state.put(KeyLayout.ledger(volume), record.toByteArray());
  }

  boolean isKept() {
    return record.getLimits() > 0;
  }

  /** An inode has changed, or was created or deleted. */
  void move(long inode, Charge before, Charge after) {
    if (isKept()) {
      boolean counted = inode < record.getCountedBelow();
      add(before.ids(), Usage.NONE.minus(before.usage()), counted);
      add(after.ids(), after.usage(), counted);
    }
  }

  private void add(AccountIds ids, Usage more, boolean forOwners) {
    for (long account : ids.all()) {
      if (forOwners || Kind.DIRECTORY.has(account)) {
        unsaved.merge(account, more, Usage::plus);
      }
    }
  }

  void save() {
    unsaved.values().removeIf(Usage.NONE::equals);
    unsaved.forEach((account, more) -> {
      AccountRecord before = accounts().record(account);
      if (!Kind.DIRECTORY.has(account) || before.getDirectory() != 0) {
        store(
            account,
            before.toBuilder()
                .setFiles(before.getFiles() + more.inodes())
                .setBytes(before.getBytes() + more.bytes())
                .build());
      }
    });
    unsaved.clear();
  }

  /** Stores an account with new limits. That of a directory ends with its last limit. */
  void setLimits(long account, AccountRecord next) {
    int more = (hasLimit(next) ? 1 : 0) - (hasLimit(accounts().record(account)) ? 1 : 0);
    boolean ofDirectory = Kind.DIRECTORY.has(account);
    store(account, ofDirectory && !hasLimit(next) ? AccountRecord.getDefaultInstance() : next);
    put(
        record.toBuilder()
            .setLimits(record.getLimits() + more)
            .setDirectories(record.getDirectories() + (ofDirectory ? more : 0)));
  }

  static boolean hasLimit(AccountRecord account) {
    return account.getMaxBytes() != 0 || account.getMaxFiles() != 0;
  }

  private void store(long account, AccountRecord next) {
    if (next.equals(AccountRecord.getDefaultInstance())) {
      state.delete(KeyLayout.account(volume, account));
    } else {
      state.put(KeyLayout.account(volume, account), next.toByteArray());
    }
  }

  /** One step of the first count. The cursor and the sums change in the same batch. */
  void count(int rowsMax) {
    List<Inode> inodes = new ArrayList<>();
    VolumeInodes.of(state, volume)
        .scan(
            KeyLayout.inode(record.getCountedBelow()),
            Keys.endOf(KeyLayout.INODE),
            (_, value) -> inodes.add(Inode.decode(value)) && inodes.size() <= rowsMax);
    inodes.stream()
        .limit(rowsMax)
        .filter(inode -> inode.volume() == volume)
        .map(Inode::charge)
        .forEach(charge -> add(charge.ids().withTag(0), charge.usage(), true));
    long next = inodes.size() > rowsMax ? inodes.get(rowsMax).id() : Accounts.ALL_COUNTED;
    put(record.toBuilder().setCountedBelow(next));
  }

  /** Deletes some rows after the last limit is gone. Returns whether none is left. */
  boolean tryClear(int rowsMax) {
    List<byte[]> keys = new ArrayList<>();
    for (byte[] prefix : List.of(KeyLayout.accounts(volume), KeyLayout.allUntagged(volume))) {
      state.scan(prefix, (key, _) -> keys.size() < rowsMax && keys.add(key));
    }
    keys.forEach(state::delete);
    if (keys.size() == rowsMax) {
      return false;
    }
    state.delete(KeyLayout.ledger(volume));
    record = LedgerRecord.getDefaultInstance();
    return true;
  }
}
