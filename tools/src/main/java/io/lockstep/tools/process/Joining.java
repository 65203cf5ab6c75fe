package io.lockstep.tools.process;

import io.lockstep.core.DaemonThreads;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.raft.InstallRules;
import io.lockstep.metadata.raft.RaftOptions;
import io.lockstep.metadata.server.MetadataServerOptions;
import io.lockstep.metadata.store.DamageNotes;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.Probe;
import io.lockstep.tools.config.MasterSettings;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.message.JoinMasters;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a master one of several. A new one asks the cluster who it is, starts without a vote, and
 * has the leader add it. One that comes back tells the others its address. Immutable.
 *
 * @param options of the master
 * @param fresh whether it has never taken part, or has lost what it had
 * @param others addresses of other masters; empty = this master is alone
 */
record Joining(
    MasterSettings settings, MetadataServerOptions options, boolean fresh, List<String> others) {
  private static final Logger LOG = LoggerFactory.getLogger(Joining.class);
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(10);

  /** A new master copies all names before it is added. */
  private static final long JOIN_NS = TimeUnit.HOURS.toNanos(1);

  /**
   * @param install what readers get while this master installs the state of another one
   */
  static Joining of(MasterSettings settings, InstallRules install) throws IOException, UserError {
    RaftOptions log = new RaftOptions(settings.logEntries(), false, install, settings.join());
    MasterDirectory.Glance known = MasterDirectory.glance(settings.data());
    String name = known.master().isEmpty() ? settings.name() : known.master();
    if (known.joining() && known.others().isEmpty()) {
      if (settings.join().isEmpty()) {
        // It would lead an empty copy of the cluster.
        throw UserError.failed(
            "%s is damaged or lost: name the other masters with --join",
            settings.data().resolve("masters"));
      }
      MasterDirectory.prepareToJoin(settings.data(), settings.join());
      known = MasterDirectory.glance(settings.data());
    }
    if (known.cluster() != 0) {
      MetadataServerOptions options =
          MetadataServerOptions.single(settings.data(), 0, Version.TEXT).named(name).withRaft(log);
      return new Joining(settings, options, known.joining(), known.others());
    }
    MetadataServerOptions alone =
        MetadataServerOptions.single(settings.data(), 0, Version.TEXT).named(name).withRaft(log);
    // A master that was repaired knows the others already.
    List<String> others = settings.join().isEmpty() ? known.others() : settings.join();
    if (others.isEmpty()) {
      return new Joining(settings, alone, true, List.of());
    }
    long cluster = cluster(settings, others);
    MasterDirectory.prepareToJoin(settings.data(), others);
    return new Joining(settings, alone.joining(cluster), true, others);
  }

  private static long cluster(MasterSettings settings, List<String> others) throws UserError {
    Request request = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    try (AdminConnection connection = connect(settings, others)) {
      while (true) {
        try {
          return connection.ask(request, ASK_NS).getListMasters().getCluster();
        } catch (Outcome e) {
          // Like a storage daemon, it waits for slow masters. But a wrong port is reported.
          if (e.code() != ErrorCode.TIMED_OUT
              || Probe.masters(connection, others, ASK_NS) == ProcessState.DEAD) {
            throw e;
          }
          LOG.warn("still waiting for the masters {}: {}", others, e.getMessage());
        }
      }
    } catch (Outcome e) {
      throw UserError.failed("cannot join %s: %s", others, e.getMessage());
    }
  }

  private static AdminConnection connect(MasterSettings settings, List<String> masters)
      throws UserError {
    return AdminConnection.open(new ClusterAddress(masters, settings.secretFile()));
  }

  /** Addresses at which masters were or should be. A new master knows itself by no name yet. */
  Set<String> known() {
    Set<String> known = new HashSet<>(others);
    known.addAll(settings.join());
    return fresh ? Set.of() : known;
  }

  boolean isNeeded() {
    return !others.isEmpty();
  }

  /**
   * Makes the former master of this name leave, if this one has lost its disk. Called before this
   * master takes part: as a member that has forgotten everything, it could break promises. If this
   * fails, the next start does it again.
   */
  void leave(String address) throws UserError, IOException {
    if (fresh && isNeeded()) {
      ask(address, true, others);
      MasterDirectory.onLeft(settings.data());
    }
  }

  /** Has the leader add this master. One that comes back does not wait for that. */
  void join(String address) throws UserError, IOException {
    List<String> all =
        Stream.of(settings.join(), others, List.of(address))
            .flatMap(List::stream)
            .distinct()
            .toList();
    if (fresh) {
      ask(address, false, all);
      MasterDirectory.onJoined(settings.data());
      LOG.info("master {} at {} is one of the masters", options.master(), address);
      return;
    }
    DaemonThreads.start(
        "join",
        () -> {
          try {
            ask(address, false, all);
            MasterDirectory.onJoined(settings.data());
          } catch (UserError | IOException e) {
            LOG.warn("{}", e.getMessage());
          }
        });
  }

  private void ask(String address, boolean leaves, List<String> masters) throws UserError {
    Request request =
        Request.newBuilder()
            .setJoinMasters(
                JoinMasters.newBuilder()
                    .setMaster(options.master())
                    .setAddress(address)
                    .setFresh(leaves)
                    // A repaired master takes its own place again.
                    .setMastersMax(
                        new DamageNotes(settings.data()).isRejoining() ? 0 : settings.mastersMax()))
            .build();
    try (AdminConnection connection = connect(settings, masters)) {
      connection.ask(request, JOIN_NS);
    } catch (Outcome e) {
      throw UserError.failed(
          e.code() == ErrorCode.EXISTS ? "%s" : "the other masters do not take this one: %s",
          e.getMessage());
    }
  }
}
