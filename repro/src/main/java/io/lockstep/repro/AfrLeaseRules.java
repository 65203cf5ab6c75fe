package io.lockstep.repro;

import io.lockstep.lockd.lease.LeaseRules;
import io.lockstep.wire.message.LeaseMode;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * The locking rules of GlusterFS's bricks. Requests of one client never conflict, and overtake
 * waiting requests. Each grant is a separate object, which only an unlock or the end of the client
 * removes. Confined to the agent of its table.
 */
final class AfrLeaseRules extends LeaseRules {
  private record Place(long session, long inode) {}

  /** The granted exclusive leases. AFR's readers take no lock. */
  private final Map<Place, Set<Long>> objects = new HashMap<>();

  @Override
  public boolean ownConflicts(LeaseMode held, LeaseMode wanted) {
    return false;
  }

  @Override
  public boolean overtakes() {
    return true;
  }

  @Override
  public void onGranted(long session, long inode, long lease, LeaseMode mode) {
    if (mode == LeaseMode.EXCLUSIVE) {
      objects.computeIfAbsent(new Place(session, inode), _ -> new HashSet<>()).add(lease);
    }
  }

  @Override
  public boolean endsByRelease(long session, long inode, long lease) {
    Place place = new Place(session, inode);
    Set<Long> standing = objects.getOrDefault(place, Set.of());
    if (!standing.isEmpty()) {
      standing.remove(lease);
    }
    if (!standing.isEmpty()) {
      return false;
    }
    objects.remove(place);
    return true;
  }

  @Override
  public boolean endsIfUnknown() {
    return false;
  }
}
