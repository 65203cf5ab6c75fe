package io.lockstep.tools.machine;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.ClusterIdFile;
import io.lockstep.tools.config.Entries;
import io.lockstep.tools.config.SigningKeyFile;
import io.lockstep.tools.config.YamlFile;
import io.lockstep.tools.disks.FoundBackup;
import io.lockstep.tools.disks.StoredDaemon;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * What the directory of a machine knows of the masters, also when they are all lost: where they
 * were, and how many the cluster should have. Immutable.
 */
public record KnownMasters(ClusterDirectory directory) {
  /** Names the command that the only machine of a cluster needs in place of a leave. */
  public static final String DISSOLVE =
      "to end a cluster that has no files, for example to join another one: lockstep cluster dissolve";

  private static final int USUAL = 3;
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(10);

  /** The directory of this machine's master. */
  public Path own() {
    return directory.data(ClusterDirectory.MASTER);
  }

  /**
   * The addresses that the storage daemon heard last; with a single master, those of the joining.
   */
  List<String> latest() throws IOException {
    List<String> heard = directory.heardMasters();
    return heard.isEmpty() ? Files.readAllLines(directory.mastersFile()) : heard;
  }

  AdminConnection connect() throws IOException, UserError {
    List<String> masters = List.of(directory.masterAddress().split(","));
    return AdminConnection.open(new ClusterAddress(masters, directory.secretFile()));
  }

  /** Whether a master leads, and takes the certificate of this server. */
  boolean hasLeader() throws IOException, UserError {
    try (AdminConnection connection = connect()) {
      connection.status(ASK_NS);
      return true;
    } catch (Outcome _) {
      return false;
    }
  }

  /** The id of this machine's cluster; 0 = none of its files tells. */
  long cluster() throws IOException {
    for (String role : directory.storages()) {
      long cluster = StoredDaemon.in(directory.data(role)).map(StoredDaemon::cluster).orElse(0L);
      if (cluster != 0) {
        return cluster;
      }
    }
    try {
      return SigningKeyFile.beside(directory.secretFile()).read().getCluster();
    } catch (UserError _) {
      return new ClusterIdFile(directory).read();
    }
  }

  /** The masters that the cluster has now. */
  public static List<MasterRow> listed(AdminConnection connection) throws Outcome {
    Request list = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    return connection.ask(list, ASK_NS).getListMasters().getMastersList();
  }

  /** Whether this machine has stored data of the cluster, and has no data of a master. */
  public boolean hasOnlyStorage() {
    try {
      for (String role : directory.storages()) {
        if (StorageDirectory.clusterOf(directory.data(role)) != 0) {
          return MasterDirectory.clusterOf(own()) == 0;
        }
      }
      return false;
    } catch (IOException | Outcome _) {
      // The process of a damaged directory says what is wrong, and the other one can run.
      return false;
    }
  }

  /**
   * Whether a master ran here when the cluster was last heard, and its directory is gone or empty.
   */
  public boolean isOwnLost() throws IOException, UserError {
    return hasOnlyStorage()
        && latest().contains(MachineFile.read(directory.machineFile()).masterAddress());
  }

  /** What to do if {@link #isOwnLost}, and no other master leads. */
  public String advice() {
    Optional<FoundBackup> backup = directory.newestBackup();
    return "if other masters have their directories, start them; if all are lost, restore "
        + backup
            .map(found -> "the newest backup, which is of " + found.taken() + " here,")
            .orElse("a backup")
        + " on one machine: lockstep metadata restore "
        + FoundBackup.argument(backup)
        + " --data "
        + Shell.quote(own())
        + "; then, on each machine that had a master: lockstep cluster start";
  }

  /**
   * How many masters the cluster should have. If this machine was not told: three, once it has had
   * so many.
   */
  public int wanted() throws IOException, UserError {
    Path file = directory.wantedMastersFile();
    if (Files.notExists(file)) {
      return latest().size() >= USUAL ? USUAL : 1;
    }
    Entries entries = YamlFile.read(file);
    int wanted = entries.integer("masters", 1, 1, ClusterDirectory.MASTERS_MAX);
    entries.refuseOthers();
    return wanted;
  }

  void want(int count) throws IOException {
    DurableFiles.replace(
        directory.wantedMastersFile(),
        ("masters: " + count + "\n").getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Stores what {@link #wanted} has concluded, before the storage daemon hears of fewer masters.
   */
  void keepWanted() throws IOException, UserError {
    if (Files.notExists(directory.wantedMastersFile()) && wanted() > 1) {
      want(wanted());
    }
  }

  /** Without a storage daemon that hears of the masters, commands find them through the own one. */
  void keepOwnIfDiskless() throws IOException, UserError {
    String own = MachineFile.read(directory.machineFile()).masterAddress();
    if (directory.storages().isEmpty() && !latest().contains(own)) {
      replace(Stream.concat(Stream.of(own), latest().stream()).toList());
    }
  }

  /** Notes a new address of one master. The storage daemon must not run. */
  void move(String from, String to) throws IOException {
    replace(latest().stream().map(each -> each.equals(from) ? to : each).toList());
  }

  /** Forgets all other addresses. The storage daemon must not run. */
  void replace(List<String> addresses) throws IOException {
    DurableFiles.replace(
        directory.mastersFile(),
        (String.join("\n", addresses) + "\n").getBytes(StandardCharsets.UTF_8));
    for (String role : directory.storages()) {
      try {
        if (!StorageDirectory.mastersOf(directory.data(role)).isEmpty()) {
          StorageDirectory.keepMasters(directory.data(role), addresses);
        }
      } catch (IOException _) {
        // One bad disk must not keep the others from starting. Its daemon reports it.
      }
    }
  }
}
