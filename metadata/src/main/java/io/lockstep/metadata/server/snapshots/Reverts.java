package io.lockstep.metadata.server.snapshots;

import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdvanceRevert;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.HashSet;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the steps of each revert that is under way, and has the members make the copies that a step
 * asks for ({@link Reverting}). All progress is in the log, so a new leader simply does the next
 * step. Confined to the master agent.
 */
public final class Reverts {
  private static final Logger LOG = LoggerFactory.getLogger(Reverts.class);
  private static final int ROWS_PER_ENTRY = 256;

  private final MasterContext ports;
  private final ReplicaSets board;
  private final MasterSettler settler;

  /** The volumes that have a {@link Run}. */
  private final Set<Long> running = new HashSet<>();

  public Reverts(MasterContext ports, ReplicaSets board, MasterSettler settler) {
    this.ports = ports;
    this.board = board;
    this.settler = settler;
  }

  /** Called about every half second for each revert that is under way. */
  public void tick(VolumeRecord volume, RevertRecord revert) {
    if (running.add(volume.getVolume())) {
      LOG.info(
          "volume {}: revert to '{}' is {}", volume.getName(), revert.getName(), revert.getPhase());
      new Run(volume, revert.getRequestId()).log(AdvanceRevert.newBuilder());
    }
  }

  /** One revert under one leader. Confined to the master agent. */
  private final class Run {
    private final VolumeRecord volume;
    private final long requestId;
    private final CopyRounds rounds = new CopyRounds(ports, board, settler, board::config);

    Run(VolumeRecord volume, long requestId) {
      this.volume = volume;
      this.requestId = requestId;
    }

    void log(AdvanceRevert.Builder step) {
      step.setVolume(volume.getVolume())
          .setRequestId(requestId)
          .setRowsMax(ROWS_PER_ENTRY)
          .setBatches(true);
      ports.log(LogOperation.newBuilder().setAdvanceRevert(step), this::onLogged);
    }

    private void onLogged(Reply reply) {
      RevertRecord revert = reply.getRevert().getRevert();
      if (!Replies.isOk(reply)) {
        // If the revert is still under way, the next tick begins another run.
        running.remove(volume.getVolume());
      } else if (!Reverting.isUnderWay(revert)) {
        LOG.info(
            "volume {}: revert is {} {}", volume.getName(), revert.getPhase(), revert.getFailure());
        running.remove(volume.getVolume());
      } else if (reply.getRevert().getCopiesCount() == 0) {
        log(AdvanceRevert.newBuilder());
      } else {
        rounds.run(reply.getRevert().getCopiesList(), this::onCopied);
      }
    }

    private void onCopied(CopyRounds.Round round) {
      AdvanceRevert.Builder next = AdvanceRevert.newBuilder().addAllWhole(round.whole());
      if (!round.failure().isEmpty()) {
        next.setFailedFile(round.broken().getFirst().getFile()).setFailure(round.failure());
      }
      log(next);
    }
  }
}
