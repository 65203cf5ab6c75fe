package io.lockstep.simulation.cluster;

import io.lockstep.core.Outcome;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.simulation.world.PowerCut;
import io.lockstep.simulation.world.SimAgent;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.storage.server.ReplicaRules;
import io.lockstep.storage.server.StorageAgents;
import io.lockstep.storage.server.StorageDaemon;
import io.lockstep.storage.server.disk.StorageDaemonOptions;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.identity.Role;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/**
 * The process of a storage daemon, which can crash and start again, with a disk that outlives each
 * run. Confined to the thread of the simulation.
 */
public final class StorageNode {
  /** What a daemon keeps free on its disk. */
  public static final long RESERVE_BYTES = 1 << 20;

  private final SimHost host;
  private final SimNetwork network;
  private final SimDisk disk;
  private final Random random;
  private final Variants variants;
  private final MasterNodes masters;
  private final int number;
  private StorageDaemon daemon;
  private boolean diskMissing;
  private String machine = "";

  private boolean rolledBack;
  private boolean losesPower = true;
  private Runnable told = () -> {};

  StorageNode(
      SimHost host,
      SimNetwork network,
      SimDisk disk,
      Random random,
      Variants variants,
      MasterNodes masters,
      int number) {
    this.masters = masters;
    this.host = host;
    this.network = network;
    this.disk = disk;
    this.random = random;
    this.variants = variants;
    this.number = number;
  }

  public SimHost host() {
    return host;
  }

  public SimDisk disk() {
    return disk;
  }

  public String address() {
    return "storage:" + number;
  }

  public UUID id() {
    return new UUID(0x5707, number);
  }

  /** The daemon of the present run, or null. */
  public StorageDaemon daemon() {
    return host.isUp() ? daemon : null;
  }

  /** While its disk is missing, the daemon does not start. */
  public void diskMissing(boolean missing) {
    diskMissing = missing;
  }

  public boolean isDiskMissing() {
    return diskMissing;
  }

  /** Cuts the power, and gives the disk an earlier content. Returns the content that it had. */
  public SimDisk.Image rollBack(SimDisk.Image earlier) {
    kill(true);
    SimDisk.Image latest = disk.image(true);
    disk.restore(earlier);
    rolledBack = true;
    return latest;
  }

  /** Takes back a {@link #rollBack}. */
  public void rollForward(SimDisk.Image latest) {
    rollBack(latest);
    rolledBack = false;
  }

  /** Whether the disk was rolled back, and no master has registered its daemon since. */
  public boolean isRolledBack() {
    return rolledBack && (daemon == null || !daemon.isRegistered());
  }

  /** From its next run on, the daemon is the only one of this machine, and has its name. */
  public void nameMachine(String name) {
    machine = name;
  }

  /** Begins a run. */
  public void start() {
    if (diskMissing) {
      return;
    }
    host.restart();
    host.onCrash(this::onStopped);
    long[] incarnation = new long[1];
    PeerDirectory[] peers = new PeerDirectory[1];
    StorageAgents agents =
        new StorageAgents(
            host.newAgent("control"),
            List.of(newDiskAgent("disk0"), newDiskAgent("disk1")),
            this::onIo,
            variants.prefetches ? this::onIo : null,
            () -> {});
    StorageDaemonOptions usual = StorageDaemonOptions.of(disk.root(), masters.addresses());
    StorageDaemonOptions options =
        new StorageDaemonOptions(
            usual.directory(),
            usual.masters(),
            0,
            id(),
            machine,
            machine,
            "simulated",
            RESERVE_BYTES,
            64,
            usual.heartbeatNs(),
            variants.timing.servers().memberCallNs(),
            TimeUnit.SECONDS.toNanos(30),
            variants.upkeep);
    variants.directory.accept(disk.root());
    try {
      daemon =
          StorageDaemon.open(
              options,
              address -> peers[0].peer(address),
              agents,
              failure -> exit("ends: " + failure.getMessage()),
              new StorageDaemon.Parts(
                  _ -> variants.rows.apply(disk.openRows()),
                  variants.markRules,
                  variants.healRules,
                  ReplicaRules.PRODUCTION,
                  // Members must agree though some share what others copy.
                  variants.layers.apply(variants.copiedBlocks + (number % 2 == 0 ? 1 : 0))));
    } catch (Outcome e) {
      exit("cannot start: " + e.getMessage());
      return;
    }
    incarnation[0] = daemon.incarnation();
    peers[0] =
        variants.peers.wrap(
            "storage",
            network.peers(
                new SimNetwork.Who(
                    host, Role.STORAGE, () -> 0, id(), incarnation[0], (_, _) -> {})));
    network.listen(host, address(), variants.handlers.wrap(host.name(), daemon));
    daemon.start(address());
  }

  /** Ends the process as {@code main} does, but only after the current step. */
  private void exit(String reason) {
    host.time().note(host.name(), reason);
    int life = host.life();
    host.time()
        .at(
            host.time().nowNs(),
            "exit",
            () -> {
              if (host.isUp() && host.life() == life) {
                kill(false);
              }
            });
  }

  private SimAgent newDiskAgent(String name) {
    SimAgent agent = host.newAgent(name);
    if (variants.readsAtOnce) {
      disk.cache().use();
      agent.lend(disk.cache()::runOnLoan);
    }
    return agent;
  }

  private void onIo(Runnable task) {
    long takesNs = disk.syncNs() / 2 + (long) (random.nextDouble() * disk.syncNs());
    host.after(takesNs, "io", () -> disk.cache().runBlocking(task));
  }

  /** Kills the process. Its unsynced writes stay in memory, or may be lost with the power. */
  public void kill(boolean power) {
    losesPower = power;
    host.crash();
    losesPower = true;
  }

  /** A power cut that leaves nothing to chance: it undoes every change that was not synced. */
  public void killLosingUnsynced() {
    kill(false);
    disk.restore(disk.image(false));
  }

  /** Stops the process in order. With {@code power}, its machine is then switched off at once. */
  public void stop(boolean power) {
    if (daemon() == null) {
      return;
    }
    try {
      daemon.close();
      kill(power);
    } catch (PowerCut _) {
      kill(true);
    }
  }

  /** Sets the listener that runs after each end of a run. */
  public void onStop(Runnable listener) {
    told = listener;
  }

  private void onStopped() {
    rolledBack = isRolledBack();
    daemon = null;
    disk.onProcessEnded();
    if (losesPower) {
      disk.onPowerLost();
    }
    told.run();
  }
}
