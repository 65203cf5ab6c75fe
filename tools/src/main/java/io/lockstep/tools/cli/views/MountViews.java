package io.lockstep.tools.cli.views;

import io.lockstep.core.Build;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.NextStep;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.mounts.MountProbe;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.SessionRow;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The mounts of a cluster. The master forgets a mount that was silent for ten seconds, so this
 * class also looks at this user's mounts on this machine. Immutable.
 */
public final class MountViews {
  /** A mount renews its session every second. */
  private static final long SESSION_LATE_MS = 3_000;

  /**
   * One mount.
   *
   * @param session 0 = the master has ended it
   * @param renewedMsAgo when the master last heard the mount; null without a session
   * @param version empty without a session
   * @param next what to do if the mount is not well; else null
   */
  public record MountView(
      long session,
      String volume,
      String host,
      long pid,
      String mountPoint,
      ProcessState state,
      Long renewedMsAgo,
      long openFiles,
      String version,
      String next) {
    public boolean isWell() {
      return state == ProcessState.RUNNING;
    }

    public String heard() {
      return renewedMsAgo == null ? "-" : renewedMsAgo / 1000 + " s ago";
    }
  }

  private MountViews() {}

  /** Asks all local mounts at the same time whether they answer. */
  public static List<MountView> of(ClusterStatusReply status, MountProbe probe)
      throws IOException, UserError {
    List<ReadyFile> local =
        new ArrayList<>(MountRecord.ofCluster(ClusterDirectory.state(), status.getCluster()));
    Map<ReadyFile, CompletableFuture<ProcessState>> states = new HashMap<>();
    for (ReadyFile mount : local) {
      states.put(mount, state(mount, probe));
    }
    List<MountView> views = new ArrayList<>();
    for (SessionRow session : status.getSessionsList()) {
      if (MirrorViews.isOfService(session)) {
        continue;
      }
      Optional<ReadyFile> mount = local.stream().filter(each -> isOf(each, session)).findFirst();
      if (mount.isEmpty() && !isGone(session)) {
        views.add(view(session, remote(session), NextStep.ELSEWHERE));
      } else if (mount.isPresent()) {
        local.remove(mount.get());
        ProcessState state = states.get(mount.get()).join();
        if (probe == MountProbe.TABLE && state == ProcessState.RUNNING) {
          state = remote(session);
        }
        views.add(view(session, state, NextStep.forMount(mount.get(), state, status.getLeader())));
      }
    }
    for (ReadyFile mount : local) {
      ProcessState state = states.get(mount).join();
      if (probe == MountProbe.TABLE && state == ProcessState.RUNNING) {
        state = ProcessState.NOT_ANSWERING;
      }
      views.add(view(mount, state, NextStep.forMount(mount, state, status.getLeader())));
    }
    return views;
  }

  /** Whether this local mount opened that session. */
  public static boolean isOf(ReadyFile record, SessionRow session) {
    return record.process().pid() == session.getPid()
        && Path.of(record.address()).equals(Path.of(session.getMountPoint()));
  }

  /** Whether only the session is left, of a mount that was killed here and taken away. */
  private static boolean isGone(SessionRow session) {
    return isLate(session)
        && session.getHost().equals(MountRecord.hostName())
        && ProcessIdentity.of(session.getPid()).isEmpty();
  }

  private static boolean isLate(SessionRow session) {
    return session.getRenewedMsAgo() > SESSION_LATE_MS;
  }

  private static ProcessState remote(SessionRow session) {
    return isLate(session) ? ProcessState.NOT_ANSWERING : ProcessState.RUNNING;
  }

  /** The state of a mount of this machine, whatever the master knows of it. */
  public static CompletableFuture<ProcessState> state(ReadyFile record, MountProbe probe)
      throws IOException {
    ProcessIdentity process = record.process();
    if (!process.isAlive()) {
      // A keeper starts the next process.
      return CompletableFuture.completedFuture(
          record.liveKeeper().isPresent() ? ProcessState.STARTING : ProcessState.DEAD);
    }
    return process.isSuspended()
        ? CompletableFuture.completedFuture(ProcessState.NOT_ANSWERING)
        : probe.state(Path.of(record.address()));
  }

  private static MountView view(SessionRow session, ProcessState state, String next) {
    return new MountView(
        session.getSession(),
        session.getVolume(),
        session.getHost(),
        session.getPid(),
        session.getMountPoint(),
        state,
        session.getRenewedMsAgo(),
        session.getOpenInodes(),
        Build.parse(session.getVersion()).version(),
        state == ProcessState.RUNNING ? null : next);
  }

  private static MountView view(ReadyFile record, ProcessState state, String next) {
    return new MountView(
        0,
        record.mount().volume(),
        MountRecord.hostName(),
        record.process().pid(),
        record.address(),
        state,
        null,
        0,
        "",
        state == ProcessState.RUNNING ? null : next);
  }
}
