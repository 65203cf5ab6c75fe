package io.lockstep.simulation.cluster;

import io.lockstep.core.Agent;
import io.lockstep.lockd.server.LockdServer;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.raft.OldLog;
import io.lockstep.metadata.raft.RaftOptions;
import io.lockstep.metadata.server.LeaderGate;
import io.lockstep.metadata.server.MetadataServer;
import io.lockstep.metadata.server.MetadataServerOptions;
import io.lockstep.metadata.server.context.MasterAgents;
import io.lockstep.metadata.sets.ControllerTimes;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.RequestRouter;
import io.lockstep.wire.identity.Role;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Random;

/**
 * The process of one master, which can crash and start again: the production metadata server and
 * lockd on a model of the log. Confined to the thread of the simulation.
 */
public final class MasterNode {
  private static final long CLUSTER = 0xC1;

  private final SimHost host;
  private final SimNetwork network;
  private final Random random;
  private final Variants variants;
  private final String address;
  private final ModelRaft.Others others;
  private RaftDisk log = new RaftDisk();
  private boolean mayStop;
  private MetadataServer metadata;
  private ModelLog running;

  MasterNode(
      SimHost host,
      SimNetwork network,
      Random random,
      Variants variants,
      String address,
      ModelRaft.Others others) {
    this.address = address;
    this.others = others;
    this.host = host;
    this.network = network;
    this.random = random;
    this.variants = variants;
  }

  public SimHost host() {
    return host;
  }

  String address() {
    return address;
  }

  /** The log of the present run or, if there is none, of the last one. Null before the first. */
  ModelLog log() {
    return running;
  }

  /** The states that somebody still reads, but for the one of an automatic backup (I9). */
  int pinned() {
    return running == null
        ? 0
        : running.pins().open() - (metadata != null && metadata.isBackingUp() ? 1 : 0);
  }

  /** Whether this master leads for sure, and serves. */
  boolean isLeading() {
    return host.isUp() && metadata != null && metadata.isLeading() && running.hasLease();
  }

  void restore(long index, Restoring restoring) {
    restore(log.upTo(index), restoring);
  }

  RaftDisk backUp() {
    return log.upTo(running.appliedIndex());
  }

  void restore(RaftDisk backup, Restoring restoring) {
    host.crash();
    log.restore(backup, restoring);
    start();
  }

  /** A master's directory at one instant. Immutable. */
  public static final class Image {
    final RaftDisk disk;

    private Image(RaftDisk disk) {
      this.disk = disk;
    }
  }

  public Image image() {
    return new Image(log.copy());
  }

  /** Whether the directory of this master has all that the image has. */
  public boolean covers(Image image) {
    return log.covers(image.disk);
  }

  /** Ends the run, and puts an older directory in place. */
  public void rollBack(Image image) {
    host.time().note(host.name(), "goes back to entry " + image.disk.last());
    host.crash();
    log = image.disk.copy();
  }

  /** Whether this master may stop because of an old log. Otherwise that is a false alarm. */
  public void allowStop(boolean allowed) {
    mayStop = allowed;
  }

  private void onFailure(String what, Throwable failure) {
    if (!(failure instanceof OldLog old) || !mayStop) {
      throw new AssertionError(what, failure);
    }
    host.time().note(host.name(), "stops: " + old.getMessage());
    log.isMarkedOld |= old.isProven();
    host.after(0, "stop", host::crash);
  }

  /** Begins a run. */
  public void start() {
    host.restart();
    PeerDirectory peers =
        variants.peers.wrap(
            "master",
            network.peers(new SimNetwork.Who(host, Role.MASTER, () -> 0, null, 0, (_, _) -> {})));
    Agent queries = host.newAgent("queries");
    MasterAgents agents =
        new MasterAgents(
            host.newAgent("control"),
            host.newAgent("commit"),
            (_, task) -> queries.execute(task),
            () -> {},
            () -> {});
    MetadataServerOptions options =
        new MetadataServerOptions(
            Path.of("/nowhere"),
            CLUSTER,
            "m1",
            "simulated",
            RaftOptions.SINGLE,
            variants.timing.servers(),
            ControllerTimes.DEFAULT.withStampNs(variants.timing.stampNs()),
            1,
            1,
            variants.firstLevel);
    LockdServer lockd = variants.lockd.make(host.newAgent("lockd"), variants.timing.servers());
    try {
      metadata =
          new MetadataServer(
              options,
              peers,
              lockd,
              agents,
              events -> {
                running = new ModelLog(host, random, CLUSTER, log, events, address, others);
                running.askAtStart(peers);
                return variants.log.apply(running);
              },
              variants.controllerRules,
              this::onFailure);
      LeaderGate gate = metadata.serving(lockd, RequestRouter.builder());
      network.listen(host, Role.MASTER, address, variants.handlers.wrap(host.name(), gate));
      metadata.announce(address);
      metadata.start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
