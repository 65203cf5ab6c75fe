package io.lockstep.metadata.sets;

import io.lockstep.core.ErrorCode;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;

/**
 * Tells a member that has failed from a mount with a bad path to it (P8).
 *
 * <p>If one machine alone cannot reach a member, and the master can, the member stays in step: the
 * others keep their replica, and writes of that one machine wait. The report counts if a second
 * machine makes it, too, or if no other machine has the volume mounted: then nobody shows that the
 * member is of use.
 *
 * <p>Confined to the master agent.
 */
public final class BadPaths {
  private static final long RECENT_NS = 60_000_000_000L;

  private record Complaint(String machine, long atNs) {}

  private final ControllerRules rules;
  private final Map<UUID, Complaint> complaints = new HashMap<>();

  public BadPaths(ControllerRules rules) {
    this.rules = rules;
  }

  /**
   * Whether a report counts only if the master cannot reach the member either.
   *
   * @param machine of the mount that reports; empty if it is not known yet
   * @param others whether other machines have the volume mounted
   */
  public boolean isDoubtful(
      UUID daemon, String machine, boolean others, ErrorCode code, long nowNs) {
    if (code != ErrorCode.TIMED_OUT && code != ErrorCode.DISCONNECTED) {
      return false;
    }
    complaints.values().removeIf(old -> nowNs - old.atNs > RECENT_NS);
    Complaint last =
        machine.isEmpty() ? null : complaints.put(daemon, new Complaint(machine, nowNs));
    boolean alone = last == null || last.machine.equals(machine);
    return rules.doubtsMount(others && alone);
  }
}
