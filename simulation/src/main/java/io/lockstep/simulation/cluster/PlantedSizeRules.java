package io.lockstep.simulation.cluster;

import io.lockstep.core.SizeRules;
import io.lockstep.lockd.lease.LeaseLimits;
import io.lockstep.lockd.lease.LeaseRules;
import io.lockstep.lockd.server.LockdServer;
import io.lockstep.metadata.sets.ControllerRules;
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
    return Variants.production()
        .with(
            new CoherenceRules() {
              @Override
              public SizeRules sizes() {
                return rules;
              }
            })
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
            new ControllerRules() {
              @Override
              public SizeRules sizes() {
                return rules;
              }
            });
  }
}
