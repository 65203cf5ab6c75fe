package io.lockstep.lockd.lease;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.RetryPause;
import java.util.ArrayList;
import java.util.List;

/**
 * The requests that wait for the size and times of one file.
 *
 * <p>One query to the holder is under way at a time. A request that arrives meanwhile waits for the
 * next query: the holder may have answered the current one before a write that the new request must
 * see.
 *
 * <p>Confined to the agent of its table.
 */
final class AttributeQueries {
  private record Asker(long request, long deadlineNs) {}

  private final long inode;
  private final LeaseLedger book;
  private List<Asker> asked = new ArrayList<>();
  private List<Asker> next = new ArrayList<>();

  /** The query under way, or 0. */
  private long query;

  private RetryPause repeat;

  AttributeQueries(long inode, LeaseLedger book) {
    this.inode = inode;
    this.book = book;
  }

  boolean isEmpty() {
    return asked.isEmpty() && next.isEmpty();
  }

  /** Adds a request, or refuses it with BUSY if the queue is full. */
  void add(long request, long deadlineNs) {
    if (asked.size() + next.size() >= book.limits.waitersPerInodeMax()) {
      book.emit(new LeaseEffect.AnswerAttributes(request, ErrorCode.BUSY));
      return;
    }
    next.add(new Asker(request, deadlineNs));
  }

  /** Asks the holder if a request waits and no query is under way. */
  void maybeAsk(Lease holder, long nowNs) {
    if (query != 0 || next.isEmpty()) {
      return;
    }
    asked = next;
    next = new ArrayList<>();
    query = book.nextQuery();
    repeat = RetryPause.begun(book.limits.recallPauseNs(), book.limits.recallPauseMaxNs(), nowNs);
    book.emit(new LeaseEffect.Query(holder.session, inode, holder.id, query));
  }

  /** The master now has size and times: answers the requests that came before the query. */
  void onAnswer(Lease holder, long answered, long nowNs) {
    if (answered != query || query == 0) {
      return;
    }
    query = 0;
    answer(asked);
    asked = new ArrayList<>();
    maybeAsk(holder, nowNs);
  }

  /** Answers all requests: the master's attributes are current. */
  void answerAll() {
    query = 0;
    answer(asked);
    answer(next);
    asked = new ArrayList<>();
    next = new ArrayList<>();
  }

  /** The holder is gone without an answer. The requests wait for the next one or the settle. */
  void forgetHolder() {
    query = 0;
    asked.addAll(next);
    next = asked;
    asked = new ArrayList<>();
  }

  /**
   * @param holder the exclusive holder that can be asked, or null
   */
  void onTick(Lease holder, long nowNs) {
    expire(asked, nowNs);
    expire(next, nowNs);
    if (asked.isEmpty()) {
      query = 0;
    }
    if (holder == null) {
      return;
    }
    if (query != 0 && repeat.tryRepeat(nowNs)) {
      book.emit(new LeaseEffect.Query(holder.session, inode, holder.id, query));
    }
    maybeAsk(holder, nowNs);
  }

  private void answer(List<Asker> askers) {
    for (Asker asker : askers) {
      book.emit(new LeaseEffect.AnswerAttributes(asker.request, ErrorCode.OK));
    }
  }

  private void expire(List<Asker> askers, long nowNs) {
    for (Asker asker : askers) {
      if (nowNs - asker.deadlineNs >= 0) {
        book.emit(new LeaseEffect.AnswerAttributes(asker.request, ErrorCode.LEASE_TIMEOUT));
      }
    }
    askers.removeIf(asker -> nowNs - asker.deadlineNs >= 0);
  }
}
