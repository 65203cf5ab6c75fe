package io.lockstep.tools.process;

import io.lockstep.core.IoReason;
import io.lockstep.core.Phrases;
import io.lockstep.metadata.raft.MasterDirectoryRepair;
import io.lockstep.metadata.raft.MasterFiles;
import io.lockstep.metadata.store.DamageNotes;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.MasterSettings;
import io.lockstep.tools.health.MasterReporter;
import io.lockstep.tools.health.Reporter;
import io.lockstep.tools.health.SelfCheck;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.netty.ClientOptions;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyPeers;
import io.lockstep.wire.netty.NettyServer;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The way by which a master gets over damage without a command (P39). Whoever meets the damage
 * fails with a {@link MasterDamage}. The process leaves a note and starts again, and that start
 * mends the directory before it opens the log. Immutable.
 */
record MasterRecovery(MasterSettings settings, SelfCheck check) {
  private static final Logger LOG = LoggerFactory.getLogger(MasterRecovery.class);
  private static final long PAUSE_MS = 500;

  /** Leaves a note if the next start can mend this failure, and returns whether it has. */
  boolean tryNote(Throwable failure) {
    MasterDamage damage = MasterDamage.in(failure).orElse(null);
    try {
      if (damage == null
          || (damage.part() == MasterDamage.Part.LOG
              && MasterDirectory.others(settings.data()).isEmpty())) {
        return false;
      }
      new DamageNotes(settings.data()).add(damage);
    } catch (IOException e) {
      LOG.warn("this master cannot repair itself: {}", IoReason.withFile(e));
      return false;
    }
    check.onEnding(DownReason.Kind.MENDING, damage.getMessage());
    return true;
  }

  /** Returns when no note is left, which may take until other masters are back. */
  void run(Listener.Place place, Credentials secret)
      throws IOException, UserError, InterruptedException {
    MasterFiles.renew(settings.data());
    DamageNotes notes = new DamageNotes(settings.data());
    long pauseMs = notes.pauseMs(System.currentTimeMillis());
    if (notes.pending().isPresent() && pauseMs > 0) {
      String text =
          notes.text(notes.pending().orElseThrow())
              + "; this follows right after a repair, so the next one waits for "
              + Phrases.duration(pauseMs)
              + "; look at dmesg";
      LOG.warn("{}", check.onWaiting(text).getText());
      Thread.sleep(pauseMs);
    }
    while (notes.pending().isPresent() && MasterDirectory.clusterOf(settings.data()) != 0) {
      try (MasterDirectory directory = MasterDirectory.open(settings.data(), 0, "")) {
        mend(
            directory,
            notes.pending().orElseThrow(),
            place,
            secret.withCluster(directory.cluster()));
      }
      notes.onTried(pauseMs);
      check.onWaitOver();
      LOG.info("the repair is done, and the start goes on");
    }
  }

  private void mend(
      MasterDirectory directory,
      MasterDamage.Part part,
      Listener.Place place,
      Credentials credentials)
      throws IOException, UserError, InterruptedException {
    Identity identity = Identity.of(Role.MASTER);
    List<String> others =
        directory.others().isEmpty()
            ? List.of()
            : Stream.concat(directory.others().values().stream(), settings.join().stream())
                .distinct()
                .toList();
    try (NettyPeers peers =
        new NettyPeers(ClientOptions.plain(identity, credentials, Fatal.INSTANCE))) {
      DamageNotes notes = new DamageNotes(settings.data());
      check.onWaiting(notes.text(part));
      MasterDirectoryRepair mending =
          new MasterDirectoryRepair(directory, part, peers, others, System.nanoTime());
      Listener listener = Listener.start(place, settings.data(), credentials, identity, mending);
      NettyServer server = listener.server();
      try (server) {
        Reporter reporter =
            new MasterReporter(
                settings.data(), directory.master(), listener.address(), others, peers);
        Optional<String> said = Optional.empty();
        Optional<String> why = mending.attempt(System.nanoTime());
        while (why.isPresent()) {
          if (others.isEmpty()) {
            notes.drop(part);
            throw UserError.failed("%s", why.get());
          }
          if (!why.equals(said)) {
            LOG.warn("{}", why.get());
            said = why;
          }
          reporter.report(check.onWaiting(why.get())).join();
          directory.check();
          Thread.sleep(PAUSE_MS);
          why = mending.attempt(System.nanoTime());
        }
        if (said.isPresent()) {
          // Otherwise the leader would repeat that advice after this master has joined again.
          reporter.report(null).join();
        }
      }
    }
  }
}
