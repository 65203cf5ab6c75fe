package io.lockstep.tools.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.DownReason.Kind;
import io.lockstep.wire.netty.Identity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(600)
class SelfCheckTest {
  @TempDir Path top;

  @Test
  void probeLeavesNoFile() throws IOException {
    try (DiskProbe probe = new DiskProbe(top)) {
      assertThat(probe.run()).isEmpty();
      assertThat(top).isEmptyDirectory();
    }
    // A larger buffer evicts what the probe has left in the cache of this thread.
    Files.write(top.resolve("next"), new byte[1 << 20]);
  }

  @ParameterizedTest
  @CsvSource({
    "log: No space left on device, DISK_FULL",
    "db: Corruption: x, DAMAGED",
    "bug, FAILED"
  })
  void firstReasonIsLeftInRoomThatTheStartHasTaken(String text, Kind kind) throws IOException {
    SelfCheck check = new SelfCheck(top, top.resolve("master.ready"));
    ExitReason words = new ExitReason(top.resolve("master.ended"));
    long reserved = Files.size(words.file());
    assertThat(words.of(ProcessIdentity.current())).isEmpty();
    check.onFailure(text + "\n€".repeat(5000));
    check.sayFarewell();
    Await.until(
        "the last words are written", () -> words.of(ProcessIdentity.current()).isPresent());
    DownReason left = words.of(ProcessIdentity.current()).orElseThrow();
    assertThat(left.getKind()).isEqualTo(kind);
    assertThat(left.getText()).contains(text);
    assertThat(words.file()).hasSize(reserved);
    assertThat(words.of(new ProcessIdentity(1, 1, "another"))).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"NOT_LEADER, 2", "DISCONNECTED, 1"})
  void stopIsReportedAgainIfTheLeadIsBeingPassedOn(ErrorCode first, int expected) {
    AtomicInteger reports = new AtomicInteger();
    Peer master =
        (request, payload, timeoutNs, onReply) ->
            onReply.onReply(
                reports.incrementAndGet() == 1 ? Replies.failure(first, "") : Replies.OK, payload);
    Identity self = Identity.storage(UUID.randomUUID(), 1);
    SelfCheck check = new SelfCheck(top, null);
    check.watch(
        new DaemonReporter(top, List.of("master"), address -> master, () -> self), reason -> {});

    check.sayFarewell();

    assertThat(reports).hasValue(expected);
  }

  @Test
  void startThatStandsStillIsNoticed() throws Exception {
    CompletableFuture<String> stuck = new CompletableFuture<>();
    StartWatch watch = StartWatch.begin(top, 1, (kind, text) -> stuck.complete(text));
    try (watch) {
      assertThat(stuck.get()).contains("no progress", top.toString());
    }
  }
}
