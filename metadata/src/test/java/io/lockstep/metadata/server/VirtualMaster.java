package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Times;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.GroupCommit;
import io.lockstep.metadata.server.context.MasterAgents;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.metadata.sets.ControllerTimes;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * A master on virtual time and an {@link InstantLog}. It runs only while a test waits for it, so
 * the machine's speed decides nothing. Confined to that test.
 */
final class VirtualMaster extends MasterRig {
  private static final long WAIT_NS_MAX = TimeUnit.SECONDS.toNanos(90);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(10);
  private static final long FIRST_WALL_TIME_NS = TimeUnit.SECONDS.toNanos(1_800_000_000);

  final ManualAgent agent;

  InstantLog log;

  /** By how much its wall clock has jumped. */
  long jumpNs;

  VirtualMaster(int daemonCount) throws IOException {
    this(daemonCount, TIMES, CONTROLLER_TIMES, ControllerRules.PRODUCTION);
  }

  VirtualMaster(
      int daemonCount, Times times, ControllerTimes controllerTimes, ControllerRules rules)
      throws IOException {
    this(
        daemonCount,
        times,
        controllerTimes,
        rules,
        List.of(),
        FIRST_WALL_TIME_NS,
        state -> {},
        false);
  }

  /** Also records the events that need no operator. */
  static VirtualMaster withHistory(int daemonCount) throws IOException {
    return new VirtualMaster(
        daemonCount,
        TIMES,
        CONTROLLER_TIMES,
        ControllerRules.PRODUCTION,
        List.of(),
        FIRST_WALL_TIME_NS,
        state -> {},
        true);
  }

  private VirtualMaster(
      int daemonCount,
      Times times,
      ControllerTimes controllerTimes,
      ControllerRules rules,
      List<LogEntry> logged,
      long startNs,
      Consumer<KvStore.Batch> restore,
      boolean keepsHistory)
      throws IOException {
    super(daemonCount);
    agent =
        new ManualAgent() {
          private long readings;

          /** No two readings are equal, so that a test can tell whose time a file has. */
          @Override
          public long wallTimeNs() {
            return startNs + jumpNs + nowNs() + ++readings;
          }
        };
    daemons.forEach(daemon -> daemon.runsOn(agent));
    server =
        new MetadataServer(
            MetadataServerOptions.single(Path.of("unused"), 1, "test")
                .withTimes(times, controllerTimes),
            network,
            lockd,
            new MasterAgents(
                agent, agent, (session, task) -> agent.execute(task), () -> {}, () -> {}),
            events -> {
              log = new InstantLog(events, logged);
              log.restore = restore;
              return log;
            },
            rules,
            (what, failure) -> {
              throw new AssertionError(what, failure);
            });
    if (keepsHistory) {
      server.keepingHistory(server);
    }
    server.start();
    agent.pass(0);
    // Otherwise it awaits its migration.
    if (log.level() >= FeatureLevel.OLDEST_SERVED) {
      awaitService();
    }
    agent.schedule(0, this::keepBeating);
  }

  /** For a part that a test builds itself. It uses this master's log and state. */
  MasterContext context() {
    return new MasterContext(
        agent, TIMES, log, new GroupCommit(agent, log, 1), network, daemon -> null);
  }

  private void keepBeating() {
    beat();
    agent.schedule(BEAT_NS, this::keepBeating);
  }

  /** The next run of this master, which has only the log. Its daemons are new, and empty. */
  VirtualMaster restarted(Times times) throws IOException {
    return restarted(times, state -> {});
  }

  /** The same on the log that an older release, and its daemons and mounts, would have left. */
  VirtualMaster restartedAfterRelease(int level) throws IOException {
    String version = new Build("old", level).text();
    log.entries.replaceAll(entry -> {
      LogEntry.Builder old = entry.toBuilder().setVersion(level);
      for (LogOperation.Builder operation : old.getOperationsBuilderList()) {
        switch (operation.getBodyCase()) {
          case RAISE_LEVEL -> operation.getRaiseLevelBuilder().setLevel(level);
          case REGISTER_DAEMON -> operation.getRegisterDaemonBuilder().setVersion(version);
          case OPEN_SESSION -> operation.getOpenSessionBuilder().setVersion(version);
          default -> {}
        }
      }
      return old.build();
    });
    return restarted(SHORT_LIVES);
  }

  /** The same from a backup of the present state. */
  VirtualMaster restored() throws IOException {
    Restoring restoring = new Restoring(agent.wallTimeNs(), agent.wallTimeNs());
    return restarted(TIMES, state -> restoring.apply(state, new Namespace()));
  }

  private VirtualMaster restarted(Times times, Consumer<KvStore.Batch> restore) throws IOException {
    server.close();
    return new VirtualMaster(
        daemons.size(),
        times,
        CONTROLLER_TIMES,
        ControllerRules.PRODUCTION,
        log.entries,
        agent.wallTimeNs(),
        restore,
        false);
  }

  @Override
  void until(String what, Callable<Boolean> condition) {
    long endNs = agent.nowNs() + WAIT_NS_MAX;
    try {
      while (!condition.call()) {
        assertThat(agent.nowNs()).as("waiting for: " + what).isLessThan(endNs);
        agent.pass(POLL_NS);
      }
    } catch (Exception e) {
      throw new IllegalStateException(what, e);
    }
  }

  @Override
  <T> T result(CompletableFuture<T> future) {
    assertThat(agent.await(future, WAIT_NS_MAX)).as("an answer comes").isTrue();
    return future.join();
  }

  /** Waits until the files that lockd has held back are settled. */
  void awaitSettled() {
    lockd.settlings.forEach(settled -> assertThat(result(settled)).isEqualTo(ErrorCode.OK));
  }
}
