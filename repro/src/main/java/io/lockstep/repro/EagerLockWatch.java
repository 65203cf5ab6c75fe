package io.lockstep.repro;

import io.lockstep.core.Check.BrokenInvariant;
import io.lockstep.core.Outcome;
import io.lockstep.replication.eagerlock.EagerLock;
import io.lockstep.replication.eagerlock.EagerLockRules;
import io.lockstep.replication.eagerlock.EagerLockVariant;
import io.lockstep.replication.eagerlock.Mode;
import io.lockstep.replication.eagerlock.State;
import io.lockstep.replication.leases.EagerLockHooks;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;

/**
 * Observes the eager locks of one mount. It applies the rules of the variant, and delays at the
 * critical points. It only counts broken invariants, which would stop a production mount, because
 * AFR merely logs them and goes on. Guarded by its own atomics and concurrent maps.
 */
final class EagerLockWatch implements EagerLockHooks {
  private final EagerLockVariant variant;
  private final Delays delays;
  private final AtomicLong violations = new AtomicLong();
  private final AtomicReference<String> first = new AtomicReference<>("");
  private final AtomicLong overlapped = new AtomicLong();
  private final AtomicLong writesBegun = new AtomicLong();
  private final AtomicInteger writing = new AtomicInteger();
  private final Map<Delays.Point, AtomicLong> passed = new ConcurrentHashMap<>();
  private final Map<Long, String> states = new ConcurrentHashMap<>();

  /** The current fault of each inode's lock. Each fault is counted once, when it begins. */
  private final Map<Long, String> wrong = new ConcurrentHashMap<>();

  EagerLockWatch(EagerLockVariant variant, Delays delays) {
    this.variant = variant;
    this.delays = delays;
  }

  @Override
  public EagerLockRules rules() {
    return variant.rules();
  }

  @Override
  public void afterEvent(long inode, EagerLock lock) {
    states.put(inode, lock.state().toString());
    String now = wrongWith(lock);
    if (now.isEmpty()) {
      wrong.remove(inode);
    } else if (!now.equals(wrong.put(inode, now))) {
      violations.incrementAndGet();
      first.compareAndSet("", now + ": " + lock);
    }
  }

  private static String wrongWith(EagerLock lock) {
    try {
      lock.checkInvariant();
    } catch (BrokenInvariant e) {
      String message = e.getMessage();
      int end = message.indexOf(':');
      return "I2: " + (end < 0 ? message : message.substring(0, end));
    }
    boolean second = lock.state() == State.ACQUIRING && lock.held() == Mode.EXCLUSIVE;
    return second ? "a second lease is asked for while one is held" : "";
  }

  /** Runs the two steps of a flush, with a delay between them. */
  @Override
  public void onFlush(long inode, Events events) throws Outcome {
    pass(Delays.Point.FLUSH);
    AtomicBoolean parked = new AtomicBoolean();
    events.run(lock -> {
      parked.set(lock.state() == State.PARKED);
      return lock.onFlush();
    });
    if (!parked.get()) {
      return;
    }
    long before = writesBegun.get();
    pass(Delays.Point.WAKE);
    if (writing.get() > 0 || writesBegun.get() != before) {
      overlapped.incrementAndGet();
    }
    events.run(variant::wake);
  }

  void beginWrite() {
    pass(Delays.Point.ARRIVE);
    writesBegun.incrementAndGet();
    writing.incrementAndGet();
  }

  void endWrite() {
    writing.decrementAndGet();
  }

  private void pass(Delays.Point point) {
    long ns = draw(point);
    if (ns > 0) {
      LockSupport.parkNanos(ns);
    }
  }

  /** Counts the pass and returns the delay, for callers that must not block. */
  long draw(Delays.Point point) {
    passed.computeIfAbsent(point, _ -> new AtomicLong()).incrementAndGet();
    return delays.drawNs(point);
  }

  MountReport report() {
    Map<String, Long> passes = new TreeMap<>();
    passed.forEach((point, count) -> passes.put(point.toString(), count.get()));
    Map<String, String> locks = new TreeMap<>();
    states.forEach((inode, state) -> locks.put(Long.toUnsignedString(inode), state));
    return new MountReport(violations.get(), first.get(), passes, overlapped.get(), locks);
  }
}
