package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdvanceRevert;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevertCopy;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the steps of each revert that is under way, and has the members make the copies that a step
 * asks for ({@link Reverting}). All progress is in the log, so a new leader simply does the next
 * step. Confined to the master agent.
 */
final class Reverts {
  private static final Logger LOG = LoggerFactory.getLogger(Reverts.class);
  private static final int ROWS_PER_ENTRY = 256;
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(500);

  // Each try has a new object, so these tokens need only be older than all that lockd gives out.
  private static final Token COPYING = new Token(0, 1);
  private static final Token COPIED = new Token(0, 2);

  private final MasterContext ports;
  private final ReplicaSets board;
  private final MasterSettler settler;

  /** By volume. A run that is not here any more does nothing. */
  private final Map<Long, Run> runs = new HashMap<>();

  Reverts(MasterContext ports, ReplicaSets board, MasterSettler settler) {
    this.ports = ports;
    this.board = board;
    this.settler = settler;
  }

  /** Called when this master begins or stops leading. */
  void begin() {
    runs.clear();
  }

  /** Called about every half second for each revert that is under way. */
  void tick(VolumeRecord volume, RevertRecord revert) {
    if (!runs.containsKey(volume.getVolume())) {
      LOG.info(
          "volume {}: revert to '{}' is {}", volume.getName(), revert.getName(), revert.getPhase());
      Run run = new Run(volume, revert.getRequestId());
      runs.put(volume.getVolume(), run);
      run.log(AdvanceRevert.newBuilder());
    }
  }

  private static String describe(ErrorCode code) {
    return switch (code) {
      case NO_SPACE -> "a disk is full, so delete files or other snapshots";
      case CORRUPT -> "it is damaged on all replicas, so copy the other files out of .snapshots";
      default -> "the replicas keep failing (" + code + "), see lockstep heal status";
    };
  }

  /** One revert under one leader. Confined to the master agent. */
  private final class Run {
    private final VolumeRecord volume;
    private final long requestId;
    private final RevertPatience patience = new RevertPatience();

    /** The copies that the present step has started. */
    private final List<ObjectCopy> started = new ArrayList<>();

    Run(VolumeRecord volume, long requestId) {
      this.volume = volume;
      this.requestId = requestId;
    }

    private boolean isCurrent() {
      return runs.get(volume.getVolume()) == this;
    }

    void log(AdvanceRevert.Builder step) {
      if (isCurrent()) {
        step.setVolume(volume.getVolume()).setRequestId(requestId).setRowsMax(ROWS_PER_ENTRY);
        ports.log(LogOperation.newBuilder().setAdvanceRevert(step), this::onLogged);
      }
    }

    private void onLogged(Reply reply) {
      if (!isCurrent()) {
        return;
      }
      RevertRecord revert = reply.getRevert().getRevert();
      if (!Replies.isOk(reply)) {
        // If the revert is still under way, the next tick begins another run.
        runs.remove(volume.getVolume());
      } else if (!Reverting.isUnderWay(revert)) {
        LOG.info(
            "volume {}: revert is {} {}", volume.getName(), revert.getPhase(), revert.getFailure());
        runs.remove(volume.getVolume());
      } else if (reply.getRevert().getCopiesCount() == 0) {
        log(AdvanceRevert.newBuilder());
      } else {
        copyAll(reply.getRevert().getCopiesList());
      }
    }

    private void copyAll(List<RevertCopy> copies) {
      started.clear();
      Map<RevertCopy, ErrorCode> results = new LinkedHashMap<>();
      for (RevertCopy copy : copies) {
        copy(
            copy,
            code -> {
              results.put(copy, code);
              if (results.size() == copies.size()) {
                onCopied(results);
              }
            });
      }
    }

    private void copy(RevertCopy copy, Consumer<ErrorCode> then) {
      SetConfig config = board.config(copy.getSet());
      if (config == null || !config.isWritable()) {
        then.accept(ErrorCode.NOT_ENOUGH_REPLICAS);
        return;
      }
      ObjectCopy.Order order =
          new ObjectCopy.Order(copy.getFrom(), copy.getTo(), copy.getSize(), COPYING, COPIED);
      ObjectCopy next = new ObjectCopy(ports, settler, config, order, this::isCurrent, then);
      started.add(next);
      next.start();
    }

    private void onCopied(Map<RevertCopy, ErrorCode> results) {
      if (results.containsValue(ErrorCode.OK)) {
        patience.onAdvanced();
      } else if (started.stream().anyMatch(ObjectCopy::hasProgressed)) {
        patience.onBroken(ports.nowNs());
      } else {
        patience.onStalled(ports.nowNs());
      }
      boolean tooLong = patience.isOver(ports.nowNs());
      AdvanceRevert.Builder next = AdvanceRevert.newBuilder();
      results.forEach(
          (copy, code) -> {
            if (code.isOk()) {
              next.addWhole(copy);
            } else if (tooLong || code == ErrorCode.NO_SPACE || code == ErrorCode.CORRUPT) {
              next.setFailedFile(copy.getFile()).setFailure(describe(code));
            }
          });
      ports.after(next.getWholeCount() == results.size() ? 0 : RETRY_NS, () -> log(next));
    }
  }
}
