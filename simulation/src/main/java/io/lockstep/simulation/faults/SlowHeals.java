package io.lockstep.simulation.faults;

import io.lockstep.core.ErrorCode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.wire.RequestHandler;
import java.util.Random;

/**
 * Refuses many listings of heals, so that a member heals for seconds, and snapshots meet it before
 * and after its objects are healed (P41). Confined to the thread of the simulation.
 */
public final class SlowHeals implements Part {
  private final Random random;
  private boolean refusing;

  public SlowHeals(Run run) {
    this.random = run.chance().stream("slow heals");
    run.variants().withHandlers((_, handler) -> slowing(handler));
  }

  private RequestHandler slowing(RequestHandler handler) {
    return (request, payload, responder) -> {
      // Only the first listing of a heal asks for the highest inode.
      boolean first = request.getListMarks().getTellsHighest();
      if (refusing
          && request.getListMarks().getForMember() != 0
          && random.nextInt(4) < (first ? 1 : 2)) {
        payload.release();
        responder.fail(ErrorCode.BUSY, "refused by the simulator");
      } else {
        handler.onRequest(request, payload, responder);
      }
    };
  }

  @Override
  public void disturb() {
    refusing = true;
  }

  @Override
  public void calm() {
    refusing = false;
  }
}
