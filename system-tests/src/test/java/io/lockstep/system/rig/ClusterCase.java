package io.lockstep.system.rig;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import tools.jackson.databind.JsonNode;

/**
 * Base of tests that share one cluster of real processes for the whole class. If a test fails, the
 * logs of the cluster are printed at the end. Confined to the thread of the tests.
 */
@ExtendWith(ClusterCase.FailureWatch.class)
public abstract class ClusterCase {
  public static final String VOLUME = "demo";

  /** The cluster of the test class that runs now. */
  public static TestCluster cluster;

  /** The {@link SharedCluster}, once a class has needed it. */
  static TestCluster shared;

  /** The name of the {@link #own} directory of the class that runs now on the shared cluster. */
  static String ownName;

  /** Starts a master and {@code storages} storage daemons, with a volume on all of them. */
  public static void start(String name, int storages) throws Exception {
    use(TestCluster.start(name, storages), storages);
  }

  public static void use(TestCluster started, int storages) throws Exception {
    cluster = started;
    cluster.createVolume(VOLUME, storages);
  }

  /** Returns a mount of the volume with default options, which an earlier class may have made. */
  public static Path mounted(String role) throws Exception {
    Path point = cluster.top().resolve(role + "-point");
    return Files.exists(point) ? point : cluster.mount(role, VOLUME);
  }

  /** Returns the directory of the running {@link SharedCluster} class in a mount of the volume. */
  public static Path own(Path mountPoint) throws IOException {
    Path directory = mountPoint.resolve(ownName);
    // A mkdir in the root, even of a name that exists, may wait for the lease of a killed mount.
    return Files.isDirectory(directory) ? directory : Files.createDirectory(directory);
  }

  /**
   * Runs a script of bash in a directory. Any command that fails fails the test. Returns stdout.
   */
  public static String script(Path directory, String text) throws Exception {
    Said said =
        TestCluster.runProgram(
            Map.of("LC_ALL", "C"),
            List.of("bash", "-euxc", "cd \"$0\"\n" + text, directory.toString()));
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
    return said.out().strip();
  }

  /** Deletes a volume, and waits until the next class of a shared cluster no longer sees it. */
  public static void deleteVolume(String name) {
    Await.until(
        "volume " + name + " is gone",
        () -> {
          cluster.ask("volume", "delete", name, "--force", "--now");
          return cluster.ask("volume", "info", name).exitCode() != 0;
        });
  }

  @AfterAll
  public static void stopCluster() throws Exception {
    if (cluster != null && cluster != shared) {
      TestCluster ended = cluster;
      cluster = null;
      ended.close();
    }
  }

  /**
   * Waits until no member has anything to heal, then checks that all members have the same bytes.
   */
  public static void provesEqual() throws Exception {
    long ms = cluster.awaitRest();
    System.out.println("no mark is left after " + ms + " ms");
    // The volume may gain a set at any time.
    int membersBefore = cluster.members().size();
    Said check = cluster.ask("volume", "check", VOLUME, "--output=json");
    assertThat(check.exitCode()).as(check.out() + check.err()).isZero();
    assertThat(check.json().findValues("wrongSizes")).allMatch(JsonNode::isEmpty);
    assertThat(check.json().findValues("members").stream().mapToInt(JsonNode::size).sum())
        .isBetween(membersBefore, cluster.members().size());
  }

  /** Tells the cluster that a test or the set-up of its class failed. */
  static final class FailureWatch
      implements AfterTestExecutionCallback, LifecycleMethodExecutionExceptionHandler {
    @Override
    public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable failure)
        throws Throwable {
      if (cluster != null) {
        cluster.fail();
      }
      throw failure;
    }

    @Override
    public void afterTestExecution(ExtensionContext context) {
      if (context.getExecutionException().isPresent() && cluster != null) {
        cluster.fail();
      }
    }
  }
}
