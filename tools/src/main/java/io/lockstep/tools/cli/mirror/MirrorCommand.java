package io.lockstep.tools.cli.mirror;

import io.lockstep.tools.cli.options.CommandGroup;
import picocli.CommandLine.Command;

/** {@code lockstep mirror ...}. Confined to the main thread. */
@Command(
    name = "mirror",
    description = "Keeps copies of volumes at a second site.",
    subcommands = {
      MirrorFollowCommand.class,
      MirrorStatusCommand.class,
      MirrorOrderCommands.Sync.class,
      MirrorOrderCommands.Check.class,
      MirrorOrderCommands.Resync.class,
      MirrorRoleCommands.Pause.class,
      MirrorRoleCommands.Demote.class,
      MirrorPromoteCommand.class,
      MirrorRunCommand.class
    },
    footer = {"", "Example: lockstep mirror follow photos TOKEN --every 5m --rate 5MiB/s"})
public final class MirrorCommand extends CommandGroup {
  public MirrorCommand() {
    super("mirror command");
  }
}
