package io.lockstep.tools.cli;

import io.lockstep.tools.cli.mirror.MirrorCommand;
import io.lockstep.tools.cli.quota.QuotaCommand;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The commands of {@code lockstep}, grouped by task. The parser, the help and the reference all
 * read this table, so each command has a group. Immutable.
 */
final class CommandTable {
  /** The commands for one task. Immutable. */
  record Group(String title, List<Entry> commands) {}

  /** One command. Its name is repeated here, because reading annotations is slow. Immutable. */
  record Entry(String name, Class<?> type) {}

  static final List<Group> GROUPS =
      List.of(
          group(
              "Get started",
              new Entry("quickstart", QuickstartCommand.class),
              new Entry("help", HelpCommand.class),
              new Entry("completion", CompletionCommand.class)),
          group(
              "Use volumes",
              new Entry("volume", VolumeCommand.class),
              new Entry("quota", QuotaCommand.class),
              new Entry("mount", MountCommand.class),
              new Entry("umount", UmountCommand.class),
              new Entry("du", DuCommand.class),
              new Entry("csi", CsiCommand.class)),
          group(
              "Protect and restore data",
              new Entry("snapshot", SnapshotCommand.class),
              new Entry("undelete", UndeleteCommand.class),
              new Entry("backup", BackupCommand.class),
              new Entry("mirror", MirrorCommand.class),
              new Entry("metadata", MetadataCommand.class)),
          group(
              "Manage machines and disks",
              new Entry("cluster", ClusterCommand.class),
              new Entry("join", MachineCommands.Join.class),
              new Entry("client", ClientCommand.class),
              new Entry("storage", StorageCommand.class),
              new Entry("master", MasterCommand.class),
              new Entry("kubernetes", KubernetesCommand.class)),
          group(
              "Watch the cluster",
              new Entry("doctor", DoctorCommand.class),
              new Entry("console", ConsoleCommand.class),
              new Entry("top", TopCommand.class),
              new Entry("events", EventsCommand.class),
              new Entry("lock", LockCommand.class)),
          group(
              "Repair replicas",
              new Entry("heal", HealCommand.class),
              new Entry("repair", RepairCommand.class),
              new Entry("scrub", ScrubCommand.class)),
          group(
              "Measure and test",
              new Entry("bench", BenchCommand.class),
              new Entry("stress", StressCommand.class),
              new Entry("repro", SourceTreeCommand.Repro.class),
              new Entry("simulate", SourceTreeCommand.Simulate.class),
              new Entry("explore", SourceTreeCommand.Explore.class)));

  private CommandTable() {}

  /** All commands, in the order of the help. */
  static Map<String, Class<?>> byName() {
    Map<String, Class<?>> commands = new LinkedHashMap<>();
    for (Group group : GROUPS) {
      for (Entry command : group.commands()) {
        commands.put(command.name(), command.type());
      }
    }
    return Collections.unmodifiableMap(commands);
  }

  private static Group group(String title, Entry... commands) {
    return new Group(title, List.of(commands));
  }
}
