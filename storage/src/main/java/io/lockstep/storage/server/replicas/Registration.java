package io.lockstep.storage.server.replicas;

import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.core.RetryPause;
import io.lockstep.core.Room;
import io.lockstep.storage.directory.OrderlyRuns;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskLog;
import io.lockstep.storage.server.disk.StorageDaemonOptions;
import io.lockstep.wire.Convert;
import io.lockstep.wire.DirectoryAges;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.DaemonHeartbeatReply;
import io.lockstep.wire.message.DirectoryAge;
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.RegisterDaemonReply;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registers this run of the daemon with the master, then sends a heartbeat every second. No object
 * is served before the first answer (P3). Confined to the control agent.
 */
public final class Registration {
  private static final Logger LOG = LoggerFactory.getLogger(Registration.class);
  private static final long RETRY_MIN_NS = 100_000_000L;

  /** So often, during some 10 s, a new daemon tries to register if the master cannot call it. */
  private static final int HIDDEN_TRIES = 10;

  private final DaemonContext context;
  private final MasterLink master;
  private final AdoptedConfigs configs;
  private final StampRecorder stamps;
  private final DiskLog diskLog;
  private final DatabaseReset fresh;
  private final String address;
  private final Supplier<List<ReplicaRow>> rows;
  private final Runnable onRegistered;
  private final RememberedRevocations revoked;
  private final Consumer<Outcome> onFatal;
  private final RetryPause pauses;
  private boolean known;

  /** What the log remembers, while this directory is an old copy (P30). */
  private @Nullable DirectoryAge behind;

  private Runnable whenOld = () -> {};

  /** How often in a row the master could not call this daemon. */
  private int uncalled;

  private boolean stopped;
  private boolean levelFailed;
  private Consumer<DaemonHeartbeat.Builder> backups = _ -> {};
  private BooleanSupplier down = () -> false;

  /** True while a registration is on its way or waits for a retry: there is never a second one. */
  private boolean registering;

  private final Refusals registrations = new Refusals("registration");
  private final Refusals heartbeats = new Refusals("heartbeat");

  public Registration(
      DaemonContext context,
      MasterLink master,
      AdoptedConfigs configs,
      StampRecorder stamps,
      String address,
      Supplier<List<ReplicaRow>> rows,
      Runnable onRegistered,
      RememberedRevocations revoked,
      Consumer<Outcome> onFatal) {
    this.context = context;
    this.master = master;
    this.configs = configs;
    this.stamps = stamps;
    this.diskLog = new DiskLog(context);
    this.fresh = new DatabaseReset(context);
    this.address = address;
    this.rows = rows;
    this.onRegistered = onRegistered;
    this.revoked = revoked;
    this.onFatal = onFatal;
    long heartbeatNs = context.options().heartbeatNs();
    this.pauses = new RetryPause(Math.min(RETRY_MIN_NS, heartbeatNs), heartbeatNs);
  }

  /** Logs the first refusal in a row, and at its end their count. Confined to the control agent. */
  private static final class Refusals {
    private final String what;
    private long count;

    Refusals(String what) {
      this.what = what;
    }

    void onRefused(ErrorCode code, String message) {
      count++;
      if (count == 1) {
        LOG.warn("no master takes the {} of this daemon: {} {}", what, code, message);
      }
    }

    void onTaken() {
      if (count > 0) {
        LOG.info("a master takes the {} of this daemon, after {} refusals", what, count);
      }
      count = 0;
    }
  }

  public void start() {
    configs.whenRestored(this::register);
    register();
  }

  /** Sends nothing while this holds, so that the master counts the daemon as away. */
  public void holdWhile(BooleanSupplier isDown) {
    down = isDown;
  }

  /** Has the heartbeats name the newest metadata backup on this disk. */
  public void reportBackupsOf(BackupTasks tasks) {
    backups = tasks::describe;
  }

  /** Sets who learns that the directory is an old copy, whose registration may take long. */
  public void whenOld(Runnable listener) {
    whenOld = listener;
  }

  public void stop() {
    stopped = true;
  }

  /** Whether the daemon is registered, and its last heartbeat has not failed. */
  public boolean isHeard() {
    return known && heartbeats.count == 0 && !down.getAsBoolean();
  }

