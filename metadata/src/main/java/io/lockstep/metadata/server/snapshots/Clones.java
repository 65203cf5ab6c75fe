package io.lockstep.metadata.server.snapshots;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.CloneRecords;
import io.lockstep.metadata.catalogue.PlacementOperations;
import io.lockstep.metadata.namespace.Cloning;
import io.lockstep.metadata.server.context.FanOut;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sets.Daemon;
import io.lockstep.metadata.server.sets.Daemons;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.metadata.server.sets.Volumes;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdoptConfig;
import io.lockstep.wire.message.AdvanceClone;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeRecord;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the steps of each clone that is under way, and has the daemons make the replicas and copies
 * that a step asks for ({@link Cloning}). All progress is in the log, so a new leader simply does
 * the next step.
 *
 * <p>The new sets have no controller before the clone is done. Each copy needs all members, and is
 * durable on all before it counts. So a daemon that restarts has missed nothing: the clone waits
 * until it can share blocks again, and logs its new run as in step.
 *
 * <p>Confined to the master agent.
 */
public final class Clones {
  private static final Logger LOG = LoggerFactory.getLogger(Clones.class);
  private static final int ROWS_PER_ENTRY = 256;
  private static final int SETS_AT_ONCE = 32;
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(500);

  /**
   * Long enough for a machine to restart. Then the clone tries with what there is, and may fail.
   */
  private static final long AWAIT_NS = TimeUnit.MINUTES.toNanos(10);

  private final MasterContext ports;
  private final Volumes volumes;
  private final ReplicaSets board;
  private final MasterSettler settler;
  private final Daemons daemons;

  /** The new volumes that have a {@link Run}. */
  private final Set<Long> running = new HashSet<>();

  public Clones(
      MasterContext ports,
      Volumes volumes,
      ReplicaSets board,
      MasterSettler settler,
      Daemons daemons) {
    this.ports = ports;
    this.volumes = volumes;
    this.board = board;
    this.settler = settler;
    this.daemons = daemons;
  }

