package io.lockstep.tools.machine;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.VolumesToPurge;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.local.LocalProcesses;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.MasterRow;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** The ways in which this machine stops being part of a cluster. Confined to its caller. */
public record Leaving(LocalCluster cluster, Consumer<String> progress) {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);

  /** Tells the user of a loss, and fails if the user does not want it. */
  public interface Question {
    void require(String loss) throws UserError;
  }

  /**
   * Moves what this machine holds to the others, then removes it from the cluster. A clone only
   * forgets the cluster.
   *
   * @param fewerReplicas whether its volumes may go on with one replica less, if no other machine
   *     can take its place
   */
  public void leave(boolean fewerReplicas, Question question)
      throws IOException, UserError, Outcome {
    if (directory().isClient()) {
      String name = SecretFile.read(directory().secretFile()).holder().name();
      processes().stop();
      traces().removeSettings();
      progress.accept(
          "this client has deleted its certificate; if it will not join again, run on a server: lockstep client revoke "
              + name);
      return;
    }
    if (isAlone() && cluster.live(ClusterDirectory.MASTER).isEmpty() && !isAddressForeign()) {
      throw Departure.onlyMaster();
    }
    Set<UUID> emptied;
    try (AdminConnection connection = known().connect()) {
      List<MasterRow> masters = KnownMasters.listed(connection);
      MachineCloneCheck original =
          MachineCloneCheck.of(cluster, connection.status(ASK_NS), masters);
      Optional<String> elsewhere = original.runningElsewhere(connection);
      if (elsewhere.isPresent()) {
        leaveAsClone(elsewhere.get());
        return;
      }
      original.refuseIfInDoubt();
      Departure departure = new Departure(connection, name(), progress);
      departure.check(fewerReplicas);
      if (masters.stream().anyMatch(row -> row.getMaster().equals(original.machine()))) {
        MastersLeft left = MastersLeft.without(name(), masters, connection);
        if (left.becomesSingle()) {
          question.require(left.words());
        } else {
          progress.accept(left.words());
        }
      }
      processes().stopMounts();
      emptied = departure.leaveStorage(() -> cluster.stop(directory().storages()));
      departure.leaveMasters();
    }
    processes().stop();
    traces().remove(emptied, /* withMaster= */ true);
    progress.accept(
        "this machine has left, and its certificate and replicas are deleted; to come back, join with a new token");
  }

  private void leaveAsClone(String original) throws IOException, UserError {
    for (String role : directory().roles()) {
      Optional<ReadyFile> ready = cluster.ready(role);
      if (ready.isPresent() && MachineCloneCheck.isForeign(ready.get().address())) {
        // The records were copied from a container on this kernel, and name its processes.
        directory().records().clear();
      }
    }
    processes().stop();
    traces().removeSettings();
    progress.accept(
        "this machine is a clone of the one at "
            + original
            + ", which stays in the cluster; only the certificate and the settings here are removed, so it can join with a new token");
  }

  /** Starts the daemons of this machine that do not run. */
  public interface Start {
    void run() throws IOException, UserError;
  }

  /** Ends a cluster that has only this machine, and no files. */
  public void dissolve(Start start, Question question) throws IOException, UserError, Outcome {
    if (directory().isClient()) {
      throw UserError.failed(
          "this machine is a client: run this command on a server of the cluster, or lockstep cluster leave here");
    }
    if (isAlone() && !isAddressForeign()) {
      // Only its master knows whether there are files.
      start.run();
    }
    ClusterTeardown dissolution = new ClusterTeardown(directory(), name());
    ClusterStatusReply status;
    try (AdminConnection connection = known().connect()) {
      List<MasterRow> masters = KnownMasters.listed(connection);
      status = connection.status(ASK_NS);
      if (MachineCloneCheck.of(cluster, status, masters).runningElsewhere(connection).isPresent()) {
        throw UserError.failed("this machine is only a clone; next: lockstep cluster leave");
      }
      dissolution.check(connection, status, masters);
      Optional<String> loss = ClusterTeardown.loss(VolumesToPurge.all(connection));
      if (loss.isPresent()) {
        question.require(loss.get());
      }
      processes().stopMounts();
      // A mount may have held back new files until now.
      status = connection.status(ASK_NS);
      dissolution.refuseIfMounted(status);
      dissolution.check(connection, status, KnownMasters.listed(connection));
    }
    processes().stop();
    traces().remove(dissolution.emptyDaemons(status), /* withMaster= */ true);
    progress.accept(
        "the cluster has ended with its empty or deleted volumes, tokens and certificates; this machine can now join or begin another one");
  }

  /** Whether this machine knows of no master but its own. */
  public boolean isAlone() throws IOException, UserError {
    return known().latest().equals(List.of(self().masterAddress()));
  }

  private boolean isAddressForeign() throws IOException, UserError {
    return MachineCloneCheck.isForeign(self().masterAddress());
  }

  private MachineFile self() throws UserError {
    return MachineFile.read(directory().machineFile());
  }

  private String name() throws UserError {
    return self().name();
  }

  private ClusterDirectory directory() {
    return cluster.directory();
  }

  private KnownMasters known() {
    return new KnownMasters(directory());
  }

  private LocalProcesses processes() {
    return new LocalProcesses(cluster, progress);
  }

  private LocalTraces traces() {
    return new LocalTraces(directory(), progress);
  }
}
