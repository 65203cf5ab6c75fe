package io.lockstep.storage.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Room;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.registry.ReplicaRecord;
import io.lockstep.storage.registry.ReplicaRegistry;
import io.lockstep.storage.registry.ReplicaState;
import io.lockstep.storage.registry.Verify;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.RepairIntents;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.EpochBarrier;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.disk.ScrubState;
import io.lockstep.storage.server.replicas.QuarantineTasks;
import io.lockstep.storage.store.ExtentList;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.EnsureReplica;
import io.lockstep.wire.message.SetConfigMessage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates, opens, deletes and verifies replicas. The registry decides each step, and the step is
 * durable before the disk is touched. When the daemon starts, and before each verify, the disk is
 * the truth (I6, I7).
 *
 * <p>Confined to the control agent, but for {@link #open}, which runs before it.
 */
final class ReplicaLifecycle {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaLifecycle.class);

  /**
   * By then, a deleted replica has usually lost the hard links that kept its clones from freeing.
   */
  private static final long UNLINKED_NS = TimeUnit.SECONDS.toNanos(10);

  private final DaemonContext context;
  private final ReplicaRules rules;
  private final QuarantineTasks quarantine;
  private final ReplicaRegistry registry = new ReplicaRegistry();
  private final Map<Long, List<BiConsumer<ErrorCode, String>>> creating = new HashMap<>();
  private final Set<Long> deleting = new HashSet<>();
  private final Set<Long> puttingAside = new HashSet<>();
  private boolean verifying;

  ReplicaLifecycle(DaemonContext context, ReplicaRules rules, QuarantineTasks quarantine) {
    this.context = context;
    this.quarantine = quarantine;
    this.rules = rules;
  }

  /**
   * Finds the replicas on the disk, without looking at their objects. The daemon serves no requests
   * yet.
   */
  void open() throws IOException, Outcome {
    if (!rules.opensFromDisk() || context.db().isUnopened()) {
      registry.onOpened(List.of());
      return;
    }
    List<Path> strays = new ArrayList<>();
    List<Long> directories = context.directories().list(strays);
    for (Path stray : strays) {
      if (ReplicaDirectory.isGone(stray)) {
        context.layers().discard(stray);
      } else {
        quarantine.take(stray, "left by a creation that did not finish, or not of Lockstep");
      }
    }
    Map<Long, SetConfigMessage> configs = new HashMap<>();
    context.db().configs().forEach(config -> configs.put(config.getSet(), config));
    List<ReplicaRecord> live = new ArrayList<>();
    for (ReplicaRecord record : context.db().records()) {
      if (record.state() == ReplicaState.LIVE) {
        live.add(record);
      } else {
        finish(record);
      }
    }
    registry.onOpened(live);
    context.layers().syncMaps();
    for (ReplicaRecord record : live) {
      openReplica(record, configs.get(record.set()));
    }
    for (long set : context.directories().list(new ArrayList<>())) {
      if (registry.record(set) == null) {
        quarantine.take(context.directories().directory(set), "no record of this replica");
      }
    }
    LOG.info(
        "{}: {} replicas, {} directories, incarnation {}",
        context.data().root(),
        live.size(),
        directories.size(),
        context.data().incarnation());
  }

  /** Undoes a creation that did not finish, or finishes a deletion. */
  private void finish(ReplicaRecord record) throws IOException {
    Path directory = context.directories().directory(record.set());
    boolean created = record.state() != ReplicaState.DELETING;
    if (created && !context.directories().isEmpty(record.set(), record.volume())) {
      quarantine.take(directory, "found where a replica was being made");
    } else if (Files.exists(directory)) {
      context.layers().discard(directory);
    }
    context.db().removeReplica(record.set());
  }

  private void openReplica(ReplicaRecord record, SetConfigMessage config)
      throws IOException, Outcome {
    Replica replica = new Replica(record.set(), record.volume(), view(record.set(), config));
    context.replicas().put(record.set(), replica);
    if (context.directories().tryMend(record.set(), record.volume())) {
      LOG.warn(
          "replica {}: its file 'replica' was damaged, and is mended",
          Long.toHexString(record.set()));
    }
    try {
      context.directories().check(record.set());
    } catch (Outcome e) {
      LOG.error("replica {} is lost: {}", Long.toHexString(record.set()), e.getMessage());
      replica.lose(e.getMessage());
      return;
    }

    replica.scrub.onOpened(context.db().scrubbed(record.set()));
    new RepairIntents(context.db()).forEach(record.set(), replica.scrub::onInterrupted);
  }

  private Replica.View view(long set, SetConfigMessage config) throws Outcome {
    SetConfigMessage known =
        config == null ? SetConfigMessage.newBuilder().setSet(set).build() : config;
    return Replica.View.of(known, context.data().daemon(), context.data().incarnation());
  }

  /** Creates or reuses the replica. Calls {@code onDone} when it is LIVE or was refused. */
  void ensure(EnsureReplica request, BiConsumer<ErrorCode, String> onDone) {
    long set = request.getSet();
    if (!context.replicas().containsKey(set) && awaitsInodes()) {
      onDone.accept(ErrorCode.BUSY, "a deleted volume is giving up its inodes on this disk");
      return;
    }
    switch (registry.onEnsure(set, request.getVolume(), context.nowNs())) {
      case ReplicaRegistry.Ensure.Refuse(ErrorCode code, String reason) ->
          onDone.accept(code, reason);
      case ReplicaRegistry.Ensure.Reuse _ -> {
        Replica replica = context.replicas().get(set);
        onDone.accept(replica.isLost() ? ErrorCode.NO_REPLICA : ErrorCode.OK, replica.note());
      }
      case ReplicaRegistry.Ensure.Join _ ->
          creating.computeIfAbsent(set, _ -> new ArrayList<>()).add(onDone);
      case ReplicaRegistry.Ensure.Create(var record) -> {
        creating.computeIfAbsent(set, _ -> new ArrayList<>()).add(onDone);
        create(request, record);
      }
    }
  }

  /** The registry would count such a wait as a failure (P48). */
  private boolean awaitsInodes() {
    try {
      context.space().inodes().checkRoom(Limits.REPLICA_INODES);
      return false;
    } catch (Outcome full) {
      Room wanted = new Room(0, Limits.REPLICA_INODES);
      return context.space().refusal(wanted, full, context.nowNs()).code() == ErrorCode.BUSY;
    }
  }

  private void create(EnsureReplica request, ReplicaRecord reserved) {
    long set = request.getSet();
    try {
      context.db().putRecord(reserved);
      context.db().putRecord(registry.onCreating(set));
    } catch (IOException e) {
      onCreated(request, e);
      return;
    }
    long wallTimeNs = context.control().clock().wallTimeNs();
    context.onIo(() -> {
      IOException failure = null;
      try {
        context.space().inodes().checkRoom(Limits.REPLICA_INODES);
        rules.onCreate(context.directories().directory(set));
        context.directories().ensure(set, request.getVolume(), wallTimeNs);
      } catch (IOException e) {
        failure = e;
      } catch (Outcome e) {
        failure = new IOException(e.getMessage(), e);
      }
      IOException problem = failure;
      context.toControl(() -> onCreated(request, problem));
    });
  }

  private void onCreated(EnsureReplica request, IOException problem) {
    long set = request.getSet();
    ErrorCode code = ErrorCode.OK;
    String message = "";
    try {
      if (problem != null) {
        throw problem;
      }
      SetConfigMessage config = request.getConfig().toBuilder().setSet(set).build();
      Replica.View view = view(set, config);
      context.db().putConfig(config);
      context.db().putRecord(registry.onCreated(set));
      context.replicas().put(set, new Replica(set, request.getVolume(), view));
      LOG.info("replica {} is LIVE", Long.toHexString(set));
    } catch (IOException e) {
      code = ErrorCode.IO_ERROR;
      message = IoReason.withFile(e);
    } catch (Outcome e) {
      code = e.code();
      message = e.getMessage();
    }
    if (!code.isOk()) {
      LOG.warn("replica {} cannot be made: {}", Long.toHexString(set), message);
      registry.onCreateFailed(set, message, context.nowNs());
    }
    List<BiConsumer<ErrorCode, String>> waiting = creating.remove(set);
    for (BiConsumer<ErrorCode, String> each : waiting) {
      each.accept(code, message);
    }
  }

  /** Removes a replica with all its objects. OK if there is none. */
  void delete(DeleteReplica request, BiConsumer<ErrorCode, String> onDone) {
    long set = request.getSet();
    Replica there = context.replicas().get(set);
    if (request.getEpoch() != 0
        && there != null
        && Long.compareUnsigned(there.view().epoch(), request.getEpoch()) > 0) {
      onDone.accept(ErrorCode.CONFLICT, "the replica is at epoch " + there.view().epoch());
      return;
    }
    ReplicaRecord record = registry.record(set);
    if (record == null) {
      registry.onUnwanted(set);
      onDone.accept(ErrorCode.OK, "");
      return;
    }
    if (puttingAside.contains(set)) {
      onDone.accept(ErrorCode.BUSY, "the replica is being put aside");
    } else if (there != null
        && there.view().epoch() < request.getKeepBelowEpoch()
        && Files.exists(context.directories().directory(set))) {
      there.lose("the replica is being put aside");
      puttingAside.add(set);
      // Behind the barrier, no disk agent stores or writes out an inline object of the replica.
      EpochBarrier.run(context, _ -> {}, () -> context.onIo(() -> putAside(record, onDone)));
    } else {
      remove(record, onDone);
    }
  }

  private void remove(ReplicaRecord record, BiConsumer<ErrorCode, String> onDone) {
    long set = record.set();
    ReplicaRecord doomed = registry.onDelete(set);
    if (doomed == null) {
      onDone.accept(ErrorCode.BUSY, "the replica is " + record.state());
      return;
    }
    try {
      context.db().putRecord(doomed);
    } catch (IOException e) {
      onDone.accept(ErrorCode.IO_ERROR, e.getMessage());
      return;
    }
    deleting.add(set);
    Replica replica = context.replicas().remove(set);
    if (replica != null) {
      replica.lose("the replica is being deleted");
    }
    EpochBarrier.run(
        context,
        disk -> disk.table().forgetSet(set),
        () -> {
          Set<Family> kin = context.layers().linked().forget(set);
          context.control().schedule(UNLINKED_NS, () -> kin.forEach(context.layers()::onReleased));
          context.onIo(() -> deleteFiles(set, onDone));
        });
  }

  /** Runs on an I/O thread. */
  private void putAside(ReplicaRecord record, BiConsumer<ErrorCode, String> onDone) {
    long set = record.set();
    try {
      context.layers().inline().export(set, context.directories());
      new ExtentList(context.layers(), context.directories(), set).write();
      quarantine.take(context.directories().directory(set), "its set has gone on without it");
      context.toControl(() -> remove(record, onDone));
    } catch (IOException e) {
      context.toControl(() -> onDone.accept(ErrorCode.IO_ERROR, IoReason.withFile(e)));
    }
    context.toControl(() -> puttingAside.remove(set));
  }

  private void deleteFiles(long set, BiConsumer<ErrorCode, String> onDone) {
    ErrorCode code = ErrorCode.OK;
    String message = "";
    try {
      context.directories().delete(set);
      context.db().removeReplica(set);
      context.layers().inline().onReplicaRemoved(set);
    } catch (IOException e) {
      code = ErrorCode.IO_ERROR;
      message = IoReason.withFile(e);
    }
    ErrorCode outcome = code;
    String reason = message;
    context.toControl(() -> {
      deleting.remove(set);
      if (outcome.isOk()) {
        registry.onDeleted(set);
        LOG.info("replica {} is deleted", Long.toHexString(set));
      } else {
        // The record stays DELETING; the next start of the daemon finishes the deletion.
        LOG.error("replica {} cannot be deleted: {}", Long.toHexString(set), reason);
      }
      onDone.accept(outcome, reason);
    });
  }

  /** The replica is in step: from now on, the marks of others name all that it misses. */
  void onInStep(long set) {
    ReplicaRecord whole = registry.onWhole(set);
    if (whole != null) {
      try {
        context.db().putRecord(whole);
      } catch (IOException e) {
        LOG.error("the record of replica {}: {}", Long.toHexString(set), e.getMessage());
      }
    }
  }

  /** Marks name a member by its id, so they say nothing about a replica with a new one (P9). */
  void onRenumbered(long set) throws IOException {
    if (compared(set) != 0) {
      context.db().putCompared(set, 0);
    }
    ReplicaRecord record = registry.onRenumbered(set);
    if (record != null) {
      context.db().putRecord(record);
    }
  }

  /** The replica is built anew. Until a scrub has read it back, it does not count as healthy. */
  void onRebuild(Replica replica) {
    replica.scrub.onOpened(ScrubState.UNVERIFIED);
    try {
      context.db().putScrubbed(replica.set, ScrubState.UNVERIFIED);
    } catch (IOException e) {
      replica.note("its last scrub is not forgotten: " + e.getMessage());
    }
  }

  /** Whether the replica was ever in step. */
  boolean isWhole(long set) {
    ReplicaRecord record = registry.record(set);
    return record != null && record.whole();
  }

  /** How far a heal has compared all objects of the replica. */
  long compared(long set) {
    try {
      return context.db().compared(set);
    } catch (IOException | Outcome e) {
      LOG.warn("replica {} is compared from its start: {}", Long.toHexString(set), e.getMessage());
      return 0;
    }
  }

  List<ReplicaRecord> records() {
    return registry.records();
  }

  /** The replicas that could not be created, with the reason. */
  Map<Long, String> failures() {
    return registry.failures();
  }

  /** Starts a run of the background verify, unless one is under way. */
  void verify() {
    if (!verifying && !context.db().isUnopened()) {
      verifying = true;
      pass(rules.verify());
    }
  }

  /** Corrects the registry by the stored records. Returns false if they cannot be read. */
  private boolean tryReread() {
    Set<Long> busy = new HashSet<>(deleting);
    busy.addAll(creating.keySet());
    try {
      for (long set : registry.onReread(context.db().records(), busy)) {
        LOG.warn("replica {}: memory differed from the disk, which holds", Long.toHexString(set));
      }
      return true;
    } catch (IOException | Outcome e) {
      LOG.warn("verify cannot read the records of replicas: {}", e.getMessage());
      return false;
    }
  }

  private void pass(Verify verify) {
    // Otherwise a wrong record in memory could send a sound replica to quarantine.
    if (rules.opensFromDisk() && !tryReread()) {
      verifying = false;
      return;
    }
    verify.onRegistryListed(registry.records(), registry.lastEpoch());
    context.onIo(() -> {
      List<Long> found = null;
      try {
        found = context.directories().list(new ArrayList<>());
        rules.onDiskListed();
      } catch (IOException e) {
        LOG.warn("verify cannot list replicas: {}", e.toString());
      }
      List<Long> directories = found;
      context.toControl(() -> onDiskListed(verify, directories));
    });
  }

  private void onDiskListed(Verify verify, List<Long> directories) {
    if (directories != null && verify.onDiskListed(directories)) {
      pass(verify);
      return;
    }
    verifying = false;
    if (directories == null) {
      return;
    }
    for (Verify.Suspicion suspicion : verify.onApply(registry)) {
      act(suspicion);
    }
    registry.onNoListingInProgress();
  }

  private void act(Verify.Suspicion suspicion) {
    long set = suspicion.set();
    switch (suspicion.kind()) {
      case LOST -> {
        Replica replica = context.replicas().get(set);
        if (replica != null && !replica.isLost()) {
          LOG.error("the directory of replica {} is gone", Long.toHexString(set));
          replica.lose("its directory is gone");
        }
      }
      case STRAY -> {
        try {
          quarantine.take(context.directories().directory(set), "no record of this replica");
        } catch (IOException e) {
          LOG.warn("stray replica {}: {}", Long.toHexString(set), e.toString());
        }
      }
    }
  }
}
