package io.lockstep.tools.machine;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.disks.StoredDaemon;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.process.PrivateDirectory;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.message.IdentityRecord;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Begins a cluster again from a metadata backup, on a machine that has lost its directory. With the
 * cluster's signing key, the other machines keep their certificates. Confined to its caller.
 */
public final class ClusterReturn {
  private final Machine machine;
  private final ClusterDirectory directory;
  private final KnownMasters known;
  private final Consumer<String> progress;

  public ClusterReturn(LocalCluster cluster, Consumer<String> progress) {
    this.machine = new Machine(cluster, progress);
    this.directory = cluster.directory();
    this.known = new KnownMasters(directory);
    this.progress = progress;
  }

  /** Makes this the first machine, and starts it. Its disks may have data of that cluster. */
  public void run(Restore backup, MachineFile self, List<Path> disks, KeySearch.Wishes key)
      throws IOException, UserError, Outcome {
    machine.refuseIfMember();
    ReturningDisks returning = ReturningDisks.among(disks, directory);
    returning.refuseOtherThan(backup.cluster());
    new LocalDisks(directory, progress).check(disks);

    backup.signWith(new KeySearch(key, backup.cluster(), directory, self.name()));
    StoredDaemon.revoked(LocalDisks.data(disks), backup.cluster()).forEach(backup::revoke);
    restoreMaster(backup, self);
    // The master starts alone, because it knows the class and zone of each returning disk.
    directory.disks().write(Map.of());
    machine.describe(self, List.of(self.masterAddress()));
    Enrolment.first(
        Authority.of(backup.authority().orElseThrow()), holder(backup, self), directory);
    machine.start();

    DiskReturn back = new DiskReturn(directory, returning, progress);
    back.record(disks, /* undoes= */ false);
    if (disks.isEmpty()) {
      new LocalDisks(directory, progress).begin(disks);
    }
    known.replace(List.of(self.masterAddress()));
    machine.start();
    back.advise();
    progress.accept(
        "this is the cluster of %s; files that were created since then will be in lost+found"
            .formatted(backup.taken()));
    progress.accept(
        "certificates that were revoked since then stay revoked if the disks were at feature level 7; see lockstep client list");
    if (backup.hasNewAuthority()) {
      KeySearch.JOIN_AGAIN.forEach(progress);
    } else {
      progress.accept(
          "unless the master had this address before, " + MasterReturn.tellOthers(self));
    }
    progress.accept("next: join the other servers with their old --disk options; lockstep doctor");
  }

  /** Leaves no directory of a master behind if this machine cannot be its first. */
  private void restoreMaster(Restore backup, MachineFile self) throws IOException, UserError {
    progress.accept("restoring the metadata, which takes at least 10 s");
    PrivateDirectory.make(directory.top());
    backup.outlastLeases();
    backup.run(known.own(), self.name(), /* newCluster= */ false, Instant.now(), _ -> {});
    if (backup.authority().isEmpty()) {
      DurableFiles.deleteTree(known.own());
      throw UserError.failed(
          "this backup is of a cluster without certificates, such as a quickstart; next: lockstep metadata restore BACKUP --data DIR");
    }
    if (former(backup, self).filter(former -> !mayReturn(former)).isPresent()) {
      DurableFiles.deleteTree(known.own());
      throw UserError.failed(
          "the name %s was revoked, or is that of a client; choose another one with --machine",
          self.name());
    }
  }

  private static boolean mayReturn(IdentityRecord former) {
    return former.getRevokedNs() == 0
        && former.getGrantsList().containsAll(Grant.ALL.stream().map(Grant::message).toList());
  }

  private static Holder holder(Restore backup, MachineFile self) {
    int generation = former(backup, self).map(IdentityRecord::getGeneration).orElse(0);
    return new Holder(self.name(), Grant.ALL, generation);
  }

  private static Optional<IdentityRecord> former(Restore backup, MachineFile self) {
    return backup.identities().orElseThrow().stream()
        .filter(identity -> identity.getName().equals(self.name()))
        .findFirst();
  }
}
