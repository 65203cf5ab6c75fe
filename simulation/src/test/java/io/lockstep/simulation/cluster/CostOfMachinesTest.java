package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.ByteBuffer;
import java.util.EnumSet;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Counts what an operation costs in a small cluster and in one with twice as many machines. Each
 * machine has a storage daemon and a mount, and files have three replicas in both.
 */
@Tag("long")
class CostOfMachinesTest {
  private static final int FILES = 100;
  private static final int FILE_BYTES = 4_096;
  private static final Caller CALLER = Caller.getDefaultInstance();

  /** Sent by each process all the time, whether there is work or not. */
  private static final Set<BodyCase> PERIODIC =
      EnumSet.of(
          BodyCase.DAEMON_HEARTBEAT,
          BodyCase.CALL_BACK,
          BodyCase.REGISTER_DAEMON,
          BodyCase.RENEW_SESSION);

  private record Cost(double messages, double bytes) {}

  private long messages;
  private long bytes;

  private PeerDirectory counting(PeerDirectory peers) {
    return address -> {
      Peer peer = peers.peer(address);
      return (request, payload, timeoutNs, onReply) -> {
        count(request, payload);
        peer.call(request, payload, timeoutNs, onReply);
      };
    };
  }

  private void count(Request request, Payload payload) {
    if (!PERIODIC.contains(request.getBodyCase())) {
      messages++;
      bytes += request.getSerializedSize() + payload.sizeBytes();
    }
  }

  /** Creates, writes, syncs and closes files, and reads them on another machine. */
  private Cost cost(int machines) {
    Variants counted = Variants.production().withPeers((role, peers) -> counting(peers));
    try (Cluster cluster = new Cluster(1, machines, machines, counted)) {
      cluster.start(3);
      messages = 0;
      bytes = 0;
      run(cluster, cluster.mounts().get(0), true);
      run(cluster, cluster.mounts().get(1), false);
      return new Cost((double) messages / FILES, (double) bytes / FILES);
    }
  }

  private static void run(Cluster cluster, MountNode mount, boolean writes) {
    boolean[] done = new boolean[1];
    mount
        .fibers()
        .start(
            mount.host(),
            mount.host().name() + ".1",
            () -> {
              try {
                for (int i = 0; i < FILES; i++) {
                  use(mount, "file" + i, writes);
                }
                done[0] = true;
              } catch (Outcome e) {
                throw new AssertionError(e);
              }
            });
    cluster.await("the files", 120, () -> done[0]);
  }

  private static void use(MountNode mount, String name, boolean writes) throws Outcome {
    Files files = mount.vfs().files();
    long root = mount.vfs().options().root();
    long handle =
        files
            .create(CALLER, root, ByteString.copyFromUtf8(name), 0644, OpenMode.READ_WRITE)
            .handle();
    if (writes) {
      files.write(handle, 0, ByteBuffer.allocate(FILE_BYTES), false);
      files.fsync(handle, true);
    } else {
      assertThat(files.read(handle, 0, ByteBuffer.allocate(FILE_BYTES))).isEqualTo(FILE_BYTES);
    }
    files.release(handle);
  }

  @Test
  void anOperationCostsTheSameWithTwiceAsManyMachines() {
    Cost three = cost(3);
    Cost six = cost(6);
    System.out.printf("each file: %s with 3 machines, %s with 6%n", three, six);
    assertThat(three.messages()).isGreaterThan(1);
    assertThat(six.messages()).isLessThanOrEqualTo(1.1 * three.messages());
    assertThat(six.bytes()).isLessThanOrEqualTo(1.1 * three.bytes());
  }
}
