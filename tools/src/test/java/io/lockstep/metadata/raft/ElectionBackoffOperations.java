package io.lockstep.metadata.raft;

import org.jetbrains.lincheck.datastructures.Operation;

/** One master, whose delays are all long enough to raise the timeout. */
public class ElectionBackoffOperations {
  private final ElectionBackoff backoff = new ElectionBackoff();

  public ElectionBackoffOperations() {
    backoff.onDelay(3_000_000_000L);
  }

  @Operation
  public void delay() {
    backoff.onDelay(3_000_000_000L);
  }

  @Operation
  public void tick() {
    backoff.onTick();
  }

  @Operation
  public long timeout() {
    return backoff.timeoutNs();
  }
}
