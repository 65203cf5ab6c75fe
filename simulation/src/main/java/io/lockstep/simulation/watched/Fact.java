package io.lockstep.simulation.watched;

import io.lockstep.simulation.cluster.MountNode;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BooleanSupplier;

/**
 * One thing that the model knows, such as the mode of a file. The model stops judging it once a
 * change of it has failed, or a fault may have undone one. Confined to the simulation.
 */
abstract class Fact {
  /** By mount: tells whether a fault may have undone its changes that are not durable. */
  private final Map<MountNode, BooleanSupplier> risks = new HashMap<>();

  private boolean unknown;

  /** The call that changed it has returned. */
  abstract void end(long instant);

  final void onFailed() {
    unknown = true;
  }

  final void onUnsynced(MountNode writer, BooleanSupplier mayBeLost) {
    // A chmod that was written behind and a write put the same ctime at different risks.
    risks.merge(
        writer, mayBeLost, (first, next) -> () -> first.getAsBoolean() || next.getAsBoolean());
  }

  final void onSynced(MountNode writer) {
    unknown = !isKnown();
    risks.remove(writer);
  }

  final boolean isKnown() {
    return !unknown && risks.values().stream().noneMatch(BooleanSupplier::getAsBoolean);
  }
}
