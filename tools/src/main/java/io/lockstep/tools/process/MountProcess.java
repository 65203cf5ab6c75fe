package io.lockstep.tools.process;

import io.lockstep.core.Agent;
import io.lockstep.core.AgentThread;
import io.lockstep.core.DaemonThreads;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.SystemClock;
import io.lockstep.core.Times;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.calls.CallWait;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.calls.WaitLog;
import io.lockstep.fs.calls.Waiting;
import io.lockstep.fs.client.MasterSession;
import io.lockstep.fs.client.MountClient;
import io.lockstep.fs.fuse.Mount;
import io.lockstep.fs.fuse.MountFailed;
import io.lockstep.fs.fuse.MountOptions;
import io.lockstep.fs.handover.Handover;
import io.lockstep.fs.handover.HeldWorkLost;
import io.lockstep.fs.vfs.SlowOperations;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.fs.vfs.VfsOptions;
import io.lockstep.replication.client.ReplicationClient;
import io.lockstep.replication.pages.CacheDropper;
import io.lockstep.replication.pages.WaitingRequests;
import io.lockstep.replication.session.Awaited;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.metrics.MountSampler;
import io.lockstep.tools.mounts.MountFlags;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.tools.records.StoppedMount;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.netty.ClientLimits;
import io.lockstep.wire.netty.ClientOptions;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyPeers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the process {@code lockstep mount}: connects a {@link MountClient} to the network and the
 * kernel. The process ends when the directory is unmounted.
 *
 * <p>Confined to the main thread, but for the callbacks of the transport, which read one volatile
 * reference each.
 */
public final class MountProcess {
  private static final Logger LOG = LoggerFactory.getLogger(MountProcess.class);
  private static final int INBOX_MAX = 65_536;

  private final MountSettings settings;
  private final MountFlags flags;
  private final MountParts parts;

  /** What the keeper has passed on; null in the first process of a mount. */
  private final Handover.@Nullable Descriptors inherited;

  /** Null if the mount ends with this process. Set before the session opens. */
  private @Nullable Handover handover;

  /** Whether this process refuses changes. Otherwise only the kernel does, until a remount. */
  private boolean staysReadOnly;

  private volatile MasterSession master;
  private volatile Mount mount;
  private volatile MountClient client;

  private MountProcess(
      MountSettings settings,
      MountFlags flags,
      MountParts parts,
      Handover.@Nullable Descriptors inherited) {
    this.settings = settings;
    this.flags = flags;
    this.parts = parts;
    this.inherited = inherited;
  }

  /**
   * Returns when the mount answers.
   *
   * @param state the state directory, which lists the mounts of this user
   */
  public static void start(MountSettings settings, Path state, Lifetime lifetime)
      throws IOException, UserError, Outcome {
    start(settings, state, MountParts.PRODUCTION, lifetime);
  }

  /**
   * @param parts the parts that a reproduction replaces
   */
  public static void start(MountSettings settings, Path state, MountParts parts, Lifetime lifetime)
      throws IOException, UserError, Outcome {
    MountFlags flags = MountFlags.of(settings);
    new MountProcess(settings, flags, parts, null).run(state, lifetime);
  }

  /** Returns when this process serves the mount of the keeper that has started it (P17). */
  public static void takeOver(
      MountSettings settings, Path state, Handover.Descriptors inherited, Lifetime lifetime)
      throws UserError {
    MountFlags flags = MountFlags.of(settings);
    MountProcess process = new MountProcess(settings, flags, MountParts.PRODUCTION, inherited);
    try {
      process.run(state, lifetime);
    } catch (HeldWorkLost e) {
      LOG.error("{}", e.getMessage());
      ProcessLog.flush();
      e.endMount();
      Runtime.getRuntime().halt(1);
    } catch (IOException | UserError | Outcome | RuntimeException e) {
      if (process.mount == null) {
        LOG.error("this process cannot take over: {}", e.toString());
        ProcessLog.flush();
        // An orderly end would close the session, whose locks and answers the next try needs.
        Runtime.getRuntime().halt(1);
      }
      LOG.warn("the mount goes on, but commands may not find its process: {}", e.toString());
      process.endWithMount(lifetime);
    }
  }

