package io.lockstep.metadata.server;

import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.namespace.Cloning;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdvanceClone;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the steps of each clone that is under way, and has the daemons make the replicas and copies
 * that a step asks for ({@link Cloning}). All progress is in the log, so a new leader simply does
 * the next step.
 *
 * <p>The new set has no controller before the clone is done. Its configuration does not change, and
 * each copy needs all members. So a clone fails if one of its daemons restarts or stays away.
 *
 * <p>Confined to the master agent.
 */
final class Clones {
  private static final Logger LOG = LoggerFactory.getLogger(Clones.class);
  private static final int ROWS_PER_ENTRY = 256;

  private final MasterContext ports;
  private final MasterParts parts;

  /** By new volume. A run that is not here any more does nothing. */
  private final Map<Long, Run> runs = new HashMap<>();

  Clones(MasterContext ports, MasterParts parts) {
    this.ports = ports;
    this.parts = parts;
  }

  /** Called when this master begins or stops leading. */
  void begin() {
    runs.clear();
  }

  /** Called about every half second for each clone that is under way. */
  void tick(CloneRecord clone) {
    if (runs.containsKey(clone.getNewVolume())) {
      return;
    }
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(clone.getNewVolume()));
    SetRecord set = ports.catalogue(catalogue -> catalogue.set(clone.getNewSet()));
    if (volume == null || set == null) {
      return;
    }
    LOG.info("volume {}: clone of '{}' is {}", volume.getName(), clone.getName(), clone.getPhase());
    Run run = new Run(volume, Catalogue.config(set));
    runs.put(volume.getVolume(), run);
    if (clone.getPhase() == CloneRecord.Phase.PREPARING) {
      parts.volumes().ensureReplicas(volume, run::onEnsured);
    } else {
      run.log(AdvanceClone.newBuilder());
    }
  }

  /** One clone under one leader. Confined to the master agent. */
  private final class Run {
    private final VolumeRecord volume;
    private final SetConfig config;
    private final CopyRounds rounds;

    Run(VolumeRecord volume, SetConfig config) {
      this.volume = volume;
      this.config = config;
      this.rounds = new CopyRounds(ports, parts.board(), parts.settler(), config, this::isCurrent);
    }

    private boolean isCurrent() {
      return runs.get(volume.getVolume()) == this;
    }

    void onEnsured(Reply reply) {
      log(AdvanceClone.newBuilder().setFailure(Replies.isOk(reply) ? "" : reply.getMessage()));
    }

    void log(AdvanceClone.Builder step) {
      if (isCurrent()) {
        step.setVolume(volume.getVolume()).setRowsMax(ROWS_PER_ENTRY);
        ports.log(LogOperation.newBuilder().setAdvanceClone(step), this::onLogged);
      }
    }

    private void onLogged(Reply reply) {
      if (!isCurrent()) {
        return;
      }
      CloneRecord clone = reply.getClone().getClone();
      if (!Replies.isOk(reply)) {
        // If the clone is still under way, the next tick begins another run.
        runs.remove(volume.getVolume());
      } else if (!Cloning.isUnderWay(clone)) {
        LOG.info(
            "volume {}: clone is {} {}", volume.getName(), clone.getPhase(), clone.getFailure());
        runs.remove(volume.getVolume());
      } else if (reply.getClone().getCopiesCount() == 0) {
        log(AdvanceClone.newBuilder());
      } else {
        rounds.run(reply.getClone().getCopiesList(), this::onCopied);
      }
    }

    private void onCopied(CopyRounds.Round round) {
      AdvanceClone.Builder next = AdvanceClone.newBuilder().addAllWhole(round.whole());
      String failure = round.broken().isEmpty() ? "" : failure(round);
      if (!failure.isEmpty()) {
        next.setFailed(round.broken().get(0)).setFailure(failure);
      }
      log(next);
    }

    /** Why the clone must give up after a broken copy; empty = it tries again. */
    private String failure(CopyRounds.Round round) {
      for (Member member : config.members()) {
        Daemons.Daemon daemon = parts.daemons().get(member.daemon());
        if (daemon != null && daemon.incarnation() != member.incarnation()) {
          return daemon.name() + " has restarted, so repeat the command when it is in step";
        }
      }
      return round.failure();
    }
  }
}
