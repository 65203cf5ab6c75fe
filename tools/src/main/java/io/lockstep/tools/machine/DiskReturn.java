package io.lockstep.tools.machine;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.MasterRow;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * The step of a join that brings disks back. The machine has its certificate by then, because only
 * a member may ask who is alive, but it has recorded none of these disks. Confined to its caller.
 */
final class DiskReturn {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);

  private final ClusterDirectory directory;
  private final ReturningDisks returning;
  private final Consumer<String> progress;
  private ClusterStatusReply before = ClusterStatusReply.getDefaultInstance();
  private List<String> masters = List.of();
  private List<String> deadMasters = List.of();

  DiskReturn(ClusterDirectory directory, ReturningDisks returning, Consumer<String> progress) {
    this.directory = directory;
    this.returning = returning;
    this.progress = progress;
  }

  /**
   * Records all given disks, or none.
   *
   * @param undoes whether a refusal also gives up this machine's name and certificate
   */
  void record(List<Path> given, boolean undoes) throws IOException, UserError, Outcome {
    if (!returning.isEmpty()) {
      check(undoes);
    }
    LocalDisks disks = new LocalDisks(directory, progress);
    for (Path disk : returning.withClasses(given, before)) {
      disks.addOrResume(disk);
    }
  }

  private void check(boolean undoes) throws IOException, UserError, Outcome {
    MachineFile self = MachineFile.read(directory.machineFile());
    try (AdminConnection connection = new KnownMasters(directory).connect()) {
      before = connection.status(ASK_NS);
      try {
        returning.check(before);
      } catch (UserError refusal) {
        if (!undoes) {
          throw refusal;
        }
        new Departure(connection, self.name(), progress).giveNameBack();
        new LocalTraces(directory, progress).removeSettings();
        throw UserError.failed(
            "%s; this machine has not joined, and may need a new token", refusal.getMessage());
      }
      List<MasterRow> rows = KnownMasters.listed(connection);
      masters = rows.stream().map(MasterRow::getMaster).toList();
      deadMasters = MastersLeft.without("", rows, connection).dead();
    }
    returning.words(before).forEach(progress);
    if (self.zone().isEmpty()) {
      for (String zone : returning.rows(before).stream().map(DaemonRow::getZone).toList()) {
        self = self.zone().isEmpty() ? self.inZone(zone) : self;
      }
      self.write(directory.machineFile());
    }
  }

  /** Says what is left to do, once the daemons have registered under this machine's name. */
  void advise() throws UserError {
    boolean hasMaster = Files.exists(new KnownMasters(directory).own());
    String self = MachineFile.read(directory.machineFile()).name();
    returning.cleanUp(before, masters, deadMasters, hasMaster, self).forEach(progress);
  }
}