  private void run(Path state, Lifetime lifetime) throws IOException, UserError, Outcome {
    Credentials secret = SecretFile.read(settings.secretFile());
    List<Grant> grants = secret.holder().grants();
    staysReadOnly =
        flags.mount().readOnly()
            && (!settings.source().snapshot().isEmpty()
                || grants.stream().allMatch(Grant::readOnly));
    ProcessLog.toFile(settings.logFile());
    NettyPeers transport =
        lifetime.closes(
            new NettyPeers(
                new ClientOptions(
                    Identity.of(Role.CLIENT),
                    secret,
                    this::session,
                    (_, push) -> onPush(push),
                    Fatal.INSTANCE,
                    ClientLimits.DEFAULT.withThreads(eventLoops(secret)))));
    Agent agent = transport.newAgent(SystemClock.INSTANCE, INBOX_MAX);
    PeerDirectory peers = parts.peers(transport, agent);
    Threads threads = isHard() ? Threads.REAL.hard() : Threads.REAL;
    MountMasters known = new MountMasters(state, settings);
    MasterSession session =
        new MasterSession(
            inherited == null ? settings.masters() : known.forSuccessor(),
            peers,
            agent,
            threads,
            new Random());
    master = session;
    handover = handover(session);
    SessionReply opened = openSession(session, grants);
    BehindRules behind = flags.namesBehind() ? BehindRules.PRODUCTION : null;
    client =
        new MountClient(
            session,
            opened,
            flags.client(),
            behind,
            parts,
            flags.timeoutNs().orElse(parts.times().operationNs()));
    closeAtEnd(state, lifetime);
    ReplicationClient files = client.files();
    files.cacheDropper(new Kernel());
    long root =
        inherited == null ? MountRoot.find(settings.source(), session, opened) : handover.root();
    VfsOptions options = client.options(root, movesAccessTimes()).withReadOnly(staysReadOnly);
    Vfs vfs = handover == null ? client.serve(options) : client.serve(options, handover);
    // A thread of its own, because both wait for the disk.
    AgentThread disk =
        lifetime.closes(
            new AgentThread("certificate", SystemClock.INSTANCE, INBOX_MAX, Fatal.INSTANCE)
                .start());
    CertificateRenewal.start(disk, session, settings.secretFile(), secret, transport::renew);
    known.watchMachine(disk, session::onMastersMoved);
    if (handover != null) {
      known.follow(disk, session::masters);
    }
    MetricsPort.open(flags.metrics(), lifetime)
        .watch(new MountSampler(settings.source().volume(), vfs, files, agent, client::waiting));
    lifetime.closes(SlowOperations.watch(vfs, agent::deliver, client::waiting, Fatal.INSTANCE));
    Optional<StoppedMount> stopped =
        inherited == null ? StoppedMount.on(state, settings.directory()) : Optional.empty();
    if (stopped.isPresent()) {
      // Only now, since programs can write to the bare directory again.
      stopped.get().forget(state);
    }
    mount(vfs, lifetime);
    if (isHard()) {
      threads.starter().accept("first-look", () -> lookAtTop(vfs));
    }
    String address = settings.directory().toString();
    MountAdmin admin = lifetime.closes(MountAdmin.start(files, client, vfs, this::session, secret));
    ReadyFile.Mounted mounted =
        new ReadyFile.Mounted(admin.address(), opened.getCluster(), settings.source().volume());
    ReadyFile ready =
        new ReadyFile(
            "mount",
            ProcessIdentity.current(),
            address,
            Ready.uptimeMs(),
            mounted,
            keeper(),
            settings.arguments(),
            mount.connection());
    Path record = MountRecord.add(state, ready);
    Ready.write(ready, record);
    ready.write(readyFile(inherited == null));
    if (handover != null) {
      handover.replaceKeepers(() -> {
        ReadyFile kept = ready.keptBy(keeper());
        kept.write(record);
        kept.write(readyFile(false));
      });
    }
    endWithMount(lifetime);
  }