  /** Called about every half second for each clone that is under way. */
  public void tick(CloneRecord clone) {
    if (running.contains(clone.getNewVolume())) {
      return;
    }
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(clone.getNewVolume()));
    Map<Long, SetConfig> twins =
        volume == null ? null : ports.catalogue(catalogue -> twins(catalogue, volume));
    if (twins == null) {
      return;
    }
    LOG.info("volume {}: clone of '{}' is {}", volume.getName(), clone.getName(), clone.getPhase());
    Run run = new Run(volume, twins);
    running.add(volume.getVolume());
    if (clone.getPhase() == CloneRecord.Phase.PREPARING) {
      volumes.ensureReplicas(volume, run::onEnsured);
    } else if (clone.getPhase() == CloneRecord.Phase.COPYING) {
      RareBranch.CLONE_RESUMED.reach();
      run.awaitMembers(AdvanceClone.newBuilder());
    } else {
      run.log(AdvanceClone.newBuilder());
    }
  }

  /** The sets of a new volume, by the sets of its origin. Null if the clone has ended. */
  private static @Nullable Map<Long, SetConfig> twins(Catalogue catalogue, VolumeRecord volume) {
    VolumeRecord origin = catalogue.volume(volume.getOrigin());
    if (origin == null || volume.getState() != VolumeRecord.State.CLONING) {
      return null;
    }
    Map<Long, SetConfig> twins = new LinkedHashMap<>();
    CloneRecords.twinSets(origin, volume)
        .forEach((source, twin) -> twins.put(source, Catalogue.config(catalogue.set(twin))));
    return twins;
  }

  /** One clone under one leader. Confined to the master agent. */
  private final class Run {
    private final VolumeRecord volume;
    private final Map<Long, SetConfig> twins;
    private CopyRounds rounds;

    /** Since when a member is missing; null = none is. */
    private @Nullable Long missingSinceNs;

    Run(VolumeRecord volume, Map<Long, SetConfig> twins) {
      this.volume = volume;
      this.twins = twins;
      forgetFailures();
    }

    private void forgetFailures() {
      rounds = new CopyRounds(ports, board, settler, twins::get);
    }

    void onEnsured(Reply reply) {
      log(AdvanceClone.newBuilder().setFailure(Replies.isOk(reply) ? "" : reply.getMessage()));
    }

    void log(AdvanceClone.Builder step) {
      step.setVolume(volume.getVolume()).setRowsMax(ROWS_PER_ENTRY).setBatches(true);
      ports.log(LogOperation.newBuilder().setAdvanceClone(step), this::onLogged);
    }

    private void onLogged(Reply reply) {
      CloneRecord clone = reply.getClone().getClone();
      if (!Replies.isOk(reply)) {
        // If the clone is still under way, the next tick begins another run.
        running.remove(volume.getVolume());
      } else if (!Cloning.isUnderWay(clone)) {
        LOG.info(
            "volume {}: clone is {} {}", volume.getName(), clone.getPhase(), clone.getFailure());
        running.remove(volume.getVolume());
      } else if (reply.getClone().getCopiesCount() == 0) {
        log(AdvanceClone.newBuilder());
      } else {
        rounds.run(reply.getClone().getCopiesList(), this::onCopied);
      }
    }

    private void onCopied(CopyRounds.Round round) {
      AdvanceClone.Builder next = AdvanceClone.newBuilder().addAllWhole(round.whole());
      if (!round.failure().isEmpty()) {
        log(next.setFailed(round.broken().getFirst()).setFailure(round.failure()));
      } else if (round.broken().isEmpty()) {
        log(next);
      } else {
        awaitMembers(next);
      }
    }

    /** Logs the step when all members are there and know their configuration. */
    void awaitMembers(AdvanceClone.Builder step) {
      VolumeRecord now = ports.catalogue(catalogue -> catalogue.volume(volume.getVolume()));
      VolumeRecord origin = ports.catalogue(catalogue -> catalogue.volume(volume.getOrigin()));
      if (now == null || now.getState() != VolumeRecord.State.CLONING || origin == null) {
        running.remove(volume.getVolume());
        return;
      }
      boolean ready = twins.keySet().stream().allMatch(this::isReady);
      if (ready && missingSinceNs != null) {
        missingSinceNs = null;
        forgetFailures();
      } else if (!ready && missingSinceNs == null) {
        RareBranch.CLONE_WAITS_FOR_MEMBER.reach();
        LOG.info(
            "volume {}: clone waits for the replicas of {}", volume.getName(), origin.getName());
        missingSinceNs = ports.nowNs();
      }
      if (ready || ports.nowNs() - missingSinceNs >= AWAIT_NS) {
        FanOut.run(twins.keySet(), SETS_AT_ONCE, this::nameNewRuns, reply -> onNamed(step, reply));
      } else {
        ports.after(POLL_NS, () -> awaitMembers(step));
      }
    }

    private void onNamed(AdvanceClone.Builder step, Reply reply) {
      if (Replies.isOk(reply)) {
        log(step);
      } else {
        running.remove(volume.getVolume());
      }
    }

    private boolean isReady(long origin) {
      SetConfig source = board.config(origin);
      return source != null
          && source.open()
          && twins.get(origin).members().stream().allMatch(member -> isReady(member, source));
    }

    private boolean isReady(Member member, SetConfig source) {
      Member donor = source.memberOn(member.daemon());
      return daemons.isAlive(member.daemon(), ports.nowNs())
          && (donor == null || donor.equals(inStep(donor)));
    }

    private Member inStep(Member member) {
      Daemon daemon = daemons.get(member.daemon());
      return daemon == null ? member : member.with(MemberMode.RW, daemon.incarnation());
    }

    private void nameNewRuns(long origin, Consumer<Reply> then) {
      SetConfig config = twins.get(origin);
      List<Member> members = config.members().stream().map(this::inStep).toList();
      if (members.equals(config.members())) {
        tellMembers(config, then);
        return;
      }
      SetConfig next = config.next(members);
      ports.log(
          PlacementOperations.change(
              config.epoch(), next, "a member has restarted during the clone"),
          reply -> {
            if (Replies.isOk(reply)) {
              RareBranch.CLONE_TAKES_RESTARTED_MEMBER.reach();
              twins.put(origin, next);
              forgetFailures();
              tellMembers(next, then);
            } else {
              then.accept(reply);
            }
          });
    }

    /** A member that misses this fails its next copy, and is told again. */
    private void tellMembers(SetConfig config, Consumer<Reply> then) {
      AdoptConfig.Builder adopt =
          AdoptConfig.newBuilder().setConfig(Convert.message(config, daemons.addresses()));
      Request request = Request.newBuilder().setAdoptConfig(adopt).build();
      ports.askAll(
          config.members(),
          _ -> request,
          ports.times().memberCallNs(),
          _ -> then.accept(Replies.OK));
    }
  }
}
