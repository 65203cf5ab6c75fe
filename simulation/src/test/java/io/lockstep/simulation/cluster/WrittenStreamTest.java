package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.replication.buffer.WriteWindow;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.wire.Peer;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A stream fills its link, and no more. All times are those of the simulation. */
class WrittenStreamTest {
  private static final int MIB = 1 << 20;

  /** One program writes 24 MiB, in calls of 1 MiB, to one replica behind a link. */
  private static final class Stream {
    private final long mibNs;
    private final long delayNs;
    private final SizeCase it;
    private long freeNs;
    private long queueMaxNs;
    private final long tookNs;

    Stream(int mibPerSecond, int delayMs) {
      mibNs = TimeUnit.SECONDS.toNanos(1) / mibPerSecond;
      delayNs = TimeUnit.MILLISECONDS.toNanos(delayMs);
      it =
          new SizeCase(
              1,
              1,
              Variants.production()
                  .withPeers((role, peers) -> address -> behindLink(peers.peer(address))));
      try (it) {
        it.first.run(SizeCase.Program::fsync);
        long beginNs = it.cluster.time().nowNs();
        it.first.start(file -> {
          for (int i = 0; i < 24; i++) {
            file.append("x".repeat(MIB));
          }
          file.fsync();
        });
        assertThat(it.first.await()).isEqualTo(ErrorCode.OK);
        tookNs = freeNs - beginNs;
      }
    }

    private Peer behindLink(Peer peer) {
      return (request, payload, timeoutNs, onReply) -> {
        Runnable call = () -> peer.call(request, payload, timeoutNs, onReply);
        if (!request.hasWriteObject()) {
          call.run();
          return;
        }
        long nowNs = it.cluster.time().nowNs();
        freeNs = Math.max(freeNs, nowNs) + mibNs * payload.sizeBytes() / MIB;
        queueMaxNs = Math.max(queueMaxNs, freeNs - nowNs);
        it.cluster.people().after(freeNs - nowNs + delayNs, "the link", call);
      };
    }
  }

  @Test
  @Tag("long")
  void distantMemberGetsSeveralRequestsAtOnce() {
    fillsADistantLink();
    Patch.of(FileLease.class, "ops.any(LockOp::bypassesBuffer)", "ops.any(LockOp::isChange)")
        .assertCaughtBy(WrittenStreamTest::fillsADistantLink);
    Patch.of(WriteWindow.class, "(long) recentBytes", "0")
        .assertCaughtBy(WrittenStreamTest::fillsADistantLink);
  }

  private static void fillsADistantLink() {
    Stream stream = new Stream(100, 50);
    assertThat(stream.tookNs).isLessThan(36 * stream.mibNs);
  }

  @Test
  @Tag("long")
  void slowLinkGetsOnlyAShortQueue() {
    keepsTheQueueShort();
    Patch.of(WriteWindow.class, "StrictMath.exp(-spans)", "1")
        .assertCaughtBy(WrittenStreamTest::keepsTheQueueShort);
  }

  private static void keepsTheQueueShort() {
    Stream stream = new Stream(2, 1);
    assertThat(stream.queueMaxNs).isLessThan(TimeUnit.SECONDS.toNanos(2));
    assertThat(stream.tookNs).isLessThan(25 * stream.mibNs);
  }

  @Test
  @Tag("long")
  void killedWriteThatWasHeldBackIsNotSent() {
    dropsAKilledWrite();
    Patch.of("io.lockstep.replication.client.ObjectContent", "waits.isGivenUp()", "false")
        .assertCaughtBy(WrittenStreamTest::dropsAKilledWrite);
  }

  private static void dropsAKilledWrite() {
    try (OutageScenes scenes = new OutageScenes(1, 64 * MIB)) {
      scenes.heldBackStreamIsKilled();
    }
  }
}