  private void register() {
    if (stopped || registering || (known && down.getAsBoolean())) {
      return;
    }
    registering = true;
    StorageDaemonOptions options = context.options();
    // A leader raises its cluster to the level of a daemon. A new directory must not cause that.
    boolean joined = context.data().cluster() != 0;
    RegisterDaemon.Builder said = RegisterDaemon.newBuilder().setMemory(stamps.memory());
    if (behind != null) {
      said.setBehind(behind);
    }
    if (context.db().isUnopened()) {
      said.setDamage(fresh.damage());
    }
    master.ask(
        Request.newBuilder()
            .setRegisterDaemon(
                said.setDaemon(Convert.message(context.data().daemon()))
                    .setIncarnation(context.data().incarnation())
                    .setAddress(address)
                    .addAllOrderlyRuns(new OrderlyRuns(context.data().root()).read())
                    .setVersion(Build.current(options.version()).text())
                    .setLevel(joined ? context.data().level() : FeatureLevel.FIRST)
                    .setName(options.name())
                    .setMachine(options.machine())
                    .setZone(options.zone())
                    .setDiskClass(options.diskClass())
                    .addAllHistories(stamps.histories())
                    .addAllReplicas(rows.get())
                    .setCapacityBytes(context.space().capacityBytes())
                    .setFreeBytes(context.space().reportedBytes(context.nowNs()))
                    .setInodes(context.space().inodes().available())
                    .setUsedBytes(context.space().usedBytes()))
            .build(),
        this::onRegisterReply);
  }

  private void onRegisterReply(Reply reply) {
    if (stopped) {
      return;
    }
    ErrorCode code = Replies.code(reply);
    if (reply.getRegisterDaemon().hasRemembered()) {
      onRemembered(reply.getRegisterDaemon());
    }
    if (!code.isOk() || context.db().isUnopened()) {
      onRefused(code, reply.getMessage());
      return;
    }
    int level = reply.getRegisterDaemon().getLevel();
    registering = false;
    registrations.onTaken();
    try {
      FeatureLevel.checkServed(level);
      context.data().joinCluster(reply.getRegisterDaemon().getCluster());
    } catch (Outcome e) {
      stopped = true;
      onFatal.accept(e);
      return;
    }
    if (!known) {
      LOG.info(
          "{} is registered: daemon {} incarnation {} at {}",
          context.options().name(),
          context.data().daemon(),
          context.data().incarnation(),
          address);
    }
    adoptLevel(level);
    pauses.onDone();
    context.healRate().set(reply.getRegisterDaemon().getHealBytesPerSecond());
    for (SetConfigMessage config : reply.getRegisterDaemon().getSetsList()) {
      configs.adoptJudged(config, (_, _) -> {});
    }
    boolean first = !known;
    known = true;
    onRegistered.run();
    if (first) {
      context.control().schedule(context.options().heartbeatNs(), this::heartbeat);
    }
  }

  /** The daemon compares for itself, because the master may have judged a delayed message. */
  private void onRemembered(RegisterDaemonReply reply) {
    if (!DirectoryAges.isBehind(stamps.age(), reply.getRemembered())) {
      behind = null;
      return;
    }
    if (known) {
      stopped = true;
      onFatal.accept(
          new Outcome(
              ErrorCode.CONFLICT,
              "this process was rolled back with its machine: start it again, and it heals"));
      return;
    }
    behind = reply.getRemembered();
    whenOld.run();
    if (reply.hasReadmission()) {
      try {
        Outcome restart = context.db().isUnopened() ? fresh.putAside() : null;
        stamps.onReadmission(reply);
        behind = null;
        if (restart != null) {
          end(restart);
        }
      } catch (IOException | Outcome e) {
        LOG.warn("this old copy cannot begin anew: {}", e.getMessage());
      }
    }
  }

  private void end(Outcome cause) {
    stopped = true;
    onFatal.accept(cause);
  }

  /** On a full disk, the daemon goes on at its level, and tries again with each heartbeat. */
  private void adoptLevel(int level) {
    try {
      context.data().raiseLevel(level);
      levelFailed = false;
    } catch (Outcome e) {
      if (!levelFailed) {
        LOG.warn("this daemon stays below feature level {}: {}", level, e.getMessage());
      }
      levelFailed = true;
    }
    stamps.onAccepted();
  }

  private void onRefused(ErrorCode code, String message) {
    boolean wrongSecret = code == ErrorCode.UNAUTHENTICATED && !known;
    boolean copied = code == ErrorCode.EXISTS;
    uncalled = code == ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS ? uncalled + 1 : 0;
    // The user who starts a new daemon waits for it, and has to open a port.
    boolean hidden = context.data().cluster() == 0 && uncalled > HIDDEN_TRIES;
    boolean other = code == ErrorCode.WRONG_CLUSTER || code == ErrorCode.WRONG_VERSION;
    if (other
        || wrongSecret
        || copied
        || hidden
        || (code == ErrorCode.CORRUPT && context.db().isUnopened())) {
      stopped = true;
      onFatal.accept(new Outcome(code, "the master refuses this daemon: " + message));
      return;
    }
    registrations.onRefused(code, message);
    context
        .control()
        .schedule(
            pauses.nextNs(),
            () -> {
              registering = false;
              register();
            });
  }

