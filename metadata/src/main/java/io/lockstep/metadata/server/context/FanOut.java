package io.lockstep.metadata.server.context;

import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Does one step for each of many things, a few at a time. After a failure it begins no more steps.
 * Confined to the master agent.
 */
public final class FanOut<T> {
  private final Iterator<T> left;
  private final BiConsumer<T, Consumer<Reply>> step;
  private final Consumer<Reply> then;
  private Reply result = Replies.OK;
  private int lanes;

  private FanOut(
      Iterator<T> left, int lanes, BiConsumer<T, Consumer<Reply>> step, Consumer<Reply> then) {
    this.left = left;
    this.lanes = lanes;
    this.step = step;
    this.then = then;
  }

  /**
   * @param step answers once; if it succeeds, in a later task of the agent
   * @param then gets OK or the first failure, when no step is under way any more
   */
  public static <T> void run(
      Collection<T> all, int atOnce, BiConsumer<T, Consumer<Reply>> step, Consumer<Reply> then) {
    FanOut<T> run = new FanOut<>(List.copyOf(all).iterator(), atOnce, step, then);
    for (int lane = 0; lane < atOnce; lane++) {
      run.next(Replies.OK);
    }
  }

  private void next(Reply last) {
    if (Replies.isOk(result) && !Replies.isOk(last)) {
      result = last;
    }
    if (Replies.isOk(result) && left.hasNext()) {
      step.accept(left.next(), this::next);
    } else if (--lanes == 0) {
      then.accept(result);
    }
  }
}
