package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Members that are busy with other mounts get no more load for that, and no report (P46). */
class BusyMemberTest {
  private static final int MIB = 1 << 20;
  private static final long SECOND_NS = TimeUnit.SECONDS.toNanos(1);

  /** While a member is busy, it holds back large calls, and says that it makes progress. */
  private static final class Crowd implements AutoCloseable {
    final Cluster cluster;
    final List<Runnable> held = new ArrayList<>();
    final Map<MountNode, Long> handles = new HashMap<>();
    Predicate<String> busy = address -> false;
    long hungNs = Long.MAX_VALUE;
    boolean slowDisks;
    long sentBytes;
    int reads;
    int reports;

    Crowd(int mounts) {
      Variants variants =
          Variants.production()
              .withPeers((role, peers) ->
                  role.equals("mount") ? to -> crowded(to, peers.peer(to)) : peers);
      cluster = new Cluster(1, 3, mounts, variants);
      cluster.start(3);
      for (MountNode mount : cluster.mounts()) {
        finish(new Applications(cluster), mount, () -> handles.put(mount, create(mount)));
      }
      pass(2);
    }

    private static long create(MountNode mount) throws Outcome {
      long root = mount.vfs().options().root();
      long handle =
          mount
              .vfs()
              .files()
              .create(
                  ReadersCase.ROOT,
                  root,
                  BehindCase.name(mount.host().name()),
                  0644,
                  OpenMode.READ_WRITE)
              .handle();
      Applications.write(mount, handle, "x");
      mount.vfs().files().fsync(handle, false);
      return handle;
    }

    private static void finish(Applications programs, MountNode mount, Applications.Task task) {
      programs.on(mount, task);
      assertSucceed(programs, 1);
    }

    private Peer crowded(String address, Peer peer) {
      return new Peer() {
        @Override
        public void call(Request request, Payload payload, long timeoutNs, ReplyHandler onReply) {
          reports += request.hasReportMember() ? 1 : 0;
          reads += request.hasReadObject() ? 1 : 0;
          sentBytes += payload.sizeBytes();
          if (slowDisks && request.hasWriteStaged()) {
            cluster
                .time()
                .runningHost()
                .after(
                    SECOND_NS / 5,
                    "the disk",
                    () -> peer.call(request, payload, timeoutNs, onReply));
          } else if (busy.test(address) && (payload.sizeBytes() > 0 || request.hasReadObject())) {
            Payload copy = Payload.of(payload.toByteArray());
            payload.release();
            held.add(() -> peer.call(request, copy, timeoutNs, onReply));
          } else {
            peer.call(request, payload, timeoutNs, onReply);
          }
        }

        @Override
        public long sinceBusyNs() {
          return busy.test(address)
              ? Math.max(0, nowNs() - Math.min(hungNs, nowNs()))
              : Long.MAX_VALUE;
        }
      };
    }

    long nowNs() {
      return cluster.time().nowNs();
    }

    void pass(double seconds) {
      cluster.time().runUntil(nowNs() + (long) (seconds * SECOND_NS));
    }

    Applications write(int count, int bytes) {
      sentBytes = 0;
      Applications programs = new Applications(cluster);
      for (MountNode mount : cluster.mounts()) {
        long handle = handles.get(mount);
        programs.on(
            mount,
            () -> {
              for (long i = 0; i < count; i++) {
                mount.vfs().files().write(handle, i * bytes, ByteBuffer.allocate(bytes), false);
              }
              mount.vfs().files().fsync(handle, false);
            });
      }
      return programs;
    }

    void calmAfter(double seconds) {
      pass(seconds);
      assertThat(held).isNotEmpty();
      busy = address -> false;
      cluster.people().after(0, "the turn", () -> held.forEach(Runnable::run));
    }

    @Override
    public void close() {
      cluster.close();
    }
  }

  private static void assertSucceed(Applications programs, int count) {
    programs.await(count);
    assertThat(programs.codes()).containsOnly(ErrorCode.OK);
  }

  @Test
  void writeWaitsForABusyMember() {
    try (Crowd crowd = new Crowd(1)) {
      crowd.busy = address -> address.startsWith("storage:1");
      Applications writer = crowd.write(1, MIB / 8);
      crowd.calmAfter(21);

      assertSucceed(writer, 1);
      assertThat(crowd.reports).isZero();
      assertThat(crowd.sentBytes).isEqualTo(3 * MIB / 8);
    }
  }

  @Test
  void busyMemberThatHangsIsReportedAfterFourSeconds() {
    try (Crowd crowd = new Crowd(1)) {
      crowd.busy = address -> address.startsWith("storage:1");
      crowd.write(1, MIB / 8);
      crowd.pass(6.5);
      crowd.hungNs = crowd.nowNs();
      crowd.pass(3.9);
      assertThat(crowd.reports).isZero();

      crowd.pass(0.2);
      assertThat(crowd.reports).isPositive();
    }
  }

  @Test
  void relayWaitsForABusyMember() {
    try (Crowd crowd = new Crowd(1)) {
      crowd.busy = address -> address.startsWith("storage:");
      Applications writer = crowd.write(5, MIB);
      crowd.calmAfter(8.5);

      assertSucceed(writer, 1);
      assertThat(crowd.sentBytes).isEqualTo(5 * MIB);
    }
  }

  @Test
  void readIsNotRepeatedAtAnotherBusyMember() {
    try (Crowd crowd = new Crowd(1)) {
      assertSucceed(crowd.write(1, MIB), 1);
      crowd.busy = address -> address.startsWith("storage:");
      MountNode mount = crowd.cluster.mounts().get(0);
      Applications reader = new Applications(crowd.cluster);
      reader.on(
          mount,
          () -> mount.vfs().files().read(crowd.handles.get(mount), 0, ByteBuffer.allocate(MIB)));
      crowd.calmAfter(3.5);

      assertSucceed(reader, 1);
      assertThat(crowd.reads).isOne();
    }
  }

  @Test
  @Tag("long")
  void manyStreamsShareThePlacesOfTheRelay() {
    try (Crowd crowd = new Crowd(12)) {
      crowd.slowDisks = true;
      assertSucceed(crowd.write(4, MIB), 12);

      assertThat(crowd.sentBytes).isEqualTo(12 * 4L * MIB);
    }
  }

  @Test
  @Tag("long")
  void reportingABusyMemberIsCaught() {
    mutant("TransactionRunner", "members.sinceBusyNs(routes.get(member))", "callNs")
        .assertCaughtBy(() -> new BusyMemberTest().writeWaitsForABusyMember());
  }

  @Test
  @Tag("long")
  void leavingABusyRelayIsCaught() {
    mutant("Relays", "else if (waitsForOthers(set))", "else if (false)")
        .assertCaughtBy(() -> new BusyMemberTest().relayWaitsForABusyMember());
  }

  @Test
  @Tag("long")
  void ignoringTheShareOfPlacesIsCaught() {
    mutant("Relays", "StagedWrite.places(reply)", "StagedWrite.OF_MOUNT_MAX")
        .assertCaughtBy(() -> new BusyMemberTest().manyStreamsShareThePlacesOfTheRelay());
  }

  private static Patch mutant(String type, String rule, String mutant) {
    return Patch.of("io.lockstep.replication.members." + type, rule, mutant);
  }
}
