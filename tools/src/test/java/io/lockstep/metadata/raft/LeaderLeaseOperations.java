package io.lockstep.metadata.raft;

import java.util.List;
import org.jetbrains.lincheck.datastructures.Operation;

/** A leader of three, asked at an instant at which one answer is new enough. */
public class LeaderLeaseOperations {
  private static final long ELECTION_NS = 1_000;

  private final LeaderLease lease = new LeaderLease(ELECTION_NS);

  /** Starts with an answer from an earlier lead, which the next one must never count. */
  public LeaderLeaseOperations() {
    lease.begin(10);
    lease.onAnswer("b", 20);
    lease.end();
  }

  @Operation
  public void begin() {
    lease.begin(10);
  }

  @Operation
  public void end() {
    lease.end();
  }

  @Operation
  public void answered() {
    lease.onAnswer("b", 20);
  }

  @Operation
  public boolean isValid() {
    return lease.isValid(List.of("b", "c"), 30);
  }
}
