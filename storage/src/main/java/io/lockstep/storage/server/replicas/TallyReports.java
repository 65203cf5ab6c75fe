package io.lockstep.storage.server.replicas;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Tally;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Has the log remember this daemon's tally, before a heal lets others rely on what it has stored
 * (P55). One report is under way at a time, and serves all that have waited for it. Confined to the
 * control agent.
 */
public final class TallyReports {
  private final MasterLink master;
  private final StampRecorder stamps;

  /** At most one for each object that is being healed, and one for each heal. */
  private final List<Consumer<ErrorCode>> waiting = new ArrayList<>();

  private long loggedBatches;
  private boolean underWay;

  public TallyReports(MasterLink master, StampRecorder stamps) {
    this.master = master;
    this.stamps = stamps;
  }

  /** Passes OK when the log would notice that the disk has lost a batch that is durable by now. */
  public void report(Consumer<ErrorCode> then) {
    waiting.add(then);
    maybeSend();
  }

  private void maybeSend() {
    if (underWay || waiting.isEmpty()) {
      return;
    }
    List<Consumer<ErrorCode>> served = List.copyOf(waiting);
    waiting.clear();
    Tally tally = stamps.tally().orElse(Tally.getDefaultInstance());
    if (tally.getBatches() <= loggedBatches) {
      served.forEach(then -> then.accept(ErrorCode.OK));
      return;
    }
    underWay = true;
    master.ask(
        Request.newBuilder().setReportTally(tally).build(),
        reply -> {
          underWay = false;
          if (Replies.isOk(reply)) {
            loggedBatches = tally.getBatches();
          }
          maybeSend();
          served.forEach(then -> then.accept(Replies.code(reply)));
        });
  }
}
