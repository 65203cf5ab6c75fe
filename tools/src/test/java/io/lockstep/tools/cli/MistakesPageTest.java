package io.lockstep.tools.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.cli.options.CommandGroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** The author of a new command has to decide whether it can destroy data or redundancy. */
class MistakesPageTest {
  private static final Path PAGE = Path.of("../docs/mistakes.md");

  /** A drain and a replacement drop a replica only when its new copy is complete. */
  private static final String HARMLESS =
      """
      quickstart, quickstart status, quickstart stop, help, completion, mount, csi, undelete, join,
      volume create, volume list, volume info, volume check, volume undelete,
      snapshot create, snapshot list, snapshot info, snapshot diff, snapshot clone, quota set, quota list,
      backup list, backup check, backup restore, backup unwatch, metadata backup,
      mirror status, mirror sync, mirror check, mirror resync, mirror pause, mirror demote, mirror run,
      cluster status, cluster set, cluster spare, cluster init, cluster token, cluster start,
      cluster restart, cluster enable, cluster run, cluster stop, client add, client list,
      storage, storage list, storage add, storage replace, storage set, storage drain,
      storage quarantine, master, master list, master add, master transfer,
      kubernetes machine, kubernetes steward, doctor, console, top, events, lock list, lock dump,
      heal status, heal list, heal rate, repair pause, repair resume, scrub,
      du, bench, stress, repro, simulate, explore
      """;

  @Test
  void eachCommandIsOnThePageOrHarmless() throws IOException {
    List<String> listed = new ArrayList<>();
    for (String line : Files.readAllLines(PAGE)) {
      if (line.startsWith("| `")) {
        String commands = line.substring(0, line.indexOf('|', 1));
        Pattern.compile("`([^`]+)`")
            .matcher(commands)
            .results()
            .forEach(command -> listed.add(command.group(1)));
      }
    }
    List<String> all = new ArrayList<>();
    collect(Main.commandLine(), all);

    assertThat(all).containsAll(listed);
    all.removeAll(listed);
    assertThat(all)
        .as("a command that can destroy something belongs in %s, any other in HARMLESS", PAGE)
        .isSubsetOf(HARMLESS.strip().split(",\\s+"));
  }

  private static void collect(CommandLine parent, List<String> names) {
    for (CommandLine command : parent.getSubcommands().values()) {
      if (!(command.getCommand() instanceof CommandGroup)) {
        names.add(command.getCommandSpec().qualifiedName().replaceFirst("^lockstep ", ""));
      }
      collect(command, names);
    }
  }
}
