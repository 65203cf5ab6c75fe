package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ReturnStage.begin;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** One machine's bad path costs the others no replica, also under a leader that is new (P8). */
class BadPathTest {
  private static final String EPOCH = "the epoch of the set";
  private static final long HALF_SECOND_NS = 500_000_000;

  @Test
  void reportThatOvertakesHeartbeatsAndRenewalsIsDoubted() {
    try (ReturnStage it = new ReturnStage(3, Variants.production()) {}) {
      long handle = it.open(it.away, "file");
      it.run(it.away, () -> Applications.write(it.away, handle, "first"));
      long epoch = it.cluster.masters().config().epoch();
      it.cluster.network().cut(it.away.host().name(), it.cluster.storages().get(0).host().name());
      CompletableFuture<String> synced =
          begin(
              it.away,
              () -> {
                Applications.write(it.away, handle, "second");
                it.away.vfs().files().fsync(handle, false);
                return "synced";
              });

      List<BodyCase> late = List.of(BodyCase.DAEMON_HEARTBEAT, BodyCase.RENEW_SESSION);
      late.forEach(it.cluster.network()::swallow);
      it.restartMaster(5);
      it.cluster.await("a leader", 10, () -> it.cluster.masters().reign() != 0);
      it.cluster.time().runUntil(it.cluster.time().nowNs() + HALF_SECOND_NS);
      late.forEach(it.cluster.network()::deliver);
      it.pass(8);

      assertThat(it.cluster.masters().config().epoch()).as(EPOCH).isEqualTo(epoch);
      assertThat(synced).isNotDone();
      it.cluster.network().mendAll();
      assertThat(it.end(synced)).isEqualTo("synced");
    }
  }

  static Stream<Patch> mutants() {
    return Stream.of(
        Patch.of(
            "io.lockstep.metadata.server.sets.MountReports",
            "nowNs - beganNs < UNHEARD_NS",
            "false"),
        Patch.of("io.lockstep.metadata.server.sessions.Sessions", "other.machine.isEmpty() ||", ""),
        Patch.of("io.lockstep.metadata.sets.BadPaths", "machine.isEmpty() ?", "false ?"));
  }

  @ParameterizedTest
  @MethodSource("mutants")
  @Tag("long")
  void mutantIsCaught(Patch mutant) {
    assertThat(
            mutant.assertCaughtBy(
                () -> new BadPathTest().reportThatOvertakesHeartbeatsAndRenewalsIsDoubted()))
        .contains(EPOCH);
  }
}
