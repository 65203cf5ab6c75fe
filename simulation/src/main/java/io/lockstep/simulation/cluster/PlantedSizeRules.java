package io.lockstep.simulation.cluster;

import io.lockstep.core.SizeRules;
import io.lockstep.lockd.lease.LeaseLimits;
import io.lockstep.lockd.lease.LeaseRules;
import io.lockstep.lockd.server.LockdServer;
import io.lockstep.metadata.catalogue.KeeperRules;
import io.lockstep.replication.eagerlock.EagerLock;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.simulation.disk.SimMarkRules;

/** Gives the same rules about sizes to every process of a simulated cluster. Immutable. */
public final class PlantedSizeRules {
  private PlantedSizeRules() {}

  /** Production, but for these rules. */
  public static Variants variants(SizeRules rules) {
    LeaseRules lockd =
        new LeaseRules() {
          @Override
          public SizeRules sizes() {
            return rules;
          }
        };
    Variants variants = Variants.production();
    variants.hooks = watcher -> mount(watcher, rules);
    return variants
        .withLockd(
            (agent, times) -> new LockdServer(agent, times, LeaseLimits.of(times), () -> lockd))
        .with(
            new SimMarkRules() {
              @Override
              public SizeRules sizes() {
                return rules;
              }
            })
        .with(
            new KeeperRules() {
              @Override
              public SizeRules sizes() {
                return rules;
              }
            });
  }

  private static EagerLockHooks mount(EagerLockHooks watcher, SizeRules rules) {
    CoherenceRules coherence =
        new CoherenceRules() {
          @Override
          public SizeRules sizes() {
            return rules;
          }
        };
    return new EagerLockHooks() {
      @Override
      public CoherenceRules coherence() {
        return coherence;
      }

      @Override
      public void afterEvent(long inode, EagerLock lock) {
        watcher.afterEvent(inode, lock);
      }
    };
  }
}
