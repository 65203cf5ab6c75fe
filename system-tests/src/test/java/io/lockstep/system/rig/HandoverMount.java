package io.lockstep.system.rig;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Promises;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/**
 * A mount with {@code -o handover}. Keeps the cluster's records true while its processes change.
 * Confined to its test.
 */
public final class HandoverMount {
  /** No program may wait for longer than 10 s. */
  public static final long WAIT_MS = 10_000;

  /** After more kills without an upgrade between them, the keeper takes them for a crash loop. */
  public static final int KILLS_IN_A_ROW = 3;

  /** The time that a process has to take over, or to end. */
  private static final long PATIENCE_MS = 30_000;

  private static final int UPGRADE_TRIES_MAX = 5;
  private static final Pattern UNDER_WAY = Pattern.compile("taking over ([2-9]|\\d\\d+) requests");

  private final TestCluster cluster;
  private final String role;
  private final Path point;

  /**
   * @param options of the mount, with {@code handover} among them
   */
  public HandoverMount(TestCluster cluster, String role, String options) throws Exception {
    this.cluster = cluster;
    this.role = role;
    this.point = cluster.mount(role, ClusterCase.VOLUME, options);
    recordKeeper();
  }

  public Path point() {
    return point;
  }

  /** The role of the keeper in the cluster. */
  public String keeper() {
    return role + "-keeper";
  }

  private void recordKeeper() throws Exception {
    cluster.directory().records().started(keeper(), cluster.ready(role).keeper());
  }

  /** Kills the keeper, and waits until the mount has started another one. */
  public void replaceKeeper() throws Exception {
    cluster.kill(keeper());
    Await.until("another keeper", () -> cluster.ready(role).liveKeeper().isPresent());
    recordKeeper();
  }

  /** Kills the process that serves the mount. */
  public void kill() throws Exception {
    cluster.kill(role);
  }

  /** Waits for the next process, and records it in place of the last one. */
  public void awaitSuccessor() throws Exception {
    Path file = cluster.directory().readyFile(role);
    long ms = Await.until("a successor serves", () -> ReadyFile.readLive(file).isPresent());
    Promises.within("a successor serves", PATIENCE_MS, ms);
    cluster.directory().records().started(role, ReadyFile.readLive(file).orElseThrow().process());
  }

  /**
   * Tries again if the mount refuses, as it may on a busy machine.
   *
   * @param goOn makes a condition that holds when the programs have worked since
   */
  public void upgrade(Supplier<Callable<Boolean>> goOn) throws Exception {
    upgrade(TestCluster.launcher(), goOn);
  }

  /** The same to the version that this launcher runs. */
  public void upgrade(Path launcher, Supplier<Callable<Boolean>> goOn) throws Exception {
    ProcessIdentity before = cluster.process(role);
    Said said;
    int tries = 0;
    do {
      said =
          TestCluster.runProgram(
              Map.of(), List.of(launcher.toString(), "mount", "upgrade", point.toString()));
      awaitSuccessor();
      Await.until("all programs go on", goOn.get());
    } while (said.exitCode() != 0 && ++tries < UPGRADE_TRIES_MAX);
    assertThat(said.exitCode()).as(said.err()).isZero();
    assertThat(before.isAlive()).isFalse();
  }

  /** How often a successor has found several requests under way. */
  public long takeoversWithRequests() throws IOException {
    return UNDER_WAY.matcher(Files.readString(cluster.directory().logFile(role))).results().count();
  }

  /** Waits until the mount and its keeper have ended by themselves. */
  public void awaitEnd() {
    String what = "the mount and its keeper end";
    Promises.within(what, PATIENCE_MS, Await.until(what, this::hasEnded));
  }

  /** Whether neither its process nor its keeper runs. */
  public boolean hasEnded() throws IOException {
    return cluster.directory().records().live(role).isEmpty()
        && cluster.directory().records().live(keeper()).isEmpty();
  }
}
