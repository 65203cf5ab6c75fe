package io.lockstep.wire.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Agent;
import io.lockstep.core.AgentRace;
import io.lockstep.core.SystemClock;
import io.netty.channel.EventLoop;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests the agent on an event loop whose tasks and time the test moves on. */
class LoopAgentTest {
  private final EmbeddedChannel channel = new EmbeddedChannel();
  private final List<Object> done = new ArrayList<>();
  private final Agent agent =
      new LoopAgent(
          channel.eventLoop(), SystemClock.INSTANCE, 2, (name, failure) -> done.add(failure));

  @Test
  void fullInboxRefusesRequestsAndTakesAnswersInOrder() {
    assertThat(agent.execute(() -> done.add(1))).isTrue();
    assertThat(agent.execute(() -> done.add(2))).isTrue();
    assertThat(agent.execute(() -> done.add("refused"))).isFalse();
    agent.deliver(() -> done.add(3));
    channel.runPendingTasks();
    assertThat(agent.execute(() -> done.add(4))).isTrue();
    channel.runPendingTasks();
    assertThat(done).containsExactly(1, 2, 3, 4);
  }

  @Test
  void timerRunsWhenItIsDueUnlessItIsCancelled() {
    channel.freezeTime();
    agent.schedule(20, () -> done.add("late"));
    agent.schedule(10, () -> done.add("early"));
    agent.schedule(5, () -> done.add("cancelled")).cancel();
    channel.advanceTimeBy(10, TimeUnit.NANOSECONDS);
    channel.runPendingTasks();
    assertThat(done).containsExactly("early");
  }

  /** Netty would only log it. */
  @Test
  void failureOfATaskOrTimerReachesTheHandler() {
    Error bug = new AssertionError("bug");
    Runnable failing =
        () -> {
          throw bug;
        };
    agent.deliver(failing);
    agent.schedule(0, failing);
    channel.runPendingTasks();
    assertThat(done).containsExactly(bug, bug);
  }

  @Test
  void tasksOfManyThreadsNeverOverlapAndKeepTheirOrder() throws Exception {
    Loopback loopback = new Loopback();
    NettyPeers peers =
        loopback.client(loopback.clientOptions().with(ClientLimits.DEFAULT.withThreads(4)));
    AgentRace.assertOneAtATimeAndInOrder(peers.newAgent(SystemClock.INSTANCE, 10));
    loopback.close();
  }

  @Test
  void agentEndsWithItsConnections() throws Exception {
    Loopback loopback = new Loopback();
    Agent ended = loopback.client().newAgent(SystemClock.INSTANCE, 2);
    loopback.close();
    assertThat(ended.execute(() -> done.add(1))).isFalse();
    ended.schedule(0, () -> done.add(2)).cancel();
    assertThat(done).isEmpty();
  }

  @Test
  void mastersShareTheLoopOfTheAgentAndDaemonsHaveTheOthers() throws Exception {
    Loopback loopback = new Loopback();
    NettyPeers peers =
        loopback.client(loopback.clientOptions().with(ClientLimits.DEFAULT.withThreads(4)));
    CompletableFuture<Thread> agents = new CompletableFuture<>();
    peers.newAgent(SystemClock.INSTANCE, 2).deliver(() -> agents.complete(Thread.currentThread()));
    Set<EventLoop> ofDaemons = new HashSet<>();
    for (int i = 1; i <= 6; i++) {
      assertThat(((NettyPeer) peers.peer("127.0.0.1:" + i)).loop().inEventLoop(agents.get()))
          .isTrue();
      ofDaemons.add(((NettyPeer) peers.daemon("127.0.0.1:" + i, new UUID(0, i))).loop());
    }
    assertThat(ofDaemons).hasSize(3).noneMatch(loop -> loop.inEventLoop(agents.join()));
    loopback.close();
  }
}