  private boolean movesAccessTimes() {
    return flags.mount().relatime() && !flags.mount().readOnly() && !staysReadOnly;
  }

  private boolean isHard() {
    return flags.timeoutNs().isEmpty();
  }

  /** Gives df something to show if the master is away at its first call. */
  private static void lookAtTop(Vfs vfs) {
    try {
      vfs.statFilesystem();
      vfs.attributes(vfs.options().root());
    } catch (Outcome e) {
      LOG.info("the size of the volume is not known yet: {}", e.getMessage());
    }
  }

  /** Files tell {@code lockstep umount} whether the write-back has ended, and with a loss. */
  private void closeAtEnd(Path state, Lifetime lifetime) throws IOException {
    Path note = MountRecord.lossOf(state, ProcessHandle.current().pid());
    Path unfinished = MountRecord.unfinishedOf(state, ProcessHandle.current().pid());
    lifetime.closes(() -> client.close(lost -> noteEnd(lost, note, unfinished)));
    if (flags.namesBehind()) {
      Files.deleteIfExists(note);
      Files.createDirectories(unfinished.getParent());
      Files.writeString(unfinished, "");
    }
  }

  private static void noteEnd(boolean lost, Path note, Path unfinished) {
    try {
      if (lost) {
        LOG.error("the mount ends, and changes that programs believe made may be lost");
        Files.writeString(note, "");
      }
      Files.deleteIfExists(unfinished);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private @Nullable Handover handover(MasterSession session) throws IOException, Outcome {
    if (inherited == null) {
      return flags.handover() ? Handover.first() : null;
    }
    GetVolume volume = GetVolume.newBuilder().setName(settings.source().volume()).build();
    Request probe = Request.newBuilder().setGetVolume(volume).build();
    return Handover.inherit(inherited, () -> session.ask(probe, Times.DEFAULT.leaseLifeNs()));
  }

  private @Nullable ProcessIdentity keeper() {
    return handover == null
        ? null
        : ProcessIdentity.of(handover.keeper().process().pid()).orElse(null);
  }

  /** Only the first write makes the ready file: its reader may have deleted it since. */
  private @Nullable Path readyFile(boolean first) {
    Path file = settings.readyFile();
    return !first && file != null && !Files.exists(file) ? null : file;
  }

  private OpenSession request() {
    return OpenSession.newBuilder()
        .setVolume(settings.source().volume())
        .setHost(MountRecord.hostName())
        .setPid((int) ProcessHandle.current().pid())
        .setMountPoint(settings.directory().toString())
        .setReadOnly(staysReadOnly)
        .setExclusive(settings.options().contains(MountFlags.EXCLUSIVE))
        .setSnapshot(settings.source().snapshot())
        .setVersion(Version.TEXT)
        .build();
  }

  /** The successor of a hard mount waits for a master as long as the mount exists. */
  private SessionReply openKeptSession(MasterSession session) throws IOException, Outcome {
    OpenSession asked = handover.naming(request());
    if (inherited == null || !isHard()) {
      return session.open(asked, settings.waitNs(), handover.openInodes());
    }
    // With one number, all tries open one session (P11).
    OpenSession once = asked.toBuilder().setAttempt(new Random().nextLong() | 1).build();
    WaitLog log = new WaitLog(SystemClock.INSTANCE);
    Waiting waiting = new Waiting(Awaited.MASTER, SystemClock.INSTANCE.nowNs(), 0);
    while (true) {
      try {
        return session.open(once, 0, handover.openInodes());
      } catch (Outcome e) {
        if (e.code().advice() != ErrorCode.Advice.RETRY) {
          throw e;
        }
        log.onTick(Optional.of(waiting));
        handover.onWaiting();
        Threads.REAL.pause(CallWait.LOOK_NS);
      }
    }
  }

  private SessionReply openSession(MasterSession session, List<Grant> grants)
      throws IOException, UserError, Outcome {
    try {
      SessionReply opened =
          handover == null
              ? session.open(request(), settings.waitNs(), List.of())
              : openKeptSession(session);
      FeatureLevel.checkServed(opened.getLevel());
      return opened;
    } catch (Outcome e) {
      if (e.code() == ErrorCode.WRONG_VERSION && inherited == null) {
        // An open session would block the migration. A successor's may hold unsent work, and stays.
        session.close();
      }
      if (e.code() == ErrorCode.ACCESS_DENIED
          && flags.mount().readOnly()
          && !staysReadOnly
          && grants.stream().anyMatch(Grant::readOnly)) {
        // The client may write only some volumes. Its certificate has their ids, not their names.
        staysReadOnly = true;
        return openSession(session, grants);
      }
      if (e.code() == ErrorCode.READ_ONLY && !staysReadOnly && mayOnlyRead(session)) {
        staysReadOnly = true;
        return openSession(session, grants);
      }
      if (e.code() == ErrorCode.NOT_FOUND) {
        throw UserError.failed(
            "no volume \"%s\" (lockstep volume list shows what there is)",
            settings.source().volume());
      }
      throw e;
    }
  }

  /** A plain mount of a mirror shows its pairs. A demoted volume needs the option ro (P51). */
  private boolean mayOnlyRead(MasterSession session) throws Outcome {
    GetVolume volume = GetVolume.newBuilder().setName(settings.source().volume()).build();
    Request ask = Request.newBuilder().setGetVolume(volume).build();
    return flags.mount().readOnly()
        || (!request().getExclusive()
            && session.ask(ask, Times.DEFAULT.operationNs()).getVolume().getVolume().getMirror());
  }

  private void mount(Vfs vfs, Lifetime lifetime) throws IOException, UserError {
    MountOptions options = flags.mount().withSource(settings.source().device());
    if (staysReadOnly) {
      options = options.withReadOnly(true);
    }
    try {
      if (handover == null) {
        mount = lifetime.closes(parts.mount(options, vfs));
      } else {
        mount =
            lifetime.closes(
                handover.mount(
                    options,
                    vfs,
                    Successor.program(),
                    kept -> Successor.arguments(settings, kept)));
        lifetime.closes(handover);
      }
    } catch (MountFailed e) {
      throw UserError.failed("%s", e.getMessage());
    }
  }

  /** Ends the process when the directory is unmounted. Buffered writes are written back first. */
  private void endWithMount(Lifetime lifetime) {
    Mount mounted = mount;
    DaemonThreads.start(
        "unmounted",
        () -> {
          try {
            while (!mounted.awaitEnd(Long.MAX_VALUE)) {
              // Wait again until the mount has ended.
            }
            client.awaitSent();
            lifetime.end(0);
          } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
          }
        });
  }

  private long session() {
    MasterSession session = master;
    return session == null ? 0 : session.session();
  }

  private void onPush(Push push) {
    MasterSession session = master;
    if (session != null) {
      session.onPush(push);
    }
  }

  /** The kernel, which caches nothing until the mount exists. Immutable. */
  private final class Kernel implements CacheDropper {
    @Override
    public void drop(long inode, WaitingRequests waiting, Runnable dropped) {
      dropper().drop(inode, waiting, dropped);
    }

    @Override
    public void fetchStores(long inode, Consumer<Boolean> fetched) {
      dropper().fetchStores(inode, fetched);
    }

    @Override
    public void awaitWriteBacks(long inode, Consumer<Boolean> served) {
      dropper().awaitWriteBacks(inode, served);
    }

    private CacheDropper dropper() {
      Mount mounted = mount;
      return mounted == null ? CacheDropper.NONE : mounted;
    }
  }

  /**
   * With cores to spare, three loops beside the agent's encrypt the copies of a write. Otherwise
   * they would only add a wake-up to each answer.
   */
  private static int eventLoops(Credentials credentials) {
    return credentials instanceof Credentials.Certificate
            && Runtime.getRuntime().availableProcessors() > 2
        ? 4
        : 1;
  }
}
