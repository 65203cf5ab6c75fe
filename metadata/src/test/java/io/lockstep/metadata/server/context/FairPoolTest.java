package io.lockstep.metadata.server.context;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

class FairPoolTest {
  private final Queue<Runnable> thread = new ArrayDeque<>();
  private final FairPool pool = new FairPool(thread::add, 6);
  private final List<String> done = new ArrayList<>();

  private void submit(long session, String... tasks) {
    for (String task : tasks) {
      pool.execute(session, () -> done.add(task));
    }
  }

  @Test
  void sessionsTakeTurns() {
    submit(1, "a1", "a2", "a3", "a4");
    submit(2, "b1", "b2");
    thread.forEach(Runnable::run);
    assertThat(done).containsExactly("a1", "b1", "a2", "b2", "a3", "a4");
  }

  @Test
  void refusedTaskNeverRuns() {
    submit(1, "a1", "a2", "a3", "a4", "a5", "a6");
    assertThatThrownBy(() -> submit(2, "refused")).isInstanceOf(RejectedExecutionException.class);
    thread.remove().run();
    submit(2, "b1");
    thread.forEach(Runnable::run);
    assertThat(done).containsExactly("a1", "a2", "b1", "a3", "a4", "a5", "a6");
  }
}
