package io.lockstep.tools.process;

import io.lockstep.core.AgentThread;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SystemClock;
import io.lockstep.core.Times;
import io.lockstep.lockd.lease.LeaseLimits;
import io.lockstep.lockd.lease.LeaseRules;
import io.lockstep.lockd.server.LockdServer;
import io.lockstep.metadata.raft.InstallRules;
import io.lockstep.metadata.server.LeaderGate;
import io.lockstep.metadata.server.MetadataServer;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.LongReplies;
import io.lockstep.tools.config.MasterSettings;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.health.LeadershipTransfer;
import io.lockstep.tools.health.MasterReporter;
import io.lockstep.tools.health.Reporter;
import io.lockstep.tools.health.SelfCheck;
import io.lockstep.tools.health.StartWatch;
import io.lockstep.tools.metrics.CountingHandler;
import io.lockstep.tools.metrics.MasterSampler;
import io.lockstep.tools.metrics.MountActivity;
import io.lockstep.tools.room.MasterRoom;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestRouter;
import io.lockstep.wire.RequestTallies;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.netty.ClientOptions;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyPeers;
import io.lockstep.wire.netty.NettyServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Runs the process {@code lockstep master}: the metadata server and lockd behind one listener.
 * Immutable.
 */
public final class MasterProcess {
  private static final int INBOX_MAX = 16_384;

  /** As long as its unit waits. A command that starts the master has a deadline of its own. */
  private static final long LEAD_NS = TimeUnit.HOURS.toNanos(1);

  private static final long FULL_PAUSE_MS = 5_000;

  private MasterProcess() {}

  /** Returns when the master leads, or has joined the others. */
  public static void start(MasterSettings settings, Lifetime lifetime)
      throws IOException, UserError, InterruptedException {
    start(settings, Rules.PRODUCTION, lifetime);
  }

  /**
   * The decisions that reproductions change. Immutable.
   *
   * @param limits the time limits of lockd
   * @param leases the rules of each lease table
   * @param install what readers get while the state of another master is installed
   */
  public record Rules(LeaseLimits limits, Supplier<LeaseRules> leases, InstallRules install) {
    public static final Rules PRODUCTION =
        new Rules(
            LeaseLimits.of(Times.DEFAULT, Runtime.getRuntime().maxMemory()),
            () -> LeaseRules.PRODUCTION,
            InstallRules.PRODUCTION);
  }

  /** Starts a master that follows {@code rules}. */
  public static void start(MasterSettings settings, Rules rules, Lifetime lifetime)
      throws IOException, UserError, InterruptedException {
    UnsafeAccess.require();
    SelfCheck check = ExitHooks.begin(settings.data(), settings.readyFile());
    MasterRecovery recovery = new MasterRecovery(settings, check);
    MasterRoom room = lifetime.closes(new MasterRoom(settings.data()));
    Fatal.INSTANCE.restartIf(failure -> room.explains(failure) || recovery.tryNote(failure));
    try {
      start(settings, rules, lifetime, recovery, room);
    } catch (IOException | UserError | RuntimeException e) {
      if (room.explains(e)) {
        // The next start may find as much room, and fail alike.
        Thread.sleep(FULL_PAUSE_MS);
        Fatal.INSTANCE.restart("the start has failed: " + e.getMessage());
      }
      if (recovery.tryNote(e)) {
        Fatal.INSTANCE.restart(MasterDamage.in(e).orElseThrow().getMessage());
      }
      ExitHooks.onFailedStart(check, e);
      throw e;
    }
  }

