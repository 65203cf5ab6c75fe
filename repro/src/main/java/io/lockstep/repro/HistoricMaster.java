package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.lockd.lease.LeaseLimits;
import io.lockstep.lockd.lease.LeaseRules;
import io.lockstep.metadata.raft.InstallRules;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.MasterSettings;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.tools.process.MasterProcess;
import java.io.IOException;
import java.util.concurrent.TimeUnit;

/** Runs a master with one decision of another system. Each returns when it serves. Immutable. */
public final class HistoricMaster {
  /** A holder keeps its lease, however long others wait. */
  private static final long NEVER_NS = TimeUnit.DAYS.toNanos(1);

  private HistoricMaster() {}

  /**
   * @param historic whether lockd follows the rules of GlusterFS's bricks
   */
  public static void start(MasterSettings settings, boolean historic, Lifetime lifetime)
      throws IOException, UserError, Outcome, InterruptedException {
    MasterProcess.Rules rules =
        new MasterProcess.Rules(
            LeaseLimits.of(Times.DEFAULT).withRecallLimitNs(NEVER_NS),
            AfrLeaseRules::new,
            InstallRules.PRODUCTION);
    MasterProcess.start(settings, historic ? rules : MasterProcess.Rules.PRODUCTION, lifetime);
  }

  /** Starts a master that installs the state of another one as {@code variant} does. */
  public static void start(MasterSettings settings, SnapshotVariant variant, Lifetime lifetime)
      throws IOException, UserError, Outcome, InterruptedException {
    MasterProcess.start(
        settings,
        new MasterProcess.Rules(
            LeaseLimits.of(Times.DEFAULT), () -> LeaseRules.PRODUCTION, variant.rules()),
        lifetime);
  }
}
