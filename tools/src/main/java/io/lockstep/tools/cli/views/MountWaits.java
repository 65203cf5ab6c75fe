package io.lockstep.tools.cli.views;

import io.lockstep.tools.cli.output.Age;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Probe;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.Calls;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ListOperations;
import io.lockstep.wire.message.ListOperationsReply;
import io.lockstep.wire.message.MountWait;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Finds the mounts whose calls wait for the cluster. Mounts tell the leader with each renewal. One
 * that reaches no master cannot, so this user's mounts on this machine are asked directly.
 * Immutable.
 */
public final class MountWaits {
  /**
   * One mount whose calls wait.
   *
   * @param awaited by the oldest call: master, lease or replicas
   * @param ageMs of that call
   */
  public record WaitView(
      String host, long pid, String mountPoint, String awaited, long ageMs, int calls) {
    static WaitView of(String host, long pid, String mountPoint, MountWait wait) {
      return new WaitView(
          host,
          pid,
          mountPoint,
          wait.getWhat().name().toLowerCase(Locale.ROOT),
          wait.getAgeMs(),
          wait.getCalls());
    }

    public Finding finding() {
      return switch (awaited) {
        case "master" ->
            finding("the master", "no master has answered", ", or its network to the masters");
        case "lease" ->
            finding(
                "a lease",
                "another mount has the file, or its replicas are being compared",
                "; lockstep lock list shows who has the file");
        case "replicas" ->
            finding(
                "replicas",
                "too few storage daemons answer it",
                ", or its network to the storage daemons");
        default -> finding("the cluster", "it gets no answer", "");
      };
    }

    private Finding finding(String what, String why, String advice) {
      return new Finding(
          "the mount " + Words.oneLine(host + ":" + mountPoint),
          "has waited "
              + Age.text(ageMs)
              + " for "
              + what
              + ", with "
              + calls
              + (calls == 1 ? " call" : " calls"),
          why,
          "mend what else is named here" + advice);
    }
  }

  private MountWaits() {}

  /** The answers of those local mounts that give one. A mount of another cluster does not. */
  public static Map<ReadyFile, ListOperationsReply> askLocal(
      AdminConnection connection, List<ReadyFile> mounts) {
    Request list =
        Request.newBuilder().setListOperations(ListOperations.getDefaultInstance()).build();
    Map<ReadyFile, CompletableFuture<Reply>> asked = new LinkedHashMap<>();
    for (ReadyFile mount : mounts) {
      if (mount.mount() != null && mount.process().isAlive() && !mount.process().isSuspended()) {
        asked.put(
            mount, Calls.async(connection.peer(mount.mount().admin()), list, Probe.ANSWER_NS));
      }
    }
    Map<ReadyFile, ListOperationsReply> answers = new LinkedHashMap<>();
    asked.forEach((mount, reply) -> {
      if (reply.join().hasListOperations()) {
        answers.put(mount, reply.join().getListOperations());
      }
    });
    return answers;
  }

  /** Without a master. */
  public static List<WaitView> of(Map<ReadyFile, ListOperationsReply> local) {
    return waiting(MountReport.of(local));
  }

  /** Asks the leader about the mounts that have not answered themselves. */
  public static List<WaitView> of(
      Map<ReadyFile, ListOperationsReply> local,
      AdminConnection connection,
      ClusterStatusReply status) {
    return waiting(MountReport.of(local, connection, status));
  }

  public static List<WaitView> waiting(List<MountReport> mounts) {
    return mounts.stream()
        .filter(mount -> mount.told().hasWaiting())
        .map(mount ->
            WaitView.of(mount.host(), mount.pid(), mount.mountPoint(), mount.told().getWaiting()))
        .toList();
  }
}