  private static void start(
      MasterSettings settings,
      Rules rules,
      Lifetime lifetime,
      MasterRecovery recovery,
      MasterRoom room)
      throws IOException, UserError, InterruptedException {
    Credentials secret = SecretFile.read(settings.secretFile());
    Listener.Place place = new Listener.Place(settings.host(), settings.address(), settings.port());
    place.check(secret);
    room.awaitRoom(why -> {
      recovery.check().onWaiting(DownReason.Kind.DISK_FULL, why);
      System.err.println("lockstep: " + why);
    });
    recovery.check().onWaitOver();
    ProcessLog.toFile(settings.logFile());
    RocksKvStore.useCacheBytes(settings.dbCacheBytes());
    recovery.run(place, secret);
    MetricsPort metrics = MetricsPort.open(settings.metrics(), lifetime);
    AgentThread agent =
        lifetime.closes(
            new AgentThread("lockd", SystemClock.INSTANCE, INBOX_MAX, Fatal.INSTANCE).start());
    LockdServer lockd =
        lifetime.closes(new LockdServer(agent, Times.DEFAULT, rules.limits(), rules.leases()));
    LatePeers peers = new LatePeers();
    Joining joining = Joining.of(settings, rules.install());
    MetadataServer metadata =
        lifetime.closes(
            new MetadataServer(
                joining.options(), peers, lockd, SystemClock.INSTANCE, Fatal.INSTANCE));
    PrivateDirectory.tighten(settings.data());
    Credentials credentials = secret.withCluster(metadata.cluster());
    Identity identity = Identity.of(Role.MASTER);
    NettyPeers connections =
        lifetime.closes(new NettyPeers(ClientOptions.plain(identity, credentials, Fatal.INSTANCE)));
    peers.set(connections);
    MountActivity mounts = new MountActivity(SystemClock.INSTANCE, metadata::isInVolumeOf);
    lockd.setGrantListener(mounts::onGranted);
    RequestRouter.Builder routes =
        RequestRouter.builder().route(mounts, Set.of(BodyCase.LIST_ACTIVITY));
    LeaderGate gate = metadata.serving(lockd, routes);
    CountingHandler counted = new CountingHandler(gate, new RequestTallies(), mounts);
    Listener listener =
        Listener.start(place, settings.data(), credentials, identity, new LongReplies(counted));
    NettyServer server = lifetime.closes(listener.server());
    metadata.announce(listener.address());
    new MasterCopy(peers, joining.options().master(), listener.address(), !joining.isNeeded())
        .refuse(joining.known());
    joining.leave(listener.address());
    MasterReporter reporter =
        new MasterReporter(
            settings.data(),
            joining.options().master(),
            listener.address(),
            joining.known(),
            peers);
    reporter.follow(room);
    LeadershipTransfer lead = new LeadershipTransfer(metadata);
    recovery.check().whenProbed(tookNs -> reporter.onProbe(tookNs, lead));
    lifetime.closes(lead::beforeStop);
    // This comes first at a stop, so that no leader chooses a successor that is stopping, too.
    lifetime.closes(recovery.check()::sayFarewell);
    startWatched(metadata, settings.data(), recovery, reporter);
    room.onStarted(metadata.footprint().orElseThrow(), recovery.check()::reportNow);
    metrics.watch(new MasterSampler(gate, counted.requests(), agent));
    if (credentials instanceof Credentials.Certificate) {
      Revocations revocations = new Revocations(server);
      agent.schedule(0, () -> revocations.watch(agent, metadata::revoked));
    }
    MasterClient leader =
        new MasterClient(List.of(listener.address()), peers, agent, Times.DEFAULT, new Random());
    CertificateRenewal.start(
        agent,
        leader,
        settings.secretFile(),
        credentials,
        renewed -> {
          connections.renew(renewed);
          server.renew(renewed);
        });
    if (joining.isNeeded()) {
      joining.join(listener.address());
    } else if (!metadata.awaitLeading(LEAD_NS)) {
      throw UserError.failed(
          "this master does not lead after %d s", TimeUnit.NANOSECONDS.toSeconds(LEAD_NS));
    }
    storeAuthority(metadata, credentials.holder(), settings.data());
    SigningKeyCopy.start(agent, leader, settings.secretFile(), credentials);
    Ready.write("master", listener.address(), settings.readyFile());
  }

  private static void startWatched(
      MetadataServer metadata, Path data, MasterRecovery recovery, Reporter reporter)
      throws IOException {
    SelfCheck check = recovery.check();
    check.reportTo(reporter);
    StartWatch watch =
        ExitHooks.watchStart(
            data, check, () -> {}, text -> recovery.tryNote(MasterDamage.ofState(text, null)));
    try (watch) {
      metadata.start();
    }
    check.watch(reporter, line -> Fatal.INSTANCE.halt(line, null));
  }

  /** The authority of a new cluster, until its first master has it in its log. */
  public static Path authorityFile(Path data) {
    return data.resolveSibling("authority");
  }

  private static void storeAuthority(MetadataServer metadata, Holder self, Path data)
      throws IOException, UserError {
    Path file = authorityFile(data);
    // With a shared secret there is no authority, and such a file is somebody else's.
    if (self.equals(Holder.OF_SECRET) || !Files.exists(file)) {
      return;
    }
    CompletableFuture<Reply> stored = new CompletableFuture<>();
    metadata.setAuthority(
        AuthorityRecord.parseFrom(Files.readAllBytes(file)), self, stored::complete);
    Reply late = Replies.failure(ErrorCode.TIMED_OUT, "the log does not take the authority");
    Reply reply = stored.completeOnTimeout(late, LEAD_NS, TimeUnit.NANOSECONDS).join();
    if (!Replies.isOk(reply)) {
      throw UserError.failed("%s: %s", file, reply.getMessage());
    }
    Files.delete(file);
  }
}
