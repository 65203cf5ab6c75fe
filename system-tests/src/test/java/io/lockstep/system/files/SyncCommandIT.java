package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static io.lockstep.core.Need.RUST_COREUTILS;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The manual's command and the package's scripts sync a mount, with GNU's coreutils and with those
 * in Rust. Without an option, the latter's {@code sync} ignores its operand, and succeeds.
 */
@SharedCluster
@Tag("long")
@Needs({ROOT, FUSE, RUST_COREUTILS})
class SyncCommandIT extends ClusterCase {
  private static final String ROLE = "mount-synced";
  private static final String RUST = "/usr/lib/cargo/bin/coreutils";
  private static final String METRICS = SharedCluster.METRICS.host() + ":19450";
  private static final Pattern SYNCS =
      Pattern.compile("lockstep_operation_seconds_count\\{kind=\"fsyncdir\".*} (\\d+)");

  /** Hides the other mounts of this machine, and its systemd. */
  private static final String ALONE =
      """
      point=$1 package=$2
      findmnt -ln -t fuse.lockstep,fuseblk.lockstep -o TARGET | grep -vxF "$point" | xargs -rd '\\n' umount -icl || true
      [[ $(findmnt -ln -t fuse.lockstep,fuseblk.lockstep -o TARGET) == "$point" ]]
      systemctl() { :; }
      export -f systemctl
      PATH=$3
      """;

  private static final String REMOUNT =
      """
      "$package/mount.lockstep" lockstep "$point" -o remount,ro
      "$package/mount.lockstep" lockstep "$point" -o remount,rw
      """;

  @Test
  void manualAndScriptsReachTheMountWithBothKindsOfCoreutils() throws Exception {
    Path point = cluster.mount(ROLE, VOLUME, "metrics=" + METRICS);
    try {
      int syncs = 0;
      for (String path : List.of(System.getenv("PATH"), RUST + ":" + System.getenv("PATH"))) {
        for (String script : List.of(commandOfTheManual(), "\"$package/sync-mounts\"", REMOUNT)) {
          runAlone(script, point, path);
          int expected = ++syncs;
          Await.untilAsserted(
              () -> assertThat(syncs()).as("%s with %s", script, path).isEqualTo(expected));
        }
      }
    } finally {
      cluster.stop(ROLE);
    }
  }

  private static String commandOfTheManual() throws IOException {
    String page = Files.readString(TestCluster.launcher().resolveSibling("docs/promises.md"));
    Matcher command = Pattern.compile("\n    (sync .*)/mnt/data").matcher(page);
    assertThat(command.find()).as("the manual shows the command").isTrue();
    return command.group(1) + "\"$point\"";
  }

  private static void runAlone(String script, Path point, String path) throws Exception {
    TestCluster.Said said =
        TestCluster.runProgram(
            Map.of(),
            List.of(
                "unshare",
                "--mount",
                "--propagation=private",
                "bash",
                "-ec",
                ALONE + script,
                "bash",
                point.toString(),
                TestCluster.launcher().resolveSibling("tools/package").toString(),
                path));
    assertThat(said.exitCode()).as("%s: %s", script, said.err()).isZero();
  }

  private static int syncs() throws IOException {
    try (InputStream page = URI.create("http://" + METRICS + "/metrics").toURL().openStream()) {
      Matcher count = SYNCS.matcher(new String(page.readAllBytes(), UTF_8));
      return count.find() ? Integer.parseInt(count.group(1)) : 0;
    }
  }
}
