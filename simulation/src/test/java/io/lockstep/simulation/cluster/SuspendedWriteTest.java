package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ReturnStage.begin;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A mount that has given way to another one sends no write until it has a new lease (P33). */
class SuspendedWriteTest {
  @Test
  @Tag("long")
  void writeIsNotRepeatedWhenItsConnectionBreaks() {
    breakTheConnectionAfterGivingWay();
    Patch bug =
        Patch.of(
            "io.lockstep.replication.members.WriteBundler",
            "&& !call.suspended.getAsBoolean()",
            "");
    assertThat(bug.assertCaughtBy(SuspendedWriteTest::breakTheConnectionAfterGivingWay))
        .contains("writes under a suspended lease");
  }

  private static void breakTheConnectionAfterGivingWay() {
    try (ReturnStage it = new ReturnStage() {}) {
      long handle = it.open(it.away, "file");
      long theirs = it.open(it.other, "file");
      it.run(it.away, () -> Applications.write(it.away, handle, "old"));
      it.cluster.network().cut("mount1", "storage1");
      // Only a recent try may be repeated at all (P13), so the first ones fail at once.
      it.failure = ErrorCode.DISCONNECTED;
      it.ignored = Request::hasWriteObject;
      Applications writer = new Applications(it.cluster);
      writer.on(it.away, () -> Applications.write(it.away, handle, "new"));
      CompletableFuture<String> reader = begin(it.other, () -> Applications.read(it.other, theirs));
      it.pass(6);
      assertThat(reader).isNotDone();
      it.ignored = request -> false;
      assertThat(it.end(reader)).isEqualTo("old");
      List<Request> writes = new ArrayList<>();
      it.swallowed = request -> request.hasWriteObject() && writes.add(request);
      it.cluster.network().reset("mount1", "storage1");
      it.pass(1);

      assertThat(writes).as("writes under a suspended lease").isEmpty();
      it.swallowed = request -> false;
      it.mend();
      assertThat(writer.codes()).containsExactly(ErrorCode.OK);
      assertThat(it.end(begin(it.other, () -> Applications.read(it.other, theirs))))
          .isEqualTo("new");
    }
  }
}
