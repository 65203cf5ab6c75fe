package io.lockstep.tools.machine;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.Outcome;
import io.lockstep.core.Phrases;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Rebuild;
import io.lockstep.tools.cluster.VolumesToPurge;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ForgetDaemon;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.RemoveMaster;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.Retirement;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.TransferLead;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Takes one machine out of its cluster: its replicas move to others, then its master leaves.
 * Confined to its caller.
 */
final class Departure {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);

  private final AdminConnection connection;
  private final String machine;
  private final Consumer<String> progress;

  /** Stops the storage daemons of this machine. */
  interface StorageStop {
    void run() throws IOException, UserError;
  }

  Departure(AdminConnection connection, String machine, Consumer<String> progress) {
    this.connection = connection;
    this.machine = machine;
    this.progress = progress;
  }

  /**
   * Fails if the cluster could not go on without this machine. Call it before anything is stopped.
   *
   * @param fewerReplicas whether volumes may go on with one replica less if no other machine can
   *     take it
   */
  void check(boolean fewerReplicas) throws Outcome, UserError {
    if (masters().stream().allMatch(row -> row.getMaster().equals(machine))) {
      throw onlyMaster();
    }
    checkStorage(status(), fewerReplicas);
  }

  static UserError onlyMaster() {
    return UserError.failed(
        "this machine has the only master: without it there is no cluster; lockstep cluster stop"
            + " ends its processes and keeps the data; %s",
        KnownMasters.DISSOLVE);
  }

  void checkStorage(ClusterStatusReply status, boolean fewerReplicas) throws Outcome, UserError {
    if (scarce(status).isEmpty() || own(status).isEmpty()) {
      return;
    }
    for (VolumeRow volume : scarce(status)) {
      refuseIfTooFew(volume, others(status), fewerReplicas);
    }
    // The daemons will stop first, so nothing can be copied from them.
    List<UUID> here = own(status).stream().map(row -> Convert.uuid(row.getDaemon())).toList();
    for (VolumeRow volume : status.getVolumesList()) {
      for (SetConfigMessage set : volume.getSetsList()) {
        List<UUID> inStep = Convert.config(set).readers().stream().map(Member::daemon).toList();
        if (!inStep.isEmpty() && here.containsAll(inStep)) {
          throw UserError.failed(
              "volume %s has files whose only replica in step is on this machine; let another machine"
                  + " join first, wait for heal, or delete the volume",
              volume.getName());
        }
      }
    }
  }

  /**
   * Returns when no replica is on this machine, and its storage daemons are stopped and forgotten.
   *
   * @return the ids of those daemons
   */
  Set<UUID> leaveStorage(StorageStop stop) throws Outcome, IOException, UserError {
    ClusterStatusReply status = status();
    List<DaemonRow> own = own(status);
    if (own.isEmpty()) {
      stop.run();
      return Set.of();
    }
    // A daemon that has stopped leaves although no other machine can take its replicas.
    boolean gone = !scarce(status).isEmpty();
    if (gone) {
      progress.accept(
          "volumes lose a replica, which is rebuilt when another machine joins: "
              + Phrases.some(scarce(status).stream().map(VolumeRow::getName).toList(), ", "));
      stop.run();
    }
    progress.accept("moving the replicas of this machine to others");
    try {
      for (DaemonRow daemon : own) {
        Rebuild.askOnceStopped(
            connection,
            Request.newBuilder()
                .setRetireDaemon(
                    RetireDaemon.newBuilder()
                        .setDaemon(daemon.getDaemon())
                        .setRetirement(Retirement.newBuilder().setGone(gone))));
      }
    } catch (Outcome e) {
      if (e.code() == ErrorCode.NO_SPACE) {
        // The machine stays, so its other disks must not be left draining.
        for (DaemonRow daemon : own.stream().filter(row -> !row.getRetiring()).toList()) {
          Rebuild.cancel(connection, daemon.getDaemon());
        }
      }
      throw e;
    }
    for (DaemonRow daemon : own) {
      Rebuild.await(connection, daemon.getDaemon(), _ -> {});
    }
    VolumesToPurge.all(connection)
        .on(own.stream().map(DaemonRow::getDaemon).toList())
        .loss()
        .ifPresent(progress);
    stop.run();
    for (DaemonRow daemon : own) {
      Rebuild.askOnceStopped(
          connection,
          Request.newBuilder()
              .setForgetDaemon(ForgetDaemon.newBuilder().setDaemon(daemon.getDaemon())));
    }
    return own.stream().map(row -> Convert.uuid(row.getDaemon())).collect(Collectors.toSet());
  }

  private ClusterStatusReply status() throws Outcome {
    return connection.status(ASK_NS);
  }

  /** The storage daemons of this machine. */
  private List<DaemonRow> own(ClusterStatusReply status) {
    return status.getDaemonsList().stream()
        .filter(daemon -> daemon.getMachine().equals(machine))
        .toList();
  }

  /** The volumes for which the other machines are too few. */
  private List<VolumeRow> scarce(ClusterStatusReply status) {
    long others = others(status);
    return status.getVolumesList().stream().filter(row -> others < row.getReplicas()).toList();
  }

  /** How many other machines can hold replicas. */
  private long others(ClusterStatusReply status) {
    return status.getDaemonsList().stream()
        .filter(daemon -> daemon.getAlive() && !daemon.getMachine().equals(machine))
        .map(DaemonRow::getMachine)
        .distinct()
        .count();
  }

  private static void refuseIfTooFew(VolumeRow volume, long others, boolean fewerReplicas)
      throws UserError {
    if (others < volume.getMinReplicas()) {
      throw UserError.failed(
          "volume %s would have %d replicas and could not be written, as it needs %d; let another"
              + " machine join first, or delete the volume",
          volume.getName(), others, volume.getMinReplicas());
    }
    if (!fewerReplicas) {
      throw UserError.failed(
          "volume %s would have %d replicas instead of %d; let another machine join first, or give"
              + " --fewer-replicas",
          volume.getName(), others, volume.getReplicas());
    }
  }

  /** Lets the other masters go on without that of this machine, if it has one. */
  void leaveMasters() throws Outcome {
    List<MasterRow> masters = masters();
    for (MasterRow row : masters) {
      if (row.getMaster().equals(machine)) {
        progress.accept("leaving the masters");
        if (row.getLeads() && masters.size() > 2) {
          ask(Request.newBuilder().setTransferLead(TransferLead.newBuilder().setFrom(machine)));
        }
        removeMaster();
      }
    }
    giveNameBack();
  }

  /** Lets another machine join under this name. This one must then delete its certificate. */
  void giveNameBack() throws Outcome {
    try {
      ask(
          Request.newBuilder()
              .setRevokeIdentity(RevokeIdentity.newBuilder().setName(machine).setLeft(true)));
    } catch (Outcome e) {
      // A repeated request finds no such name; and nobody may listen to this machine any more.
      if (e.code() != ErrorCode.NOT_FOUND
          && e.code() != ErrorCode.UNAUTHENTICATED
          && e.code() != ErrorCode.TIMED_OUT) {
        throw e;
      }
    }
  }

  private void removeMaster() throws Outcome {
    try {
      ask(Request.newBuilder().setRemoveMaster(RemoveMaster.newBuilder().setMaster(machine)));
    } catch (Outcome e) {
      // A repeated request finds it gone.
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
    }
  }

  private List<MasterRow> masters() throws Outcome {
    ListMastersReply reply =
        ask(Request.newBuilder().setListMasters(ListMasters.getDefaultInstance())).getListMasters();
    return reply.getMastersList();
  }

  private Reply ask(Request.Builder request) throws Outcome {
    return connection.ask(request.build(), ASK_NS);
  }
}
