package io.lockstep.tools.metrics;

import io.lockstep.core.Agent;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Takes samples of one process. A sample passes through the inbox of each agent, so it does not
 * complete while one of them hangs.
 */
public interface Sampler {
  /** Begins a sample, and does not wait. It is not called again before that sample is complete. */
  CompletableFuture<Sample> sample();

  /** Completes when each agent has run the tasks that are in its inbox now. */
  static CompletableFuture<Void> afterAll(List<Agent> agents) {
    return CompletableFuture.allOf(
        agents.stream()
            .map(agent -> CompletableFuture.runAsync(() -> {}, agent::deliver))
            .toArray(CompletableFuture<?>[]::new));
  }
}
