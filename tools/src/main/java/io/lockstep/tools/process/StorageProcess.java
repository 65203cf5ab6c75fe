package io.lockstep.tools.process;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.AgentThread;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SystemClock;
import io.lockstep.core.Times;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.storage.rows.RocksRows;
import io.lockstep.storage.server.ReplicaRules;
import io.lockstep.storage.server.StorageAgents;
import io.lockstep.storage.server.StorageDaemon;
import io.lockstep.storage.server.disk.StorageDaemonOptions;
import io.lockstep.storage.server.replicas.DatabaseReset;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.config.StorageSettings;
import io.lockstep.tools.health.BlockDevice;
import io.lockstep.tools.health.DaemonReporter;
import io.lockstep.tools.health.FlushMeter;
import io.lockstep.tools.health.SelfCheck;
import io.lockstep.tools.health.StartWatch;
import io.lockstep.tools.metrics.StorageSampler;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.netty.ClientOptions;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyPeers;
import io.lockstep.wire.netty.NettyServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the process {@code lockstep storage}. Immutable. */
public final class StorageProcess {
  private static final Logger LOG = LoggerFactory.getLogger(StorageProcess.class);
  private static final int INBOX_MAX = 1_000;
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(5);

  private StorageProcess() {}

  /**
   * What a reproduction changes. Immutable.
   *
   * @param verifyNs time between runs of the replica check
   */
  public record Rules(ReplicaRules replicas, long verifyNs) {
    public static final Rules PRODUCTION =
        new Rules(ReplicaRules.PRODUCTION, StorageDaemonOptions.VERIFY_NS);
  }

  /** Returns when the master has registered the daemon. */
  public static void start(StorageSettings settings, Lifetime lifetime)
      throws IOException, UserError, Outcome {
    start(settings, Rules.PRODUCTION, lifetime);
  }

  /** The same, with other rules than those of production. */
  public static void start(StorageSettings settings, Rules rules, Lifetime lifetime)
      throws IOException, UserError, Outcome {
    SelfCheck check = ExitHooks.begin(settings.data(), settings.readyFile());
    try {
      start(settings, rules, lifetime, check);
    } catch (IOException | UserError | Outcome | RuntimeException e) {
      ExitHooks.onFailedStart(check, e);
      throw e;
    }
  }

  private static void start(
      StorageSettings settings, Rules rules, Lifetime lifetime, SelfCheck check)
      throws IOException, UserError, Outcome {
    Credentials secret = SecretFile.read(settings.secretFile());
    Listener.Place place = new Listener.Place(settings.host(), settings.address(), settings.port());
    place.check(secret);
    ProcessLog.toFile(settings.logFile());
    MetricsPort metrics = MetricsPort.open(settings.metrics(), lifetime);
    StorageMigration.await(settings, secret);
    LatePeers peers = new LatePeers();
    StorageAgents agents = StorageAgents.threads(SystemClock.INSTANCE, Fatal.INSTANCE);
    Consumer<String> stop = line -> onFatal(check.onFailure(line).getText(), settings, lifetime);
    StartWatch watch =
        ExitHooks.watchStart(settings.data(), check, () -> reportUnopened(settings, secret, check));
    StorageDaemon daemon;
    try (watch) {
      daemon =
          lifetime.closes(
              StorageDaemon.open(
                  options(settings, rules),
                  peers,
                  agents,
                  failure -> onRunEnded(failure, stop),
                  new StorageDaemon.Parts(
                      directory -> new RocksRows(directory, settings.dbCacheBytes()),
                      rules.replicas())));
    } catch (Outcome e) {
      if (e.code() == ErrorCode.CORRUPT) {
        check.onDamage(e.getMessage());
      }
      if (ExitHooks.onFailedStart(check, e).getKind() != DownReason.Kind.FAILED) {
        reportUnopened(settings, secret, check);
      }
      throw e;
    }
    PrivateDirectory.tighten(settings.data());
    if (!settings.name().isEmpty() && !settings.name().equals(storedName(settings.data()))) {
      DurableFiles.replace(nameFile(settings.data()), (settings.name() + "\n").getBytes(UTF_8));
    }
    Credentials credentials = secret.withCluster(daemon.cluster());
    Identity identity = Identity.storage(daemon.daemon(), daemon.incarnation());
    NettyPeers connections =
        lifetime.closes(new NettyPeers(ClientOptions.plain(identity, credentials, Fatal.INSTANCE)));
    peers.set(connections);
    daemon.holdHeartbeatsWhile(check::isDown);
    reportFlushes(settings.data(), check, daemon);
    check.watch(
        new DaemonReporter(
            settings.data(),
            settings.masters(),
            peers,
            () -> Identity.storage(daemon.daemon(), daemon.incarnation())),
        stop);
    // This may wait for a leader, so the listener has to close first.
    lifetime.closes(check::sayFarewell);
    Listener listener = Listener.start(place, settings.data(), credentials, identity, daemon);
    NettyServer server = lifetime.closes(listener.server());
    daemon.whenRevoked(new Revocations(server)::onNames);
    daemon.start(listener.address());
    metrics.watch(new StorageSampler(daemon, agents));
    // An old copy may wait for daemons that are started only when this one is ready.
    while (!daemon.isRegistered() && !daemon.isOldCopy()) {
      // Without a master there is nothing else to do. SIGTERM ends the wait.
      LockSupport.parkNanos(POLL_NS);
    }
    server.adoptCluster(daemon.cluster());
    AgentThread agent =
        lifetime.closes(
            new AgentThread("certificate", SystemClock.INSTANCE, INBOX_MAX, Fatal.INSTANCE)
                .start());
    MasterClient leader =
        new MasterClient(settings.masters(), peers, agent, Times.DEFAULT, new Random());
    SigningKeyCopy.start(agent, leader, settings.secretFile(), credentials);
    CertificateRenewal.start(
        agent,
        leader,
        settings.secretFile(),
        credentials,
        renewed -> {
          connections.renew(renewed);
          server.renew(renewed);
        });
    Ready.write("storage", listener.address(), settings.readyFile());
  }