  private void heartbeat() {
    if (stopped) {
      return;
    }
    diskLog.onHeartbeat();
    String failure = storeFailure();
    if (failure != null) {
      // Nothing can be made durable any more. A new run can, and heals from the others.
      boolean damaged = context.db().failure() != null && !fresh.damage().isEmpty();
      end(damaged ? fresh.stepDown() : new Outcome(ErrorCode.IO_ERROR, failure));
      return;
    }
    context.control().schedule(context.options().heartbeatNs(), this::heartbeat);
    if (down.getAsBoolean()) {
      return;
    }
    DaemonHeartbeat.Builder heartbeat = DaemonHeartbeat.newBuilder();
    backups.accept(heartbeat);
    Room lacking = context.space().takeLacking();
    master.ask(
        Request.newBuilder()
            .setDaemonHeartbeat(
                heartbeat
                    .setDaemon(Convert.message(context.data().daemon()))
                    .setIncarnation(context.data().incarnation())
                    .setCapacityBytes(context.space().capacityBytes())
                    .setFreeBytes(context.space().reportedBytes(context.nowNs()))
                    .setInodes(context.space().inodes().available())
                    .setUsedBytes(context.space().usedBytes())
                    .setDirectory(context.data().root().toString())
                    .setDiskError(diskError())
                    .setAwaitsRoom(!lacking.isNone())
                    .setLacking(Convert.message(lacking))
                    .setCrowded(context.counters().crowded.getAndSet(false))
                    .addAllFlushes(context.counters().flushes())
                    .addAllRevoked(revoked.all())
                    .setDamaged(!fresh.damage().isEmpty())
                    .setZone(context.options().zone())
                    .setDiskClass(context.options().diskClass())
                    .setMedium(context.options().medium())
                    .setLevel(context.data().level())
                    .setMemory(stamps.memory())
                    .addAllHistories(stamps.histories())
                    .setClockMs(context.control().clock().wallTimeNs() / 1_000_000)
                    .addAllReplicas(rows.get()))
            .build(),
        this::onHeartbeatReply);
  }

  private void onRoomTold(DaemonHeartbeatReply told) {
    // A master of version 0.6 names no amount.
    Room unnamed = told.getRoomCanCome() ? Room.ofBytes(context.space().usedBytes()) : Room.NONE;
    Room coming = told.hasComingRoom() ? Convert.room(told.getComingRoom()) : unnamed;
    Map<Long, Room> limits = new HashMap<>();
    told.getChangeLimitsMap().forEach((set, limit) -> limits.put(set, Convert.room(limit)));
    context.space().coming().onTold(coming, limits, context.nowNs());
  }

  private String diskError() {
    return context.db().damage().isEmpty()
        ? context.counters().objects.takeDiskError()
        : "its database is damaged: " + fresh.finding();
  }

  private @Nullable String storeFailure() {
    try {
      context.data().check();
    } catch (IOException e) {
      return IoReason.withFile(e);
    }
    String failure = context.db().failure();
    return failure == null
        ? null
        : "the database in " + context.options().directory() + " failed: " + failure;
  }

  private void onHeartbeatReply(Reply reply) {
    if (stopped) {
      return;
    }
    if (Replies.isOk(reply)) {
      heartbeats.onTaken();
    } else {
      heartbeats.onRefused(Replies.code(reply), reply.getMessage());
    }
    if (!reply.hasDaemonHeartbeat()) {
      return;
    }
    if (reply.getDaemonHeartbeat().getStepDown()) {
      end(fresh.stepDown());
      return;
    }
    adoptLevel(reply.getDaemonHeartbeat().getLevel());
    stamps.onStamp(
        reply.getDaemonHeartbeat().getStamp(), reply.getDaemonHeartbeat().getEpochsList());
    master.onMasters(reply.getDaemonHeartbeat().getMastersList());
    revoked.onLeadersList(reply.getDaemonHeartbeat().getRevokedList());
    context.healRate().set(reply.getDaemonHeartbeat().getHealBytesPerSecond());
    onRoomTold(reply.getDaemonHeartbeat());
    if (reply.getDaemonHeartbeat().getRegister()) {
      register();
    }
    reply
        .getDaemonHeartbeat()
        .getEpochsList()
        .forEach(epoch -> configs.onEpochHeard(epoch.getSet(), epoch.getEpoch()));
  }
}
