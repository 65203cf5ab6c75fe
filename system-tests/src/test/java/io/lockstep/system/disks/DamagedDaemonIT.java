package io.lockstep.system.disks;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Injury;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * A real daemon comes back from damage though nothing restarts its process (P36). In the gate,
 * DamagedDatabaseTest holds this rule, and DamageRunIT damages real daemons.
 */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@Needs(FUSE)
class DamagedDaemonIT {
  private static final String VICTIM = TestCluster.storage(1);

  /** Beside these, a directory has only what {@code EveryDaemonByteTest} injures, too. */
  private static final List<String> OF_THE_PROCESS = List.of("name", "port");

  @Test
  void smallFilesAndATableAreDamagedInTurn() throws Exception {
    try (TestCluster cluster = TestCluster.start("damaged-daemon", 3)) {
      cluster.createVolume("v", 3);
      Path file = cluster.mount("writer", "v").resolve("file");
      Path data = cluster.directory().data(VICTIM);
      Files.writeString(file, "kept", StandardOpenOption.CREATE, StandardOpenOption.SYNC);
      // The log may not have the daemon's stamp yet, but it has each incarnation.
      cluster.stop(VICTIM);
      cluster.startStorage(1);
      cluster.ready(VICTIM);
      cluster.awaitInStep();
      Await.until("a stamp", () -> Files.exists(data.resolve("stamp")));
      cluster.stop(VICTIM);
      assertThat(DurableFiles.list(data).stream().map(each -> each.getFileName().toString()))
          .filteredOn(name -> !OF_THE_PROCESS.contains(name))
          .isSubsetOf(
              "db",
              "identity",
              "incarnation",
              "lock",
              "masters",
              "metadata-backups",
              "quarantine",
              "replicas",
              "stamp",
              "stopped");

      for (String name : List.of("name", "port", "masters", "incarnation", "stamp", "stopped")) {
        Files.write(data.resolve(name), new byte[] {'2', -1, 0});
      }
      cluster.startStorage(1);
      awaitHealed(cluster, "old copy");

      Path table =
          Injury.files(data).stream()
              .filter(each -> each.toString().endsWith(".sst"))
              .findAny()
              .orElseThrow();
      new Injury(table, Injury.Kind.FLIPPED, 10).apply(data);
      cluster.ask("scrub", "v");
      Files.writeString(file, " and more", StandardOpenOption.APPEND, StandardOpenOption.SYNC);
      awaitHealed(cluster, "go to quarantine");
      assertThat(cluster.ask("storage", "quarantine").out()).contains("/db: ", "/replicas: ");
      assertThat(file).hasContent("kept and more");
    }
  }

  /** The bad block holds checksums, which no listing reads. */
  @Test
  void twoDaemonsThatOneScrubFindsDamagedAreRebuiltInTurn() throws Exception {
    try (TestCluster cluster = TestCluster.start("damaged-daemons", 3)) {
      cluster.createVolume("v", 3);
      Path mount = cluster.mount("writer", "v");
      byte[] bytes = new byte[32 << 20];
      new Random(1).nextBytes(bytes);
      Files.write(mount.resolve("large"), bytes);
      cluster.awaitInStep();
      for (int number : List.of(1, 2)) {
        // A start moves the rows from the log into a table.
        cluster.stop(TestCluster.storage(number));
        Files.writeString(
            mount.resolve("missed" + number),
            "x",
            StandardOpenOption.CREATE,
            StandardOpenOption.SYNC);
        cluster.startStorage(number);
        cluster.awaitInStep();
      }
      for (int number : List.of(1, 2)) {
        Path data = cluster.directory().data(TestCluster.storage(number));
        Path table =
            Injury.files(data).stream()
                .filter(each -> each.toString().endsWith(".sst"))
                .max(Comparator.comparingLong(each -> data.resolve(each).toFile().length()))
                .orElseThrow();
        int offset = (int) Files.size(data.resolve(table)) / 2;
        new Injury(table, Injury.Kind.FLIPPED, offset).apply(data);
      }
      cluster.ask("scrub", "v");
      Await.until(
          "both rebuilds",
          () -> cluster.ask("events").out().split("go to quarantine", -1).length > 2);
      awaitHealed(cluster, "go to quarantine");
      assertThat(cluster.mount("reader", "v").resolve("large")).hasBinaryContent(bytes);
      LongStream inStep =
          Files.readAllLines(cluster.directory().logFile("master")).stream()
              .filter(line -> line.matches(".*set \\d+ epoch \\d+: open.*"))
              .mapToLong(line -> Pattern.compile("=RW").matcher(line).results().count());
      assertThat(inStep.min()).as("the fewest members in step").hasValue(2);
    }
  }

  private static void awaitHealed(TestCluster cluster, String event) throws Exception {
    Await.until(event, () -> cluster.ask("events").out().contains(event));
    cluster.awaitInStep();
    assertThat(cluster.ask("volume", "check", "v").exitCode()).isZero();
  }
}
