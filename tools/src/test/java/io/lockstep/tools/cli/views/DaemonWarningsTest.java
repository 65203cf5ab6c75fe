package io.lockstep.tools.cli.views;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.cli.output.Finding;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import org.junit.jupiter.api.Test;

class DaemonWarningsTest {
  private static DaemonRow.Builder row(String name) {
    return DaemonRow.newBuilder().setName(name).setAddress(name + ":14241").setAlive(true);
  }

  @Test
  void spaceIsLowBeforeTheDiskIsFull() {
    ClusterStatusReply status =
        ClusterStatusReply.newBuilder()
            .addDaemons(row("a").setCapacityBytes(100L << 30).setFreeBytes(6L << 30))
            .addDaemons(row("b").setCapacityBytes(100L << 30).setFreeBytes(4L << 30))
            .addDaemons(row("full").setCapacityBytes(100L << 30))
            .addDaemons(row("huge").setCapacityBytes(100L << 40).setFreeBytes(1L << 40))
            .build();
    assertThat(DaemonWarnings.of(status))
        .map(Finding::what)
        .containsExactly("the space of b is low");
  }

  @Test
  void clocksThatDifferAndPortsThatAreShutAreNamed() {
    ClusterStatusReply status =
        ClusterStatusReply.newBuilder()
            .addDaemons(row("a").setClockAheadMs(-2_000))
            .addDaemons(row("b").setClockAheadMs(61_000))
            .addDaemons(row("c").setClockAheadMs(-3_600_000))
            .addDaemons(row("d").setAlive(false).setUnreachable("connection timed out"))
            .build();
    assertThat(DaemonWarnings.of(status))
        .map(each -> each.what() + ": " + each.why())
        .hasSize(3)
        .anySatisfy(line -> assertThat(line).startsWith("the clock of b is 61 s ahead of"))
        .anySatisfy(line -> assertThat(line).startsWith("the clock of c is 3600 s behind"))
        .anySatisfy(line -> assertThat(line).contains("d:14241", "connection timed out"));
  }
}
