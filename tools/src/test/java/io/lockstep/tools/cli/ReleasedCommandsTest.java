package io.lockstep.tools.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.lockstep.simulation.Simulate;
import io.lockstep.simulation.explore.Explore;
import io.lockstep.tools.mounts.MountFlags;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import picocli.CommandLine;

/** The commands and options of all releases are still there: scripts use them. */
class ReleasedCommandsTest {
  private static final String MOUNT_OPTIONS =
      """
      ro rw allow_other nonempty handover cache=coherent cache=loose writeback=on writeback=off
      names=behind names=sync lease-idle=5 metrics=9400 noexec exec nosuid suid nodev dev noatime
      atime sync dirsync defaults auto noauto nouser nofail _netdev async relatime nostrictatime
      nolazytime silent loud user users owner group strictatime sloppy symfollow
      diratime nodiratime iversion noiversion x-systemd.automount comment=any exclusive
      bg fg hard soft timeout=30s intr nointr\
      """;
  private static final String SIMULATE_OPTIONS =
      "--seeds 1 --seed 1 --operations 1 --minutes 1 --faults CUT --all --snapshots --trees"
          + " --scans --images --moves --sets --keep-going --trace --bursts --hunt 1min --replay 1 --help";

  private static final Map<String, String> EXPLORERS =
      Map.of(
          "explore eager-lock", "Explore",
          "explore outage", "ExploreOutage",
          "explore repair", "ExploreRepair",
          "explore sizes", "ExploreSizes");

  static List<String> commands() throws IOException {
    return Files.readAllLines(Path.of("src/test/releases/commands.txt"));
  }

  @ParameterizedTest
  @MethodSource("commands")
  void commandHasItsOptions(String line) throws ClassNotFoundException {
    Map<Boolean, List<String>> byDash =
        Stream.of(line.split(" ")).collect(Collectors.partitioningBy(word -> word.startsWith("-")));
    assertThat(command(byDash.get(false)).getCommandSpec().optionsMap().keySet())
        .containsAll(byDash.get(true));
  }

  private static CommandLine command(List<String> words) throws ClassNotFoundException {
    String explorer = EXPLORERS.get(String.join(" ", words));
    if (explorer != null) {
      return new CommandLine(Class.forName(Explore.class.getPackageName() + "." + explorer));
    }
    CommandLine command = Main.commandLine(words.toArray(String[]::new));
    for (String word : words) {
      assertThat(command.getSubcommands()).containsKey(word);
      command = command.getSubcommands().get(word);
    }
    return command;
  }

  @Test
  void mountTakesItsOptions() {
    assertThat(MOUNT_OPTIONS.split("\\s"))
        .allSatisfy(option ->
            assertThatCode(() -> MountFlags.parse(Path.of("/m"), List.of(option)))
                .doesNotThrowAnyException());
  }

  @Test
  void simulateTakesItsOptions() throws Exception {
    List<String> command = new ArrayList<>();
    command.add(System.getProperty("java.home") + "/bin/java");
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Simulate.class.getName()));
    command.addAll(List.of(SIMULATE_OPTIONS.split(" ")));
    assertThat(new ProcessBuilder(command).start().waitFor()).isZero();
  }
}
