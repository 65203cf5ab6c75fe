package io.lockstep.tools.kubernetes;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.metadata.store.DamageNotes;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.ClusterSurvey;
import io.lockstep.tools.config.ZoneName;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.machine.GivenDisk;
import io.lockstep.tools.machine.Machine;
import io.lockstep.tools.machine.MachineFile;
import io.lockstep.tools.process.PrivateDirectory;
import io.lockstep.tools.rollout.MasterMove;
import io.lockstep.tools.rollout.PoolNode;
import io.lockstep.wire.HostPort;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.ListMastersReply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Runs this node as a machine of the cluster: joins, keeps its daemons running, and starts a master
 * when the {@link NodeOperator} asks for one. A node that has joined starts without the API server.
 *
 * <p>The pod is ready once its daemons have caught up, and stays so while they run. Later heals do
 * not count, because a rolling update would delete all unready pods at once. Confined to the main
 * thread.
 */
public final class NodeMachine {
  private static final Path READY = Path.of("/run/lockstep-ready");
  private static final long RESTART_NS = TimeUnit.SECONDS.toNanos(15);
  private static final int LIVES_MAX = 10_000;
  private static final int REMOVED_ROUNDS_MAX = 10;

  private final KubernetesApi api;
  private final List<Path> disks;
  private final LocalBackupStore backups;
  private final IsolatedSteps chores;
  private final String node;
  private final String address;
  private final ClusterDirectory directory;
  private final LocalCluster processes;
  private final Machine machine;
  private final DiscoverySecrets meeting;
  private final NodeConnection connection;
  private int removedRounds;
  private long nextStartNs = System.nanoTime();

  public NodeMachine(
      KubernetesApi api, List<Path> disks, LocalBackupStore backups, Consumer<String> log)
      throws UserError {
    this.api = api;
    this.disks = List.copyOf(disks);
    this.backups = backups;
    this.chores = new IsolatedSteps(log);
    this.node = KubernetesApi.variable("NODE");
    this.address = KubernetesApi.variable("ADDRESS");
    this.directory = new ClusterDirectory(Path.of(KubernetesApi.variable("MACHINE_DIR")));
    this.processes = new LocalCluster(directory, LocalCluster.launcher(), false, Map.of());
    this.machine = new Machine(processes, chores::say);
    this.meeting = new DiscoverySecrets(api, node);
    this.connection = new NodeConnection(directory);
  }

  /** Never returns. */
  public void run() throws InterruptedException {
    while (true) {
      chores.attempt(this::round);
      chores.rest();
    }
  }

  private void round() throws IOException, UserError, Outcome {
    if (!directory.hasJoined()) {
      enter();
    }
    Path hold = directory.top().resolveSibling("hold");
    if (Files.exists(hold)) {
      Files.deleteIfExists(READY);
      processes.stop(List.of(ClusterDirectory.MASTER));
      chores.say("the master is stopped, and nothing is started, while " + hold + " exists");
      return;
    }
    machine.move(address, List.of());
    MachineFile self = MachineFile.read(directory.machineFile());
    ListMastersReply leader;
    try {
      leader = ClusterSurvey.masters(connection.get());
    } catch (Outcome _) {
      chores.say("no master leads");
      chores.attempt(() -> findMasters(self));
      keepRunning();
      return;
    }
    chores.attempt(() ->
        meeting.publish(
            connection.get(),
            machine,
            leader.getMastersList(),
            leader.getSelf().equals(self.name())));
    if (leader.getMastersList().stream().noneMatch(row -> row.getMaster().equals(self.name()))) {
      chores.attempt(() -> followSteward(self));
    } else {
      removedRounds = 0;
      // If its directory was lost, an empty one joins in its place.
      PrivateDirectory.make(directory.data(ClusterDirectory.MASTER));
    }
    chores.attempt(this::keepRunning);
    if (Files.notExists(READY)
        && allRun()
        && ClusterSurvey.of(connection.get()).isInStep(self.name())) {
      Files.createFile(READY);
      chores.say("machine " + self.name() + " is in step");
    }
    backups.maybeBegin(directory);
  }

