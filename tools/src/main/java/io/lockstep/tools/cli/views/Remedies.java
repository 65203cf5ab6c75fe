package io.lockstep.tools.cli.views;

import com.google.protobuf.ByteString;
import io.lockstep.core.Phrases;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.NextStep;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.machine.MachineFile;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.MoveRow;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * What to do about the disks and processes of one machine, as commands that work there. Immutable.
 *
 * @param machine its name; empty if the processes are those of a quickstart or were started by hand
 * @param directory of its processes, if they run here
 * @param diskClass that a new disk should get; empty = none
 */
public record Remedies(String machine, Optional<ClusterDirectory> directory, String diskClass) {
  public Remedies(String machine, Optional<ClusterDirectory> directory) {
    this(machine, directory, "");
  }

  public static Remedies here(ClusterDirectory directory) throws UserError {
    return new Remedies(
        directory.isMachine() ? MachineFile.read(directory.machineFile()).name() : "",
        Optional.of(directory));
  }

  /**
   * @param master the address of a master of the cluster
   */
  public static Remedies on(String machine, String master) {
    try {
      Optional<ClusterDirectory> local =
          master.isEmpty() ? Optional.empty() : NextStep.local(master, null);
      if (local.isPresent() && here(local.get()).machine().equals(machine)) {
        return here(local.get());
      }
    } catch (UserError _) {
      // This machine's directory cannot be read: the commands go without it.
    }
    return new Remedies(machine, Optional.empty());
  }

  /** The same for a disk of this class. */
  public Remedies inClass(String name) {
    return new Remedies(machine, directory, name);
  }

  /** The command that adds the disk which is mounted there. */
  public String storageAdd(String disk) {
    return command(
        "storage add " + Shell.quote(diskClass.isEmpty() ? disk : disk + ":" + diskClass));
  }

  /** The master of a machine that has joined has the name of that machine. */
  static Remedies ofMaster(String name, String address) {
    return on(isMachine(name) ? name : "", address);
  }

  /** Whether this name of a master is that of a machine. */
  public static boolean isMachine(String master) {
    return !master.matches("master(-.*)?");
  }

  /**
   * For a process that has given no reason. Only a machine that is reached refuses a connection.
   *
   * @param otherwise for processes that belong to no machine
   */
  String forSilent(ProcessState state, String otherwise) {
    if (machine.isEmpty()) {
      return otherwise;
    }
    boolean reached = state != ProcessState.NOT_ANSWERING || directory.isPresent();
    return "next: " + (reached ? where() + start() : forAbsent(List.of(machine)));
  }

  /** For machines that may be off, or cut off. */
  public static String forAbsent(List<String> machines) {
    String names = Phrases.some(machines, " and ");
    return "look at the power and the network of %s; then on %s: lockstep cluster start"
        .formatted(names, names);
  }

  /** The reason, with its machine. */
  public String why(DownView down) {
    return (machine.isEmpty() ? "" : "on machine " + machine + ", ") + down.text();
  }

  /**
   * @param needing the volumes whose last good copy the daemon may have
   */
  public String forDaemon(String name, DownView down, List<String> needing) {
    if (down.kind() == DownReason.Kind.DAMAGED && down.directory().isEmpty()) {
      // The leader has given this reason, for a daemon that runs and waits.
      return "keep this disk; it is rebuilt as soon as the daemons with the other replicas are back, or the volume is deleted";
    }
    if (down.kind() == DownReason.Kind.OLD_COPY) {
      return "start the daemons with the other replicas, or give this one its current directory back; if all that is lost: "
          + command("volume accept-old " + (needing.size() == 1 ? needing.getFirst() : "VOLUME"));
    }
    return where() + (needing.isEmpty() ? forReplaceable(name, down) : forLastCopy(down, needing));
  }

  private String forLastCopy(DownView down, List<String> volumes) {
    String keep =
        "keep this disk, which may have the last good copy of files of volume "
            + Words.some(volumes)
            + "; ";
    return switch (down.kind()) {
      case DISK_FAILED, DISK_HANGS ->
          keep
              + "look at dmesg; mend the disk, or copy it whole (ddrescue), check the copy (fsck) and mount that in its place; then: "
              + start();
      case DAMAGED -> keep + "bring back the other replicas, or restore a backup";
      default -> forAny(down);
    };
  }

  private String forReplaceable(String name, DownView down) {
    return switch (down.kind()) {
      case DISK_FAILED ->
          "look at dmesg; to replace the disk, "
              + replace(name)
              + "; keep the old disk until all replicas are clean; if it works again instead: "
              + start()
              + (machine.isEmpty() || isAdded(down.directory()) ? "" : joinAnew(down));
      case DISK_HANGS ->
          "look at dmesg; a daemon that still runs goes on when its disk does; to replace the disk, "
              + replace(name);
      case DAMAGED ->
          "if the other replicas are well, move "
              + down.directory()
              + " away, then: "
              + startEmpty(down.directory())
              + "; then: "
              + command("doctor");
      default -> forAny(down);
    };
  }

  public String forMaster(DownView down) {
    return where()
        + switch (down.kind()) {
          case DISK_FAILED, DISK_HANGS ->
              "look at dmesg; when the disk works again: "
                  + start()
                  + (machine.isEmpty() ? "; if it is lost, see docs/failures.md" : joinAnew(down));
          case MENDING ->
              "it repairs itself while the other masters run; if one is down: " + start();
          case DAMAGED ->
              command("master repair --data " + Shell.quote(down.directory()))
                  + "; then: "
                  + start();
          default -> forAny(down);
        };
  }

