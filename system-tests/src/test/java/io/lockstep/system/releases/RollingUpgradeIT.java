package io.lockstep.system.releases;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.HISTORY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Shell;
import io.lockstep.system.faults.LeaderLosses;
import io.lockstep.system.mounts.HandoverLoad;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Upgrades three masters, three storage daemons and two mounts from the last release, in a random
 * order, under programs that check their results (P19). The release is built from git once, into
 * the user's cache, unless {@code -Drelease.COMMIT} names a built one.
 */
@Tag("long")
@Needs({FUSE, HISTORY})
public class RollingUpgradeIT extends ClusterCase {
  static final String LAST_RELEASE = "f86f8d20";
  private static final String BEHIND = "runs version 0.6.0";
  private static final long SEED = Long.getLong("seed", 1);

  /** Adds the way back and the refusals of the release, and watches each process serve. */
  private static final boolean WHOLE = Boolean.getBoolean("rolling.whole");

  /** Programs without a pause take most of the CPU from each process that starts. */
  private static final Duration PAUSE = Duration.ofMillis(WHOLE ? 0 : 400);

  private final Map<String, HandoverMount> mounts = new TreeMap<>();

  /** Scripts: one that runs the release, and a link to the one that starts the next process. */
  private Path older;

  private Path launcher;

  private final Set<String> replacedKinds = new HashSet<>();
  private HandoverLoad load;
  private int snapshots;

  @Test
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void programsNoticeNothing() throws Exception {
    startRelease();
    List<String> order = new ArrayList<>(cluster.directory().roles());
    order.add("mount-2");
    Collections.shuffle(order, new Random(SEED));
    System.out.println("seed " + SEED + ": " + order);
    Path scratch = Files.createDirectory(cluster.top().resolve("scratch"));
    try (HandoverLoad programs =
        new HandoverLoad(
            mounts.get("mount").point(), mounts.get("mount-2").point(), scratch, PAUSE)) {
      load = programs;
      for (String role : order) {
        isPreventedBy(BEHIND);
        replace(role, TestCluster.launcher());
      }
      if (WHOLE) {
        wayBackIsStillOpen();
      }
      assertThat(cluster.ask("cluster", "upgrade").out()).contains("now at feature level");
      goesOn();
      if (WHOLE) {
        refusesTheRelease();
      }
      load.finish();
      assertThat(load.errors()).isZero();
    }
    provesEqual();
  }

  private void wayBackIsStillOpen() throws Exception {
    for (String role : List.of("master-2", "storage-2")) {
      replace(role, older);
      isPreventedBy(BEHIND);
      replace(role, TestCluster.launcher());
    }
  }

  private void startRelease() throws Exception {
    Path top = TestCluster.runDirectory("rolling");
    launcher = top.resolve("launcher");
    older = releaseLauncher(top, LAST_RELEASE);
    choose(older);
    cluster = TestCluster.empty(top, launcher, Map.of());
    cluster.useTls();
    cluster.startMasters(3);
    for (String role : ClusterDirectory.STORAGES) {
      startProcess(role);
    }
    cluster.createVolume(VOLUME, 3);
    for (String role : List.of("mount", "mount-2")) {
      mounts.put(role, new HandoverMount(cluster, role, "handover"));
    }
  }

  /** Makes a script in this directory that runs the release of this commit. */
  public static Path releaseLauncher(Path top, String release) throws IOException {
    Path tree = releaseTree(release);
    Path older = top.resolve("older");
    Files.writeString(
        older,
        """
        #!/bin/sh
        # The release has no archive of classes here. To verify them would be a quarter of each start.
        export LOCKSTEP_JVM_OPTS="-XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote $LOCKSTEP_JVM_OPTS"
        LOCKSTEP_DIST=%1$s/tools/target/dist exec %1$s/lockstep "$@"
        """
            .formatted(Shell.quote(tree)));
    TestCluster.shell("chmod +x \"$1\"", older);
    return older;
  }

