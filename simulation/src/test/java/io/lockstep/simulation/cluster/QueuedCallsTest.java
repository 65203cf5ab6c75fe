package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A call that queues on a slow link is not repeated, and its member is not reported (P8). */
class QueuedCallsTest {
  private static final int BYTES = 128 << 10;
  private static final int CALLS = 24;
  private static final long SECOND_NS = TimeUnit.SECONDS.toNanos(1);

  /** The link to each member carries one read or write a second, and that to the first one four. */
  private static final class Links implements AutoCloseable {
    private final Map<String, Long> freeNs = new HashMap<>();
    private final SizeCase it;
    private int reads;
    private int reports;

    Links() {
      it =
          new SizeCase(
              1,
              3,
              Variants.production()
                  .withPeers((role, peers) -> address -> slow(address, peers.peer(address))));
      it.first.run(file -> file.truncate((long) CALLS * BYTES).fsync());
    }

    private Peer slow(String address, Peer peer) {
      return (request, payload, timeoutNs, onReply) -> {
        Runnable call = () -> peer.call(request, payload, timeoutNs, onReply);
        reports += request.hasReportMember() ? 1 : 0;
        reads += request.hasReadObject() ? 1 : 0;
        if (!request.hasWriteObject() && !request.hasReadObject()) {
          call.run();
          return;
        }
        long nowNs = it.cluster.time().nowNs();
        long turnNs = address.endsWith(":1") ? SECOND_NS / 4 : SECOND_NS;
        long waitNs = Math.max(0, freeNs.getOrDefault(address, 0L) - nowNs) + turnNs;
        freeNs.put(address, nowNs + waitNs);
        Runnable timeOut =
            () -> onReply.onReply(Replies.failure(ErrorCode.TIMED_OUT, ""), Payload.EMPTY);
        it.cluster
            .people()
            .after(Math.min(waitNs, timeoutNs), "the link", waitNs < timeoutNs ? call : timeOut);
      };
    }

    Applications start(MountNode mount, IntFunction<Applications.Task> atOffset) {
      Applications programs = new Applications(it.cluster);
      for (int i = 0; i < CALLS; i++) {
        programs.on(mount, atOffset.apply(i * BYTES));
      }
      return programs;
    }

    Applications startReads(SizeCase.Program reader) {
      return start(reader.mount, offset -> () -> reader.read(offset, BYTES));
    }

    Applications startWrites() {
      return start(
          it.first.mount,
          offset ->
              () ->
                  it.first
                      .files()
                      .write(it.first.handle(), offset, ByteBuffer.allocate(BYTES), true));
    }

    @Override
    public void close() {
      it.close();
    }
  }

  private static void assertSucceed(Applications programs) {
    programs.await(CALLS);
    assertThat(programs.codes()).containsOnly(ErrorCode.OK);
  }

  @Test
  @Tag("long")
  void eachCallCrossesTheLinkOnce() {
    try (Links links = new Links()) {
      links.it.second.run(file -> {});
      assertSucceed(links.startWrites());
      assertThat(links.reports).isZero();
      // Only the first mount has a lease already, so the two read in different ways.
      assertSucceed(links.startReads(links.it.first));
      assertSucceed(links.startReads(links.it.second));
      assertThat(links.reads).isEqualTo(2 * CALLS);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "members.TransactionRunner|graceNs > 0|false",
        "members.ReadRunner|members.isQueued(view, member, sentNs)|false",
        "members.Members|Math.min(queueNs,|Math.min(0,",
        "reads.QuickRead|!waits &&|true &&"
      })
  @Tag("long")
  void impatienceIsCaught(String type, String rule, String mutant) {
    Patch.of("io.lockstep.replication." + type, rule, mutant)
        .assertCaughtBy(() -> new QueuedCallsTest().eachCallCrossesTheLinkOnce());
  }

  @Test
  void readsLeaveASilentMember() {
    try (Links links = new Links()) {
      Applications readers = links.startReads(links.it.first);
      links.it.cluster.network().cut("mount1", "storage3");
      links.it.pass(12);
      assertThat(readers.codes()).hasSize(CALLS).containsOnly(ErrorCode.OK);
    }
  }

  @Test
  void memberThatFallsSilentInAQueueIsReportedAfterFourSeconds() {
    try (Links links = new Links()) {
      links.startWrites();
      links.it.pass(6.5);
      links.it.cluster.network().cut("mount1", "storage3");
      links.it.pass(3);
      assertThat(links.reports).isZero();
      links.it.pass(1);
      assertThat(links.reports).isPositive();
    }
  }
}
