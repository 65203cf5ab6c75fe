package io.lockstep.tools.cli.views;

import io.lockstep.core.Build;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Age;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.NextStep;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.MasterStates;
import io.lockstep.tools.cluster.MasterStates.MasterState;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.InstallRow;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.MasterHealth;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Request;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The masters of a cluster. This class asks each of them. A dead one still leads or follows in the
 * lists of the others. Immutable.
 */
public final class MasterViews {
  /**
   * One master as JSON shows it. Immutable.
   *
   * @param role what it does in the group, as the others know it
   * @param copies how far it is if it copies all names from another one; else empty
   * @param version empty if it does not say
   */
  public record MasterView(
      String master,
      String address,
      String role,
      ProcessState state,
      String copies,
      String version,
      MasterDisk disk,
      @Nullable DownView down) {

    static MasterView of(MasterRow row, MasterState now) {
      String role = row.getLeads() ? "leads" : row.getVotes() ? "follows" : "follows, no vote";
      String copies =
          now.self().hasInstall()
              ? install(now.self().getInstall(), System.currentTimeMillis())
              : "";
      return new MasterView(
          row.getMaster(),
          row.getAddress(),
          role,
          now.state(),
          copies,
          Build.parse(now.self().getVersion()).version(),
          MasterDisk.of(row.getHealth()),
          down(row, now));
    }

    /** A master that answers has been started again, unless it waits for its disk or its repair. */
    private static @Nullable DownView down(MasterRow row, MasterState now) {
      DownReason reason = row.getHealth().getDown();
      return now.state() == ProcessState.RUNNING
              && reason.getKind() != DownReason.Kind.DISK_HANGS
              && reason.getKind() != DownReason.Kind.MENDING
          ? null
          : DownView.of(reason);
    }

    public boolean votes() {
      return !role.endsWith("no vote");
    }

    boolean leads() {
      return role.equals("leads") && isWell(state);
    }

    public String named() {
      return MasterViews.named(master);
    }

    public String stateInWords() {
      return copies.isEmpty() ? state.toString() : copies;
    }
  }

  /**
   * The disk of a master; all empty if the master has not reported it. Immutable.
   *
   * @param low whether it is nearly full
   * @param freeInodes null unless they are few
   */
  public record MasterDisk(
      String directory,
      String filesystem,
      long capacityBytes,
      long freeBytes,
      @Nullable Long freeInodes,
      boolean low) {
    static MasterDisk of(MasterHealth health) {
      return new MasterDisk(
          health.getDirectory(),
          health.getFilesystem(),
          health.getCapacityBytes(),
          health.getFreeBytes(),
          health.hasFreeInodes() ? health.getFreeInodes() : null,
          health.getLow());
    }
  }

  /** Says how far a master is that copies all names from another one. */
  static String install(InstallRow install, long nowMs) {
    String size = install.getTotalBytes() == 0 ? "?" : Words.bytes(install.getTotalBytes());
    return String.format(
        "copies all names from %s since %s, %s of %s%s",
        install.getFrom(),
        Age.text(Math.max(0, nowMs - install.getSinceMs())),
        Words.bytes(install.getDoneBytes()),
        size,
        install.getFailure().isEmpty()
            ? ""
            : "; the last try failed: " + Words.oneLine(install.getFailure()));
  }

  private MasterViews() {}

  /** The name of a master, such that it reads as one. */
  public static String named(String master) {
    return master.startsWith("master") ? master : "master " + master;
  }

  private static boolean isWell(ProcessState state) {
    return state == ProcessState.RUNNING;
  }

  /** Asks all masters at once. */
  public static List<MasterView> of(AdminConnection connection) throws Outcome {
    Request list = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    List<MasterRow> rows =
        connection.ask(list, ClusterOptions.ASK_NS).getListMasters().getMastersList();
    List<MasterState> states = MasterStates.ask(connection, rows);
    List<MasterView> views = new ArrayList<>();
    for (int i = 0; i < rows.size(); i++) {
      views.add(MasterView.of(rows.get(i), states.get(i)));
    }
    return views;
  }

  /** The masters that have said why they are down. */
  public static List<Finding> down(List<MasterView> masters) {
    return masters.stream().filter(each -> each.down() != null).map(MasterViews::down).toList();
  }

  private static Finding down(MasterView master) {
    return DownFindings.master(
        master.named(),
        master.state(),
        master.down(),
        Remedies.ofMaster(master.master(), master.address()));
  }

  /** The masters that run on a disk that is nearly full. */
  public static List<Finding> lowSpace(List<MasterView> masters) {
    return masters.stream()
        .filter(each -> isWell(each.state()) && each.disk().low())
        .map(MasterViews::lowSpace)
        .toList();
  }

  private static Finding lowSpace(MasterView master) {
    MasterDisk disk = master.disk();
    String left =
        disk.freeInodes() == null
            ? Words.bytes(disk.freeBytes()) + " of " + Words.bytes(disk.capacityBytes())
            : disk.freeInodes() + " inodes";
    return new Finding(
        DaemonWarnings.disk(master.named()),
        "is nearly full",
        left + " are left, and new names get ENOSPC once no majority of the masters has room",
        Remedies.ofMaster(master.master(), master.address()).forLowMaster(disk.directory()));
  }

  /** Prints why masters are down, and which have little room. */
  public static void explain(List<MasterView> masters, PrintWriter err) {
    down(masters).forEach(each -> err.println(each.causeLine()));
    lowSpace(masters)
        .forEach(each -> err.println(each.causeLine() + "; " + Words.oneLine(each.next())));
  }

  /** What is not well. */
  public static List<Finding> ill(List<MasterView> masters) throws UserError {
    List<Finding> ill = new ArrayList<>();
    for (MasterView each : masters) {
      if (each.down() != null) {
        ill.add(down(each));
      } else if (!isWell(each.state())) {
        String next =
            Remedies.ofMaster(each.master(), each.address())
                .forSilent(each.state(), NextStep.forMaster(each.state(), each.address(), null));
        ill.add(Finding.of(each.named(), each.state(), next));
      } else if (!each.copies().isEmpty()) {
        ill.add(
            new Finding(
                each.named(),
                each.copies(),
                "it was away for so long that the others no longer have the log entries it misses",
                "lockstep master list shows how it goes on"));
      }
    }
    if (masters.stream().noneMatch(MasterView::leads)) {
      ill.add(
          new Finding(
              "no master",
              "leads",
              "the masters elect a new leader, for which a majority of them has to run",
              ill.isEmpty() ? "repeat this command in some seconds" : ill.getFirst().next()));
    }
    return ill;
  }
}
