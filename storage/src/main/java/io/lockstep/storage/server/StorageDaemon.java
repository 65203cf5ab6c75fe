package io.lockstep.storage.server;

import com.google.protobuf.ByteString;
import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.OrderlyRuns;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.storage.files.StoreFailure;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.rows.DamageNote;
import io.lockstep.storage.rows.DamagedDatabase;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.storage.rows.NoRows;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.rows.RocksRows;
import io.lockstep.storage.rows.RowStore;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.OtherCopies;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.disk.StorageDaemonOptions;
import io.lockstep.storage.server.objects.Listings;
import io.lockstep.storage.server.relay.Relay;
import io.lockstep.storage.server.repair.Scrubber;
import io.lockstep.storage.server.replicas.AdoptedConfigs;
import io.lockstep.storage.server.replicas.BackupTasks;
import io.lockstep.storage.server.replicas.LayerSweeper;
import io.lockstep.storage.server.replicas.LeftoverSweeper;
import io.lockstep.storage.server.replicas.MasterLink;
import io.lockstep.storage.server.replicas.QuarantineTasks;
import io.lockstep.storage.server.replicas.RebuildRoom;
import io.lockstep.storage.server.replicas.Registration;
import io.lockstep.storage.server.replicas.RememberedRevocations;
import io.lockstep.storage.server.replicas.ReplicaCensus;
import io.lockstep.storage.server.replicas.SpaceGauge;
import io.lockstep.storage.server.replicas.StampRecorder;
import io.lockstep.storage.server.replicas.TallyReports;
import io.lockstep.storage.store.InlineRows;
import io.lockstep.wire.DatedResponder;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.ReadBundle;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.StagedWrite;
import io.lockstep.wire.WriteBundle;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.CallBack;
import io.lockstep.wire.message.FlushSample;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One storage daemon. Connects store, replicas, registration and heal, and serves every message of
 * storage.proto.
 *
 * <p>{@link #open} takes the data directory and scans it. {@link #start} registers with the master;
 * call it once a server listens. {@link #close} stops the daemon. No object is served before the
 * master has answered the registration (P3).
 *
 * <p>Guarded by its agents: requests are handed over on transport threads, everything else is
 * confined to the control agent.
 */
public final class StorageDaemon implements RequestHandler, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(StorageDaemon.class);

  /** Quarantine counts these looks, not the time of the wall clock. */
  private static final long QUARANTINE_NS = TimeUnit.HOURS.toNanos(1);

  private final DaemonContext context;
  private final StorageAgents agents;
  private final MasterLink master;
  private final AdoptedConfigs configs;
  private final ReplicaLifecycle replicas;
  private final StampRecorder stamps;
  private final Listings listings;
  private final Relay relay;
  private final Admission admission;
  private final Consumer<Outcome> onFatal;
  private final MasterOrders orders;
  private final Scrubber scrubber;
  private final QuarantineTasks quarantine;
  private final ReplicaCensus census;
  private final BackupTasks backups;
  private final LeftoverSweeper leftovers;
  private final Heals heals;
  private Registration registration;
  private volatile LongConsumer whenRegistered = _ -> {};
  private final RememberedRevocations revoked;
  private volatile BooleanSupplier down = () -> false;
  private volatile String announced = "";
  private volatile boolean registered;
  private volatile boolean oldCopy;
  private volatile boolean closing;
  private volatile boolean failed;

  private StorageDaemon(
      DaemonContext context, StorageAgents agents, ReplicaRules rules, Consumer<Outcome> onFatal) {
    this.context = context;
    this.agents = agents;
    this.onFatal =
        cause -> {
          failed = true;
          onFatal.accept(cause);
        };
    this.master = new MasterLink(context);
    this.configs = new AdoptedConfigs(context, master, this::onAdopted);
    this.quarantine = new QuarantineTasks(context);
    this.replicas = new ReplicaLifecycle(context, rules, quarantine);
    this.stamps = new StampRecorder(context);
    this.revoked = new RememberedRevocations(context.data());
    configs.whenRenumbered(replicas::onRenumbered);
    this.listings = new Listings(context.db(), context.directories(), context.layers());
    this.relay = new Relay(context);
    this.admission = new Admission(context, configs, new RequestDispatch(context, listings, relay));
    this.census = new ReplicaCensus(context);
    this.backups = new BackupTasks(context);
    this.heals =
        new Heals(context, master, new TallyReports(master, stamps), configs, listings, replicas);
    this.scrubber = new Scrubber(context, listings);
    this.orders = new MasterOrders(context, configs, replicas, stamps, heals, scrubber);
    context.layers().trash().runOn(context::onIo);
    LayerSweeper sweeper = new LayerSweeper(context);
    this.leftovers = new LeftoverSweeper(context, quarantine, sweeper);
    context.disks().forEach(disk -> disk.table().whenForeign(quarantine::takeObject));
    context.disks().forEach(disk -> disk.table().whenUnusable(quarantine::takeUnusable));
    context.disks().forEach(disk -> disk.use(new OtherCopies(context)));
    context.layers().whenReleased(family -> context.toControl(() -> sweeper.onReleased(family)));
    context.layers().whenRegrouped(family -> context.toControl(() -> sweeper.onRegrouped(family)));
    context
        .disks()
        .forEach(disk ->
            disk.table()
                .whenCorrupt(
                    (key, block) -> context.toControl(() -> scrubber.onCorrupt(key, block))));
  }

  /**
   * The parts that the simulator and tests replace. Immutable.
   *
   * @param rows opens the store of marks
   */
  public record Parts(
      RowStore.Opener rows,
      MarkRules markRules,
      HealRules healRules,
      ReplicaRules replicaRules,
      LayerRules layerRules) {
    public static final Parts PRODUCTION = new Parts(RocksRows::new, ReplicaRules.PRODUCTION);

    public Parts(RowStore.Opener rows, ReplicaRules replicaRules) {
      this(rows, MarkRules.DEFAULT, HealRules.DEFAULT, replicaRules, LayerRules.PRODUCTION);
    }
  }

  /**
   * Takes the data directory and scans what is on the disk. The message of an {@link Outcome} is
   * written for the user who starts the daemon.
   *
   * @param peers finds masters and members
   * @param onFatal called on the control agent when the daemon cannot go on, for example because
   *     the master belongs to another cluster
   */
  public static StorageDaemon open(
      StorageDaemonOptions options,
      PeerDirectory peers,
      StorageAgents agents,
      Consumer<Outcome> onFatal,
      Parts parts)
      throws Outcome {
    StorageDirectory data =
        StorageDirectory.open(
            options.directory(), options.cluster(), options.daemon(), UUID.randomUUID());
    DaemonAssembly assembly =
        new DaemonAssembly(
            options, peers, agents, parts.markRules(), parts.healRules(), parts.layerRules());
    StorageDaemon daemon = null;
    try {
      try {
        new DamageNote(data.database()).check();
        daemon = open(assembly, data, parts.rows().open(data.database()), parts, onFatal);
      } catch (DamagedDatabase e) {
        LOG.error("the database is damaged: {}", e.getMessage().replace("\n", ". "));
        daemon = open(assembly, data, new NoRows(e.getMessage()), parts, onFatal);
      }
      return daemon;
    } catch (IOException e) {
      throw new Outcome(
          StoreFailure.code(e),
          "data directory " + options.directory() + " cannot be opened: " + IoReason.of(e));
    } finally {
      if (daemon == null) {
        data.close();
      }
    }
  }

  private static StorageDaemon open(
      DaemonAssembly assembly,
      StorageDirectory data,
      RowStore rows,
      Parts parts,
      Consumer<Outcome> onFatal)
      throws IOException, Outcome {
    boolean opened = false;
    try {
      DaemonContext context = assembly.around(data, new ReplicaDb(rows));
      StorageDaemon daemon =
          new StorageDaemon(context, assembly.agents(), parts.replicaRules(), onFatal);
      daemon.stamps.open();
      daemon.replicas.open();
      daemon.census.open();
      daemon.openInline();
      context.disks().forEach(disk -> disk.syncs().togetherOn(context.directories().root()));
      context.disks().forEach(disk -> disk.prefetchOn(assembly.agents().readers()));
      new RebuildRoom(context).start();
      opened = true;
      return daemon;
    } finally {
      if (!opened) {
        rows.close();
      }
    }
  }

  private void openInline() throws IOException {
    if (context.db().isUnopened()) {
      return;
    }
    InlineRows rows = context.layers().inline();
    rows.open(clock());
    for (ObjectKey key : rows.keys()) {
      if (rows.hidesLongerFile(key, context.directories())) {
        quarantine.takeHidden(key);
      }
      context.disk(key.inode()).inline().adopt(key);
    }
  }

  public UUID daemon() {
    return context.data().daemon();
  }

  /** The incarnation of this run. */
  public long incarnation() {
    return context.data().incarnation();
  }

  /** 0 as long as no master has answered. */
  public long cluster() {
    return context.data().cluster();
  }

  /** Whether the master has answered the registration of this run. */
  public boolean isRegistered() {
    return registered;
  }

  /** Whether this run has begun from an old copy of its directory (P30). */
  public boolean isOldCopy() {
    return oldCopy;
  }

  public Clock clock() {
    return context.control().clock();
  }

  /** What the daemon is doing. Call it on the control agent. */
  public StorageReport report() {
    boolean heard = registration != null && registration.isHeard();
    return StorageReport.of(context, heard, rows());
  }

  private List<ReplicaRow> rows() {
    return ReplicaRows.of(context, replicas, heals.running(), census, stamps);
  }

  /** Takes a test write on the daemon's disk, for the next heartbeats. Any thread may call it. */
  public void onFlush(FlushSample sample) {
    context.counters().onFlush(sample);
  }

  /** Counters by name. */
  public Map<String, Long> counters() {
    Map<String, Long> values = context.counters().snapshot();
    values.put("staged_writes", (long) relay.stagedCount());
    return values;
  }

  /**
   * Sets who learns which certificates are refused: at once, and on the control agent after each
   * heartbeat. Call it before {@link #start}.
   */
  public void whenRevoked(Consumer<List<String>> listener) {
    revoked.watch(listener);
  }

  /** Sets when the daemon sends no heartbeats, as its disk hangs. Call it before {@link #start}. */
  public void holdHeartbeatsWhile(BooleanSupplier isDown) {
    down = isDown;
  }

  /**
   * Registers with the master, and serves requests from then on. Masters and members reach the
   * daemon at {@code address}.
   */
  public void start(String address) {
    announced = address;
    census.start(() -> register(address), () -> closing, onFatal);
  }

  private void register(String address) {
    registration =
        new Registration(
            context,
            master,
            configs,
            stamps,
            address,
            this::rows,
            this::onRegistered,
            revoked,
            onFatal);
    registration.holdWhile(down);
    registration.whenOld(() -> oldCopy = true);
    registration.reportBackupsOf(backups);
    backups.start();
    registration.start();
    leftovers.start();
    new SpaceGauge(context).start();
    scheduleVerify();
    scheduleQuarantine();
  }

  private void scheduleQuarantine() {
    context
        .control()
        .schedule(
            QUARANTINE_NS,
            () -> {
              if (!closing) {
                quarantine.onHour();
                scheduleQuarantine();
              }
            });
  }

  private void onAdopted(Replica replica, Replica.View view) {
    orders.onAdopted(replica, view);
  }

  private void onRegistered() {
    registered = true;
    whenRegistered.accept(context.data().cluster());
  }

  private void scheduleVerify() {
    context
        .control()
        .schedule(
            context.options().verifyNs(),
            () -> {
              if (!closing) {
                replicas.verify();
                scrubber.tick();
                scheduleVerify();
              }
            });
  }

  @Override
  public void close() {
    if (closing) {
      return;
    }
    closing = true;
    orders.close();
    context.toControl(() -> {
      if (registration != null) {
        registration.stop();
      }
      heals.stopAll();
    });
    agents.onClose().run();
    leftovers.close();
    relay.close();
    boolean durable = true;
    for (DiskAgent disk : context.disks()) {
      durable &= disk.trySyncAtEnd();
      disk.close();
    }
    // A run that the master has not accepted may be an old copy with the number of another (P30).
    if (durable && registered && !failed) {
      noteOrderlyStop();
    }
    context.db().close();
    context.data().close();
  }

  private void noteOrderlyStop() {
    try {
      context.db().sync();
      context.data().check();
      new OrderlyRuns(context.data().root()).add(incarnation());
      LOG.info("all writes are synced: this run has stopped in order");
    } catch (IOException e) {
      LOG.warn("this stop counts as a crash: {}", IoReason.withFile(e));
    }
  }

  @Override
  public void onCrowded() {
    context.counters().crowded.set(true);
  }

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    BodyCase kind = request.getBodyCase();
    if (closing) {
      payload.release();
      responder.fail(ErrorCode.CLOSING, "the storage daemon is closing");
      return;
    }
    if (context.db().isUnopened()
        && kind != BodyCase.CALL_BACK
        && kind != BodyCase.LIST_QUARANTINE) {
      payload.release();
      responder.fail(ErrorCode.CLOSING, "the database of the storage daemon is damaged");
      return;
    }
    if (request.getScrubReplicas().getStart()) {
      context.db().scrub();
    }
    switch (kind) {
      case ADOPT_CONFIG ->
          control(payload, responder, () -> orders.adopt(request.getAdoptConfig(), responder));
      case CALL_BACK -> callBack(request.getCallBack(), request.getPadding(), payload, responder);
      case ENSURE_REPLICA ->
          control(
              payload,
              responder,
              () -> orders.ensure(request, registered, stamps.withTally(responder)));
      case DELETE_REPLICA ->
          control(payload, responder, () -> orders.delete(request.getDeleteReplica(), responder));
      case SCRUB_REPLICAS ->
          control(
              payload,
              responder,
              () -> scrubber.serve(request.getScrubReplicas(), configs, responder::reply));
      case LIST_ACTIVITY ->
          control(payload, responder, () -> responder.reply(ReplicaRows.activity(context)));
      case LIST_QUARANTINE -> {
        payload.release();
        if (!context.onIo(() -> quarantine.list(responder))) {
          responder.fail(ErrorCode.CLOSING, "the storage daemon is closing");
        }
      }
      case STORE_BACKUP_PART -> {
        payload.release();
        backups.store(request.getStoreBackupPart(), responder::reply);
      }
      case READ_OBJECTS -> ReadBundle.unpack(request, payload, responder, this::serve);
      case WRITE_OBJECTS -> WriteBundle.unpack(request, payload, responder, this::serve);
      case WRITE_STAGED -> serveStaged(request, payload, responder);
      // The leader converts the mtimes in these answers to its own clock (P27).
      case LIST_OBJECTS -> serve(request, payload, new DatedResponder(responder, clock()));
      case SEAL_OBJECT, SETTLE_OBJECT ->
          serve(request, payload, new DatedResponder(stamps.withTally(responder), clock()));
      case CLONE_OBJECT, COPY_OBJECTS, DELETE_OBJECTS ->
          serve(request, payload, stamps.withTally(responder));
      case SYNC_OBJECTS ->
          serve(
              request,
              payload,
              isOfFsync(request, responder) ? responder : stamps.withTally(responder));
      default -> serve(request, payload, responder);
    }
  }

  /** Of the syncs of a mount, only those of post-ops ask for the allocated bytes. */
  private static boolean isOfFsync(Request sync, Responder responder) {
    return responder.peer().role() == Role.CLIENT && !sync.getSyncObjects().getAllocated();
  }

  private void control(Payload payload, Responder responder, Runnable step) {
    payload.release();
    if (!context.control().execute(step)) {
      responder.fail(ErrorCode.BUSY, "the control agent's inbox is full");
    }
  }

  private void serve(Request request, Payload payload, Responder responder) {
    if (!registered) {
      payload.release();
      responder.fail(ErrorCode.BUSY, "the master has not answered this daemon yet");
      return;
    }
    admission.serve(request, payload, responder);
  }

  /** A write that will be refused must not take the bytes, which may be another mount's. */
  private void serveStaged(Request request, Payload payload, Responder responder) {
    long set = request.getWriteStaged().getWrite().getContext().getSet();
    if (admission.mayWrite(responder.peer(), set)) {
      relay.unpack(request, payload, responder, this::serve);
    } else {
      serve(StagedWrite.unwrap(request), payload, responder);
    }
  }

  private void callBack(
      CallBack request, ByteString padding, Payload payload, Responder responder) {
    long set = request.getSet();
    if (!request.getAddress().isEmpty() && !request.getAddress().equals(announced)) {
      payload.release();
      responder.fail(ErrorCode.EXISTS, "this daemon announces " + announced);
    } else if (set == 0) {
      // At once: the control agent may wait for a busy disk, and others can reach the daemon.
      payload.release();
      responder.reply(Reply.newBuilder().setHeardStamp(stamps.heard()).setPadding(padding).build());
    } else {
      Reply.Builder echo = Reply.newBuilder().setPadding(padding);
      control(
          payload,
          responder,
          () ->
              configs.store(
                  set,
                  (code, message) ->
                      responder.reply(echo.setCode(code.number()).setMessage(message).build())));
    }
  }
}
