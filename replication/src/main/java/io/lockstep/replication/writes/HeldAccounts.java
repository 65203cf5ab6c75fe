package io.lockstep.replication.writes;

import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.posix.AccountIds;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The accounts in which a file's bytes count, as far as this mount knows (P50). A segment shares
 * them with its file. Guarded by its atomic and volatile fields.
 */
public final class HeldAccounts {
  private volatile AtomicReference<AccountIds> ids = new AtomicReference<>(AccountIds.NONE);

  public AccountIds get() {
    return ids.get();
  }

  /** Returns whether they have changed. Ignores a segment, and attributes that lack an owner. */
  public boolean take(Attributes file) {
    if (file.getSegment() || !file.hasCtime()) {
      return false;
    }
    AccountIds next = AccountIds.of(file);
    return !ids.getAndSet(next).equals(next);
  }

  void set(AccountIds next) {
    ids.set(next);
  }

  /** Takes the master's answer, unless this mount has learned other accounts since it has asked. */
  void onAnswer(AccountIds asked, AccountIds answered) {
    ids.updateAndGet(now -> now.equals(asked) ? answered : now);
  }

  public void shareWith(HeldAccounts file) {
    ids = file.ids;
  }
}