  private String forAny(DownView down) {
    return switch (down.kind()) {
      case DISK_FULL -> makeRoom(down.directory()) + ", then: " + start();
      case STOPPED -> start();
      default -> "mend that, then: " + start();
    };
  }

  String forLowMaster(String data) {
    return where() + makeRoom(data);
  }

  private static String makeRoom(String data) {
    return "make room on the disk of " + data + ", but delete nothing in that directory";
  }

  String forFullDaemon() {
    return isByHand()
        ? NextStep.FULL
        : "delete files in the volume and the snapshots that keep them, make that disk larger,"
            + " or mount another one at DIR; then "
            + addDisk();
  }

  /** For a daemon that runs on a disk that has had errors. */
  String forFailingDaemon(String name, String otherwise) {
    return machine.isEmpty()
        ? otherwise
        : where()
            + "look at dmesg; if the disk is bad, mount a new one at DIR, then: "
            + storageAdd("DIR")
            + "; then: "
            + command("storage drain " + Shell.quote(name));
  }

  /**
   * @param hasRoom whether other disks can take its replicas
   */
  String forSlowDaemon(String name, boolean hasRoom) {
    String newDisk =
        isByHand()
            ? "start another storage daemon on a new disk"
            : "mount a new disk at DIR, then: " + storageAdd("DIR");
    return where()
        + "look at dmesg and smartctl; to move its replicas away"
        + (hasRoom ? ": " : ", " + newDisk + "; then: ")
        + command("storage drain " + Shell.quote(name));
  }

  private String addDisk() {
    return (machine.isEmpty() ? "add it: " : where()) + storageAdd("DIR");
  }

  /** Names the machines on which a new disk could take the replica that has no room. */
  public static String forNoRoom(ClusterStatusReply status, MoveRow move) {
    return whereToAdd(status, move)
        + status.getVolumesList().stream()
            .filter(volume -> volume.getName().equals(move.getVolume()))
            .map(volume -> volume.getOptions().getDiskClass())
            .filter(diskClass -> !diskClass.isEmpty())
            .findAny()
            .map(diskClass -> "; to give the disk the volume's class, name it as DIR:" + diskClass)
            .orElse("");
  }

  private static String whereToAdd(ClusterStatusReply status, MoveRow move) {
    Set<ByteString> staying =
        status.getVolumesList().stream()
            .flatMap(volume -> volume.getSetsList().stream())
            .filter(set -> set.getSet() == move.getSet())
            .flatMap(set -> set.getMembersList().stream())
            .map(MemberMessage::getDaemon)
            .filter(daemon -> !daemon.equals(move.getDaemon()))
            .collect(Collectors.toSet());
    Set<String> machines = new TreeSet<>();
    status.getDaemonsList().forEach(row -> machines.add(row.getMachine()));
    machines.remove("");
    if (machines.isEmpty()) {
      Remedies local = on("", status.getLeader());
      return local.isByHand()
          ? "start another storage daemon, with --data on a disk that has room"
          : "mount another disk at DIR; then " + local.addDisk();
    }
    status.getDaemonsList().stream()
        .filter(row -> staying.contains(row.getDaemon()))
        .forEach(row -> machines.remove(row.getMachine()));
    machines.removeIf(machine -> isLost(status, machine));
    String join = "let another machine join: lockstep cluster token";
    if (machines.isEmpty()) {
      return "each machine with a disk has a replica already; on one without: lockstep storage add DIR; or "
          + join;
    }
    return "mount another disk at DIR; then "
        + on(Phrases.some(List.copyOf(machines), " or "), status.getLeader()).addDisk()
        + "; or "
        + join;
  }

  private static boolean isLost(ClusterStatusReply status, String machine) {
    return status.getDaemonsList().stream()
        .filter(row -> row.getMachine().equals(machine))
        .allMatch(DaemonRow::getGivenUp);
  }

  private String replace(String name) {
    return isByHand()
        ? "start the daemon with an empty directory on a new one"
            + (diskClass.isEmpty() ? "" : " and --class " + diskClass)
            + ", then: lockstep doctor"
        : "mount a new one at DIR, then: "
            + storageAdd("DIR")
            + "; then: "
            + command("storage remove --gone " + Shell.quote(name));
  }

  /** The daemon of an added disk does not start without its directory. */
  private String startEmpty(String data) {
    return isAdded(data) && !isByHand()
        ? storageAdd(String.valueOf(Path.of(data).getParent()))
        : start();
  }

  /** Whether the data is on a disk of its own, and not in the directory of its machine. */
  private static boolean isAdded(String data) {
    return Path.of(data).endsWith("lockstep");
  }

  private static String joinAnew(DownView down) {
    return "; if all of "
        + Path.of(down.directory()).getParent()
        + " is lost, the machine must join anew, as docs/machines.md says";
  }

  private String start() {
    if (isByHand()) {
      return "repeat the command that started it";
    }
    return command(machine.isEmpty() ? "quickstart" : "cluster start");
  }

  private boolean isByHand() {
    return machine.isEmpty() && directory.isEmpty();
  }

  private String where() {
    return machine.isEmpty() ? "" : "on " + machine + ": ";
  }

  private String command(String words) {
    return "lockstep "
        + words
        + directory.map(here -> " --dir " + Shell.quote(here.top())).orElse("");
  }
}
