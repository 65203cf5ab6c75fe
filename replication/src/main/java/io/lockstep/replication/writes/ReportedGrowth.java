package io.lockstep.replication.writes;

import io.lockstep.wire.posix.AccountIds;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Adds up by how much files had grown when the mount reported them to the master. The room of a
 * quota may lack the reports that were under way while it was asked for. Guarded by its atomic
 * fields.
 */
public final class ReportedGrowth {
  private final AtomicLong sentBytes = new AtomicLong();
  private final AtomicLong answeredBytes = new AtomicLong();
  private final Map<Long, ReportedGrowth> byAccount = new ConcurrentHashMap<>();

  /** The part that concerns one account (P50), from now until {@link #forget}. */
  public ReportedGrowth of(long account) {
    return byAccount.computeIfAbsent(account, _ -> new ReportedGrowth());
  }

  public void forget(long account) {
    byAccount.remove(account);
  }

  public long sentBytes() {
    return sentBytes.get();
  }

  /** The part of {@link #sentBytes} that each later request finds at the master. */
  public long answeredBytes() {
    return answeredBytes.get();
  }

  Report begin() {
    return new Report();
  }

  /** One message to the master. Confined to the replication agent. */
  final class Report {
    private final Map<ReportedGrowth, Long> sent = new HashMap<>();

    void onSending(AccountIds ids, long bytes) {
      add(ReportedGrowth.this, bytes);
      if (!byAccount.isEmpty()) {
        ids.all().stream()
            .map(byAccount::get)
            .filter(Objects::nonNull)
            .forEach(part -> add(part, bytes));
      }
    }

    private void add(ReportedGrowth sum, long bytes) {
      sum.sentBytes.addAndGet(bytes);
      sent.merge(sum, bytes, Long::sum);
    }

    void onAnswered() {
      sent.forEach((sum, bytes) -> sum.answeredBytes.addAndGet(bytes));
    }
  }
}
