package io.lockstep.tools.health;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.OwnCalls;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.TransferLead;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a leader pass the lead on before it stops, or when its disk is slow: Ratis commits nothing
 * that the leader has not flushed. Immutable.
 *
 * @param master of this process
 */
public record LeadershipTransfer(RequestHandler master) {
  /** So many probes in a row decide. */
  static final int PROBES = 4;

  /** A sound hard disk needs less for a flush. */
  private static final int SLOW_MS = 100;

  private static final int SLOW_FACTOR = 5;
  private static final int TRIES_MAX = 5;
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final Logger LOG = LoggerFactory.getLogger(LeadershipTransfer.class);

  /** Does nothing on a master that does not lead, or has the only vote. */
  public void beforeStop() {
    long deadlineNs = System.nanoTime() + Reporter.ANSWER_NS;
    for (int tries = 0; tries < TRIES_MAX && deadlineNs - System.nanoTime() > 0; tries++) {
      if (pass("", "it stops") != ErrorCode.BUSY) {
        return;
      }
      LockSupport.parkNanos(PAUSE_NS);
    }
  }

  /**
   * @param answers the last one of each master that runs
   */
  void ifSlow(String self, Collection<ListMastersReply> answers) {
    fasterLeader(self, answers).ifPresent(next -> pass(next, "its disk is slow"));
  }

  /**
   * The fastest other master, if this one leads, and a majority is much faster than it. Otherwise
   * commits would wait for a slow disk anyway.
   */
  static Optional<String> fasterLeader(String self, Collection<ListMastersReply> answers) {
    List<MasterRow> voters =
        answers.stream()
            .filter(answer -> answer.getSelf().equals(self))
            .flatMap(answer -> answer.getMastersList().stream())
            .filter(MasterRow::getVotes)
            .toList();
    List<MasterRow> measured =
        voters.stream()
            .filter(
                row -> row.getHealth().getProbesMsCount() >= PROBES && !row.getHealth().hasDown())
            .filter(row ->
                answers.stream().anyMatch(answer -> answer.getSelf().equals(row.getMaster())))
            .toList();
    int ownMs =
        measured.stream()
            .filter(row -> row.getLeads() && row.getMaster().equals(self))
            .mapToInt(row -> Collections.min(row.getHealth().getProbesMsList()))
            .findAny()
            .orElse(0);
    List<MasterRow> faster =
        measured.stream().filter(row -> longestMs(row) <= ownMs / SLOW_FACTOR).toList();
    return (ownMs < SLOW_MS || 2 * faster.size() <= voters.size())
        ? Optional.empty()
        : faster.stream()
            .min(Comparator.comparingInt(LeadershipTransfer::longestMs))
            .map(MasterRow::getMaster);
  }

  private static int longestMs(MasterRow row) {
    return Collections.max(row.getHealth().getProbesMsList());
  }

  private ErrorCode pass(String next, String reason) {
    Request request =
        Request.newBuilder().setTransferLead(TransferLead.newBuilder().setMaster(next)).build();
    Reply reply =
        Background.await(
            OwnCalls.ask(master, request),
            Reporter.ANSWER_NS,
            Replies.failure(ErrorCode.TIMED_OUT, "no other master has taken it in time"));
    ErrorCode code = Replies.code(reply);
    if (code.isOk()) {
      LOG.info("this master has passed the lead on, because {}", reason);
    } else if (code == ErrorCode.TIMED_OUT) {
      LOG.warn("this master could not pass the lead on, though {}: {}", reason, reply.getMessage());
    }
    return code;
  }
}
