package io.lockstep.storage.server;

import io.lockstep.core.MemberMode;
import io.lockstep.storage.heal.Healer;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.Listings;
import io.lockstep.storage.server.repair.HealPacer;
import io.lockstep.storage.server.repair.HealRunner;
import io.lockstep.storage.server.replicas.AdoptedConfigs;
import io.lockstep.storage.server.replicas.MasterLink;
import io.lockstep.storage.server.replicas.TallyReports;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The running heals of a daemon: at most one for each replica. Confined to the control agent. */
final class Heals {
  private static final Logger LOG = LoggerFactory.getLogger(Heals.class);

  private final DaemonContext context;
  private final MasterLink master;
  private final TallyReports tallies;
  private final AdoptedConfigs configs;
  private final Listings listings;
  private final ReplicaLifecycle replicas;
  private final HealPacer pacer;
  private final Map<Long, HealRunner> heals = new HashMap<>();

  Heals(
      DaemonContext context,
      MasterLink master,
      TallyReports tallies,
      AdoptedConfigs configs,
      Listings listings,
      ReplicaLifecycle replicas) {
    this.context = context;
    this.master = master;
    this.tallies = tallies;
    this.configs = configs;
    this.listings = listings;
    this.replicas = replicas;
    this.pacer = new HealPacer(context);
  }

  /** By set. */
  Map<Long, HealRunner> running() {
    return heals;
  }

  /** Starts the heal of a WO member. Every RW member has adopted this epoch (P9). */
  void start(long set, long epoch) {
    Replica replica = context.replicas().get(set);
    if (replica == null || heals.containsKey(set)) {
      return;
    }
    Replica.View view = replica.view();
    if (view.epoch() != epoch
        || view.mode() != MemberMode.WO
        || view.config().readers().isEmpty()) {
      LOG.info(
          "set {}: no heal at epoch {}: own epoch is {}, mode {}",
          Long.toHexString(set),
          epoch,
          view.epoch(),
          view.mode());
      return;
    }
    boolean all = context.disks().getFirst().healRules().comparesAll(replicas.isWhole(set));
    long compared = all ? replicas.compared(set) : Healer.ALL;
    if (all) {
      replicas.onRebuild(replica);
    }
    HealRunner runner =
        new HealRunner(context, master, tallies, configs, listings, pacer, replica, compared);
    heals.put(set, runner);
    runner.start();
  }

  /** Stops the heal of another epoch. Returns whether the set had a heal, of any epoch. */
  boolean onEpoch(long set, long epoch) {
    HealRunner running = heals.get(set);
    if (running != null && running.epoch() != epoch) {
      running.stop();
      heals.remove(set);
    }
    return running != null;
  }

  void stopAll() {
    heals.values().forEach(HealRunner::stop);
  }
}
