package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.SystemClock;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.client.MasterSession;
import io.lockstep.fs.client.MountClient;
import io.lockstep.fs.client.MountRules;
import io.lockstep.fs.snapshots.SnapshotChanges;
import io.lockstep.fs.snapshots.SnapshotChanges.Difference;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.process.Fatal;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.netty.ClientOptions;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyPeers;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;

/**
 * Counts the bytes in which files differ between two snapshots. Storage daemons compare them, so
 * this has a read-only session, like the mount of a snapshot. Confined to the main thread.
 */
final class ChangedBytes implements AutoCloseable {
  private static final int INBOX_MAX = 4096;

  private final NettyPeers transport;
  private final MountClient client;
  private final SnapshotChanges changes;
  private final int fromSlot;
  private final int toSlot;

  ChangedBytes(ClusterAddress address, String volume, SnapshotRow from, SnapshotRow to)
      throws UserError, Outcome {
    AtomicReference<MasterSession> made = new AtomicReference<>();
    transport =
        new NettyPeers(
            new ClientOptions(
                Identity.of(Role.ADMIN),
                SecretFile.read(address.secretFile()),
                () -> made.get().session(),
                (_, push) -> made.get().onPush(push),
                Fatal.INSTANCE));
    MasterSession session =
        new MasterSession(
            address.masters(),
            transport,
            transport.newAgent(SystemClock.INSTANCE, INBOX_MAX),
            Threads.REAL,
            new Random());
    made.set(session);
    OpenSession.Builder open =
        OpenSession.newBuilder()
            .setVolume(volume)
            .setSnapshot(to.getName())
            .setReadOnly(true)
            .setHost(MountRecord.hostName())
            .setPid((int) ProcessHandle.current().pid())
            .setMountPoint("(snapshot diff)");
    SessionReply opened;
    try {
      opened = session.open(open.build(), /* waitNs= */ 0, List.of());
    } catch (Outcome e) {
      session.close();
      transport.close();
      throw e;
    }
    client =
        new MountClient(session, opened, ReplicationOptions.DEFAULT, null, new MountRules() {});
    client.serve(client.options(opened.getRoot(), /* relatime= */ false).withReadOnly(true));
    changes = client.changes();
    fromSlot = from.getSlot();
    toSlot = to.getSlot();
  }

  /** The size of the blocks that have other bytes in the second snapshot, or have become holes. */
  long count(Attributes from, Attributes to) throws Outcome {
    long base = SnapshotTree.number(fromSlot, from.getInode());
    long target = SnapshotTree.number(toSlot, to.getInode());
    long count = 0;
    for (long at = 0; at < to.getSize(); ) {
      Difference step = changes.diff(base, target, at);
      count +=
          Stream.concat(step.data().stream(), step.holes().stream()).mapToLong(Range::length).sum();
      at = step.end();
    }
    return count;
  }

  @Override
  public void close() {
    try (transport) {
      client.close(_ -> {});
    }
  }
}
