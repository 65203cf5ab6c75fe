package io.lockstep.tools.process;

import io.lockstep.core.Agent;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.IoReason;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.wire.HostPort;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the addresses of the masters in a file, for the next process of a mount (P17). Its command
 * line has those from the start of the mount, which may all have been replaced since. Also tells a
 * running mount the addresses that {@code cluster start --masters} was given. Immutable.
 */
final class MountMasters {
  private static final Logger LOG = LoggerFactory.getLogger(MountMasters.class);
  private static final long LOOK_NS = TimeUnit.SECONDS.toNanos(2);

  private final Path file;
  private final List<String> given;
  private final ClusterDirectory machine;

  MountMasters(Path state, MountSettings settings) {
    String mount = settings.directory() + "\0" + settings.secretFile();
    this.file =
        MountRecord.directory(state)
            .resolve(UUID.nameUUIDFromBytes(mount.getBytes(StandardCharsets.UTF_8)) + ".masters");
    this.given = settings.masters();
    this.machine = new ClusterDirectory(settings.secretFile().toAbsolutePath().getParent());
  }

  List<String> forSuccessor() {
    return Stream.concat(addressesIn(file).stream(), given.stream()).distinct().toList();
  }

  /** None if the file is missing. */
  private static List<String> addressesIn(Path file) {
    try {
      return Files.readAllLines(file).stream()
          .filter(line -> HostPort.parseMaster(line) != null)
          .toList();
    } catch (IOException _) {
      return List.of();
    }
  }

  /** Passes on each change of the machine's list of masters. The agent may wait for the disk. */
  void watchMachine(Agent agent, Consumer<List<String>> onMoved) {
    if (machine.isMachine()) {
      List<String> first = addressesIn(machine.mastersFile());
      agent.schedule(LOOK_NS, () -> lookAtMachine(agent, onMoved, first));
    }
  }

  private void lookAtMachine(Agent agent, Consumer<List<String>> onMoved, List<String> before) {
    List<String> now = addressesIn(machine.mastersFile());
    if (!now.isEmpty() && !now.equals(before)) {
      LOG.info("this machine now looks for the masters at {}", now);
      onMoved.accept(now);
    }
    agent.schedule(LOOK_NS, () -> lookAtMachine(agent, onMoved, now));
  }

  /** The agent may wait for the disk. */
  void follow(Agent agent, Supplier<List<String>> masters) {
    agent.deliver(() -> look(agent, masters, List.of()));
  }

  private void look(Agent agent, Supplier<List<String>> masters, List<String> written) {
    List<String> now = masters.get();
    List<String> kept = now.equals(written) || tryWrite(now) ? now : written;
    agent.schedule(LOOK_NS, () -> look(agent, masters, kept));
  }

  private boolean tryWrite(List<String> masters) {
    try {
      Files.createDirectories(file.getParent());
      DurableFiles.replace(file, String.join("\n", masters).getBytes(StandardCharsets.UTF_8));
      return true;
    } catch (IOException e) {
      LOG.debug("the addresses of the masters are not kept: {}", IoReason.withFile(e));
      return false;
    }
  }
}
