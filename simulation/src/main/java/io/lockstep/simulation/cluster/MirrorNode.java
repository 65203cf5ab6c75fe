package io.lockstep.simulation.cluster;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.client.MasterSession;
import io.lockstep.fs.client.MountRules;
import io.lockstep.mirror.MirrorWorker;
import io.lockstep.mirror.ServiceBudget;
import io.lockstep.simulation.world.Fibers;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimLanes;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.identity.Role;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * The process of a mirror's service, which can crash and start again: one production {@link
 * MirrorWorker} after another. Confined to the thread of the simulation and the fibers of its host.
 */
public final class MirrorNode {
  private static final long PAUSE_NS = 500_000_000;

  private final SimHost host;
  private final Fibers fibers;
  private final Random random;
  private final Variants variants;
  private final List<String> failures = new ArrayList<>();

  MirrorNode(SimHost host, Fibers fibers, Random random, Variants variants) {
    this.host = host;
    this.fibers = fibers;
    this.random = random;
    this.variants = variants;
    host.crash();
  }

  public SimHost host() {
    return host;
  }

  /** Why workers have ended, unless another one had the volume. */
  public List<String> failures() {
    return failures;
  }

  /** A volume, and the way to its cluster. */
  public record Site(SimNetwork network, MasterNodes masters, String volume) {}

  public void start(Site mirror, Site source, long checkpointNs) {
    host.restart();
    host.onCrash(() -> {
      fibers.kill(host);
      host.cancelEvents();
    });
    MirrorWorker.Options options =
        new MirrorWorker.Options(
            mirror.volume,
            source.volume,
            host.name(),
            host.life(),
            variants.timing.mounts(),
            new MountRules() {},
            random,
            checkpointNs,
            new ServiceBudget());
    fibers.start(host, "mirror", () -> serve(mirror, source, options));
  }

  private void serve(Site mirror, Site source, MirrorWorker.Options options) {
    Threads threads =
        Threads.of(host, fibers::await, (name, loop) -> fibers.start(host, name, loop));
    while (true) {
      try {
        new MirrorWorker(connect(source, threads), connect(mirror, threads), threads, options)
            .run();
      } catch (Outcome e) {
        if (e.code() != ErrorCode.RESOURCE_BUSY) {
          failures.add(e.code() + " " + e.getMessage());
          host.time().note(host.name(), "has failed: " + e.code() + " " + e.getMessage());
        }
      }
      fibers.sleep(PAUSE_NS);
    }
  }

  private MasterSession connect(Site site, Threads threads) {
    MasterSession[] session = {null};
    SimNetwork.Who who =
        new SimNetwork.Who(
            host,
            Role.CLIENT,
            () -> session[0] == null ? 0 : session[0].session(),
            null,
            0,
            (_, push) -> session[0].onPush(push));
    SimLanes peers = new SimLanes(site.network.peers(who));
    session[0] =
        new MasterSession(
            site.masters.addresses(), peers, host.newAgent("mirror"), threads, random);
    return session[0];
  }
}
