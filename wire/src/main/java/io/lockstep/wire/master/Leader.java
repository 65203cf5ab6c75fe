package io.lockstep.wire.master;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Check;
import java.util.List;
import java.util.stream.Stream;

/**
 * Remembers which master to ask. After a failure this is the leader that the refusal named, or else
 * the next master in the list. A master that has just let a request time out loses its turn: it may
 * hang, and each try there would cost the whole time again. Guarded by its own lock.
 */
public final class Leader {
  private final Object lock = new Object();

  @GuardedBy("lock")
  private List<String> addresses;

  @GuardedBy("lock")
  private String current;

  @GuardedBy("lock")
  private int turn;

  /** The master that did not answer last, and until when it is passed over. */
  @GuardedBy("lock")
  private String silent = "";

  @GuardedBy("lock")
  private long silentUntilNs;

  /** The master that has last renewed the session, and when. */
  @GuardedBy("lock")
  private String renewer = "";

  @GuardedBy("lock")
  private long renewedNs;

  public Leader(List<String> addresses) {
    Check.that(!addresses.isEmpty(), "no master address is given");
    this.addresses = List.copyOf(addresses);
    this.current = this.addresses.getFirst();
  }

  /**
   * Learns the addresses of all masters from one of them; none = it knows only itself.
   *
   * @return whether they have changed
   */
  public boolean onMasters(List<String> all) {
    synchronized (lock) {
      boolean changed = !all.isEmpty() && !all.equals(addresses);
      addresses = changed ? List.copyOf(all) : addresses;
      return changed;
    }
  }

  /** Adds addresses at which an operator says that masters are now. */
  void alsoTry(List<String> more) {
    synchronized (lock) {
      if (!addresses.containsAll(more)) {
        addresses = Stream.concat(more.stream(), addresses.stream()).distinct().toList();
      }
    }
  }

  List<String> addresses() {
    synchronized (lock) {
      return addresses;
    }
  }

  public String current() {
    synchronized (lock) {
      return current;
    }
  }

  void onRenewed(String address, long nowNs) {
    synchronized (lock) {
      renewer = address;
      renewedNs = nowNs;
    }
  }

  boolean hasRenewedSince(String address, long sinceNs) {
    synchronized (lock) {
      return renewer.equals(address) && renewedNs - sinceNs > 0;
    }
  }

  /** Passes over {@code tried} until then, unless another master names it as the leader. */
  void onSilence(String tried, long untilNs) {
    synchronized (lock) {
      silent = tried;
      silentUntilNs = untilNs;
    }
  }

  /** Whether a master was still passed over at that time, or later. */
  boolean wasSilentSince(long sinceNs) {
    synchronized (lock) {
      return !silent.isEmpty() && silentUntilNs - sinceNs > 0;
    }
  }

  /**
   * {@code tried} did not answer, or is not the leader. Does nothing if another call has already
   * changed the master to ask.
   *
   * @param hint the address of the leader, if the refusal named it; else empty
   * @return false if the new master is only the next in the list, so that a pause is needed
   */
  public boolean onFailure(String tried, String hint, long nowNs) {
    synchronized (lock) {
      if (!current.equals(tried)) {
        return true;
      }
      if (!hint.isEmpty() && !hint.equals(tried)) {
        current = hint;
        return true;
      }
      turn = (turn + 1) % addresses.size();
      if (addresses.get(turn).equals(silent) && nowNs - silentUntilNs < 0) {
        turn = (turn + 1) % addresses.size();
      }
      current = addresses.get(turn);
      return false;
    }
  }
}