  /** A reinstalled node joins under a new name, which takes nothing from its former self. */
  private void enter() throws IOException, UserError, Outcome {
    String label = KubernetesApi.label(api.get("/api/v1/nodes/" + node), NodeObjects.ZONE);
    String zone = ZoneName.parse(label.isEmpty() ? "none" : label);
    Optional<JoinToken> token = meeting.enter();
    List<Path> usable = withoutDead(disks, chores::say);
    for (int life = 1; ; life++) {
      MachineFile self =
          MachineFile.of(PoolNode.machineName(node, life), address, HostPort.MASTER_PORT)
              .inZone(zone);
      if (token.isEmpty()) {
        machine.init(self, usable, () -> {});
        return;
      }
      try {
        machine.joinKeepingDisks(token.get(), self, MasterMove.MASTERS, usable);
        return;
      } catch (Outcome e) {
        // A bad token has the same code as a revoked name.
        boolean taken =
            e.code() == ErrorCode.EXISTS
                || String.valueOf(e.getMessage()).contains("'" + self.name() + "' was revoked");
        if (!taken || life == LIVES_MAX) {
          throw e;
        }
      }
    }
  }

  /**
   * Leaves out the disks that answer with an error. A missing directory may be a typing error, and
   * still fails the join. So does the loss of all disks: no disks would mean the node's own one.
   */
  static List<Path> withoutDead(List<Path> disks, Consumer<String> log) throws UserError {
    List<Path> usable = new ArrayList<>();
    for (Path disk : disks) {
      Path place = GivenDisk.parse(disk).directory();
      if (Files.exists(place) || Files.notExists(place)) {
        usable.add(disk);
      } else {
        log.accept(
            place + " cannot be read; replace it, then: lockstep storage add " + Shell.quote(disk));
      }
    }
    return usable.isEmpty() ? disks : usable;
  }

  /** Restarts the daemons only if a master is at an address that they do not know. */
  private void findMasters(MachineFile self) throws IOException, UserError {
    if (directory.roles().contains(ClusterDirectory.MASTER)) {
      meeting.announce(self);
    }
    Set<String> all = new LinkedHashSet<>(meeting.masters());
    // A master may not have announced itself yet.
    all.addAll(List.of(directory.masterAddress().split(",")));
    machine.move(address, List.copyOf(all));
  }

  /** For a machine that is not among the masters. */
  private void followSteward(MachineFile self) throws IOException, UserError {
    Path master = directory.data(ClusterDirectory.MASTER);
    if (new DamageNotes(master).isRejoining()) {
      if (processes.live(ClusterDirectory.MASTER).isEmpty() && mayStart()) {
        machine.launch();
      }
      return;
    }
    if (processes.live(ClusterDirectory.MASTER).isPresent()) {
      // A new master is ready only when it has joined. A removed one may not notice its removal.
      removedRounds = processes.ready(ClusterDirectory.MASTER).isPresent() ? removedRounds + 1 : 0;
      if (removedRounds < REMOVED_ROUNDS_MAX) {
        return;
      }
      processes.stop(List.of(ClusterDirectory.MASTER));
    }
    if (Files.exists(master)) {
      // A removed master would join again at its next start.
      Path aside = master.resolveSibling("master.removed");
      DurableFiles.deleteTree(aside);
      DurableFiles.move(master, aside);
      chores.say("this machine has no master any more; its directory is now " + aside);
    }
    if (mayStart()
        && api.get(api.path(NodeOperator.RECORD))
            .path("data")
            .path(NodeOperator.MASTER_TO)
            .asString()
            .equals(self.name())) {
      PrivateDirectory.make(master);
    }
  }

  private boolean mayStart() {
    return System.nanoTime() - nextStartNs >= 0;
  }

  /** A daemon that does not start is tried again, and the others go on meanwhile. */
  private void keepRunning() throws IOException, UserError {
    if (allRun()) {
      return;
    }
    Files.deleteIfExists(READY);
    if (mayStart()) {
      nextStartNs = System.nanoTime() + RESTART_NS;
      meeting.onStart();
      machine.launch();
    }
  }

  private boolean allRun() throws IOException {
    for (String role : directory.roles()) {
      if (processes.live(role).isEmpty()) {
        return false;
      }
    }
    return true;
  }
}
