package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.LocalResponder;
import java.util.concurrent.atomic.AtomicInteger;
import org.jetbrains.lincheck.datastructures.Operation;

/**
 * The operations that Lincheck runs on a {@link BatchReply} for three outcomes. The last outcome
 * sends the reply, once.
 */
public class BatchReplyOperations {
  private final AtomicInteger answers = new AtomicInteger();

  private final BatchReply gather =
      new BatchReply(
          null, new LocalResponder(null, (reply, payload) -> answers.incrementAndGet()), 3, false);

  @Operation
  public void outcome() {
    gather.onOutcome(1, ErrorCode.OK, "");
  }

  @Operation
  public int answers() {
    return answers.get();
  }
}
