package io.lockstep.tools.process;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.config.StorageSettings;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.Convert;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.ClientOptions;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyPeers;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds back the start of a storage daemon whose directory is below {@link
 * FeatureLevel#OLDEST_SERVED}, until its cluster has reached that level (P19). Meanwhile it only
 * reads the directory, so that the former version can take over again. Immutable.
 */
final class StorageMigration {
  private static final Logger LOG = LoggerFactory.getLogger(StorageMigration.class);
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(5);
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(500);

  /** The answer has the level. No leader knows this daemon, so none acts on the heartbeat. */
  private static final Request QUESTION =
      Request.newBuilder()
          .setDaemonHeartbeat(
              DaemonHeartbeat.newBuilder().setDaemon(Convert.message(new UUID(0, 0))))
          .build();

  private StorageMigration() {}

  /** Returns when the directory may be opened. SIGTERM ends the wait. */
  static void await(StorageSettings settings, Credentials secret) throws IOException, Outcome {
    Path data = settings.data();
    int level = StorageDirectory.levelOf(data).orElse(FeatureLevel.OLDEST_SERVED);
    if (level >= FeatureLevel.OLDEST_SERVED) {
      return;
    }
    List<String> masters =
        Stream.concat(settings.masters().stream(), StorageDirectory.mastersOf(data).stream())
            .distinct()
            .toList();
    // With the directory's cluster, the handshake refuses the masters of any other.
    NettyPeers peers =
        new NettyPeers(
            ClientOptions.plain(
                Identity.storage(StorageDirectory.daemonOf(data), 0),
                secret.withCluster(StorageDirectory.clusterOf(data)),
                Fatal.INSTANCE));
    try (AdminConnection connection = new AdminConnection(peers, peers, masters)) {
      if (!isServed(connection.master())) {
        LOG.warn("{}", FeatureLevel.tooLow("data directory " + data, level));
        // The operator can migrate only after the start has returned.
        Ready.write("storage", ReadyFile.NO_ADDRESS, settings.readyFile());
        while (!isServed(connection.master())) {
          LockSupport.parkNanos(PAUSE_NS);
        }
      }
    }
    LOG.info("the cluster was upgraded: migrating the directory from feature level {}", level);
    StorageDirectory.migrate(data);
  }

  private static boolean isServed(MasterClient leader) throws Outcome {
    try {
      Reply reply = leader.ask(QUESTION, ASK_NS);
      return reply.getDaemonHeartbeat().getLevel() >= FeatureLevel.OLDEST_SERVED;
    } catch (Outcome e) {
      if (e.code().advice() == ErrorCode.Advice.RETRY) {
        return false;
      }
      throw new Outcome(e.code(), "the master refuses this daemon: " + e.getMessage());
    }
  }
}