  private static Path releaseTree(String release) throws IOException {
    String named = System.getProperty("release." + release, "");
    Path tree =
        Path.of(TestCluster.shell("../tools/scripts/build-release \"$@\"", release, named).strip());
    // Releases up to 0.5 need libfuse 2. A launcher that is given its product installs nothing.
    TestCluster.shell(
        "top=$1 bash -ec '. \"$top/tools/scripts/common.sh\"; missing=(); need_mount_tools; install_missing'",
        tree);
    return tree;
  }

  private void choose(Path version) throws IOException {
    Files.deleteIfExists(launcher);
    Files.createSymbolicLink(launcher, version);
  }

  private void startProcess(String role) throws Exception {
    if (role.startsWith(TestCluster.MASTER)) {
      cluster.startMasters(3);
    } else {
      cluster.startStorage(ClusterDirectory.STORAGES.indexOf(role) + 1);
      cluster.ready(role);
    }
  }

  private void replace(String role, Path version) throws Exception {
    System.out.println(role + " gets " + version);
    choose(version);
    if (mounts.containsKey(role)) {
      mounts.get(role).upgrade(load::progress);
    } else {
      cluster.stop(role);
      Await.until("programs go on without " + role, load.progress());
      startProcess(role);
    }
    if (role.startsWith(TestCluster.MASTER)) {
      // A leader that still replays its log serves nobody, and leases end after 10 s.
      cluster.favour(role);
      LeaderLosses.awaitCaughtUp(cluster);
    }
    boolean firstOfItsKind = replacedKinds.add(role.replaceFirst("-\\d+$", ""));
    if (WHOLE || firstOfItsKind) {
      servesBesideTheOtherVersion(role);
    } else {
      cluster.awaitInStep();
    }
  }

  private void servesBesideTheOtherVersion(String role) {
    if (role.startsWith(TestCluster.MASTER)) {
      Await.until(
          role + " leads",
          () ->
              cluster.leader().equals(role)
                  || cluster.ask("master", "transfer", role).exitCode() == 0);
    }
    goesOn();
  }

  private void goesOn() {
    cluster.awaitInStep();
    TestCluster.Said said = cluster.ask("snapshot", "create", VOLUME, "s" + ++snapshots);
    assertThat(said.exitCode()).as(said.err()).isZero();
    Await.until("all programs go on", load.progress());
  }

  private static void isPreventedBy(String reason) {
    TestCluster.Said said = cluster.ask("cluster", "upgrade");
    System.out.print(said.err());
    assertThat(said.exitCode()).isEqualTo(1);
    assertThat(said.err()).contains(reason);
  }

  private void refusesTheRelease() throws Exception {
    Path top = cluster.top();
    String masters = cluster.directory().masterAddress();
    String secret = "--secret-file=" + cluster.directory().secretFile();
    isRefused(
        "mount", "--dir=" + top, VOLUME, Files.createDirectory(top.resolve("old")).toString());
    isRefused("metadata", "backup", "--dir=" + top, top + "/backup");
    isRefused("storage", secret, "--masters=" + masters, "--data=" + top + "/storage-4");
    isRefused("master", secret, "--join=" + masters, "--data=" + top + "/master-4");
    for (String role : List.of("master-3", "storage-3")) {
      cluster.stop(role);
      choose(older);
      assertThatThrownBy(() -> startProcess(role)).hasMessageContaining("use a newer");
      replace(role, TestCluster.launcher());
    }
  }

  private void isRefused(String... words) throws Exception {
    List<String> command = new ArrayList<>(List.of(words));
    command.add(0, older.toString());
    TestCluster.Said said = TestCluster.runProgram(Map.of(), command);
    // Beside the load, a new JVM may use up its own deadline before it has asked a master.
    for (int tries = 1; tries < 3 && said.err().contains("no master answers"); tries++) {
      System.out.print(said.err());
      said = TestCluster.runProgram(Map.of(), command);
    }
    System.out.print(said.err());
    assertThat(said.exitCode()).isEqualTo(1);
    assertThat(said.err()).contains("use a newer lockstep");
  }
}