  private static void reportFlushes(Path data, SelfCheck check, StorageDaemon daemon) {
    FlushMeter meter = new FlushMeter(BlockDevice.below(data), daemon::counters, System.nanoTime());
    check.whenProbed(tookNs -> daemon.onFlush(meter.onProbe(tookNs, System.nanoTime())));
  }

  /** Tells the masters why the directory cannot be opened, if it still says whose it is. */
  private static void reportUnopened(
      StorageSettings settings, Credentials secret, SelfCheck check) {
    try {
      Identity identity = Identity.storage(StorageDirectory.daemonOf(settings.data()), 0);
      Credentials credentials = secret.withCluster(StorageDirectory.clusterOf(settings.data()));
      try (NettyPeers peers =
          new NettyPeers(ClientOptions.plain(identity, credentials, Fatal.INSTANCE))) {
        check.reportTo(
            new DaemonReporter(settings.data(), settings.masters(), peers, () -> identity));
        check.sayFarewell();
      }
    } catch (IOException | Outcome e) {
      LOG.info("the masters do not learn why this daemon ends: {}", e.getMessage());
    }
  }

  private static void onRunEnded(Outcome cause, Consumer<String> stop) {
    if (cause.code() == DatabaseReset.RESTART) {
      Fatal.INSTANCE.restart(cause.getMessage());
    } else {
      stop.accept(cause.getMessage());
    }
  }

  private static Path nameFile(Path data) {
    return data.resolve("name");
  }

  /** Empty if the file is missing, torn or unreadable. */
  private static String storedName(Path data) {
    try {
      String line = Files.readString(nameFile(data));
      return line.matches("[A-Za-z0-9._-]+\n") ? line.trim() : "";
    } catch (IOException _) {
      return "";
    }
  }

  /** The configured name, else the stored one, else that of the directory. */
  private static String name(StorageSettings settings) {
    if (!settings.name().isEmpty()) {
      return settings.name();
    }
    String stored = storedName(settings.data());
    if (!stored.isEmpty()) {
      return stored;
    }
    Path directory = settings.data().toAbsolutePath().normalize().getFileName();
    return directory == null ? "" : directory.toString().replaceAll("[^A-Za-z0-9._-]", "-");
  }

  private static StorageDaemonOptions options(StorageSettings settings, Rules rules)
      throws IOException {
    StorageDaemonOptions usual = StorageDaemonOptions.of(settings.data(), settings.masters());
    return new StorageDaemonOptions(
        usual.directory(),
        usual.masters(),
        usual.cluster(),
        usual.daemon(),
        name(settings),
        settings.machine(),
        Version.TEXT,
        usual.reserveBytes(),
        usual.openFilesMax(),
        usual.heartbeatNs(),
        usual.callTimeoutNs(),
        rules.verifyNs(),
        settings.upkeep(),
        settings.zone(),
        settings.diskClass(),
        BlockDevice.below(settings.data()).medium());
  }

  private static void onFatal(String line, StorageSettings settings, Lifetime lifetime) {
    if (settings.logFile() != null) {
      LOG.error("stopping: {}", line);
    }
    System.err.println("lockstep: " + line);
    lifetime.end(1);
  }
}
