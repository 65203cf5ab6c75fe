package io.lockstep.repro;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.StatObject;
import io.lockstep.wire.message.VolumeRow;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Creates and deletes volumes of one replica from several threads. Between the two, it asks the
 * storage daemon whether the replica is still there. Guarded by its own lock.
 */
final class VolumeChurn {
  private static final long HOLD_MAX_NS = TimeUnit.MILLISECONDS.toNanos(40);

  /**
   * What the threads have seen. Immutable.
   *
   * @param created replicas whose creation was acknowledged
   * @param lost those that were gone before anybody deleted them
   * @param refused volumes that could not be created
   * @param first the first lost replica, or the first refusal, in words
   */
  record Seen(long created, long lost, long refused, String first) {}

  private final Peer master;
  private final AdminConnection peers;
  private final Path replicas;
  private final List<Thread> threads = new ArrayList<>();
  private final Object lock = new Object();
  private volatile boolean running = true;

  @GuardedBy("lock")
  private Seen seen = new Seen(0, 0, 0, "");

  /**
   * @param data the directory of the storage daemon
   */
  VolumeChurn(AdminConnection peers, String master, Path data) {
    this.peers = peers;
    this.master = peers.peer(master);
    this.replicas = data.resolve("replicas");
  }

  void start(int count) {
    for (int i = 1; i <= count; i++) {
      String name = "v" + i + "-";
      Thread thread = new Thread(() -> run(name), "churn-" + i);
      thread.setDaemon(true);
      thread.start();
      threads.add(thread);
    }
  }

  Seen seen() {
    synchronized (lock) {
      return seen;
    }
  }

  Seen stop() throws InterruptedException {
    running = false;
    for (Thread thread : threads) {
      thread.join(TimeUnit.NANOSECONDS.toMillis(Slowness.HANG_NS));
    }
    return seen();
  }

  private void run(String prefix) {
    for (int i = 1; running; i++) {
      String name = prefix + i;
      try {
        VolumeRow volume = create(name);
        String gone = whyGone(volume, name);
        LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(HOLD_MAX_NS));
        gone = gone.isEmpty() ? whyGone(volume, name) : gone;
        add(1, gone.isEmpty() ? 0 : 1, 0, gone);
        delete(volume);
      } catch (Outcome e) {
        if (running) {
          add(0, 0, 1, "volume " + name + ": " + e.getMessage());
        }
      }
    }
  }

  private void add(int created, int lost, int refused, String what) {
    synchronized (lock) {
      seen =
          new Seen(
              seen.created() + created,
              seen.lost() + lost,
              seen.refused() + refused,
              seen.first().isEmpty() ? what : seen.first());
    }
  }

  private VolumeRow create(String name) throws Outcome {
    CreateVolume create =
        CreateVolume.newBuilder()
            .setName(name)
            .setReplicas(1)
            .setRequestId(AdminConnection.newRequestId())
            .build();
    Request request = Request.newBuilder().setCreateVolume(create).build();
    return Calls.await(master, request, Slowness.HANG_NS).getVolume().getVolume();
  }

  private void delete(VolumeRow volume) throws Outcome {
    DeleteVolume delete =
        DeleteVolume.newBuilder()
            .setName(volume.getName())
            .setVolume(volume.getVolume())
            .setForce(true)
            .setNow(true)
            .build();
    Calls.await(master, Request.newBuilder().setDeleteVolume(delete).build(), Slowness.HANG_NS);
  }

  /** What the daemon says if it has no such replica; empty if it has. */
  private String whyGone(VolumeRow volume, String name) throws Outcome {
    SetConfigMessage set = volume.getSets(0);
    StatObject any = StatObject.newBuilder().setSet(set.getSet()).setInode(1).build();
    Reply reply =
        Calls.awaitAny(
                peers.peer(set.getMembers(0).getAddress()),
                Request.newBuilder().setStatObject(any).build(),
                Payload.EMPTY,
                Slowness.HANG_NS)
            .reply();
    if (Replies.code(reply) != ErrorCode.NO_REPLICA) {
      return "";
    }
    boolean there = Files.isDirectory(replicas.resolve(ReplicaDirectory.hex(set.getSet())));
    return String.format(
        "volume %s was created, and then its storage daemon says: %s. Its directory %s.",
        name, reply.getMessage(), there ? "is there" : "was taken away");
  }
}
