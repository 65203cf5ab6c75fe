package io.lockstep.lockd.lease;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests how mounts share the room for directory leases, with the default heap. */
class NameHoldersTest {
  private static final NameLimits LIMITS = NameLimits.of(Times.DEFAULT);
  private static final long TICK_NS = 50_000_000;
  private static final long EARLY = 1;
  private static final long LATE = 2;

  private final NameLeases leases = new NameLeases(LIMITS);
  private long nowNs;
  private long nextDirectory = 1;

  NameHoldersTest() {
    leases.onStarted(List.of(), 0);
  }

  /** Asks for so many new directories, and returns how many are granted. */
  private int walk(long session, int count) {
    int granted = 0;
    for (int i = 0; i < count; i++) {
      granted += leases.tryGrant(session, nextDirectory++, 1, nowNs) ? 1 : 0;
    }
    return granted;
  }

  /** Lets a second pass, in which recalls are answered. Returns them. */
  private List<LeaseEffect.RecallNames> obey() {
    return LongStream.range(0, 20).boxed().flatMap(tick -> obeyOnce().stream()).toList();
  }

  private List<LeaseEffect.RecallNames> obeyOnce() {
    nowNs += TICK_NS;
    List<LeaseEffect.RecallNames> recalls =
        leases.onTick(nowNs).stream().map(LeaseEffect.RecallNames.class::cast).toList();
    recalls.forEach(it -> leases.onRelease(it.session(), it.directory(), it.lease()));
    return recalls;
  }

  @Test
  void twoHundredMountsCacheTheSameDirectories() {
    for (long session = 1; session <= 200; session++) {
      nextDirectory = 1;
      assertThat(walk(session, 790)).isEqualTo(790);
    }
    assertThat(leases.isCrowded()).isFalse();
  }

  @Test
  void aMountThatGivesNothingBackLeavesRoomForOthers() {
    assertThat(walk(EARLY, LIMITS.leasesMax())).isGreaterThan(LIMITS.leasesMax() * 6 / 7);

    assertThat(leases.isCrowded()).isTrue();
    assertThat(walk(LATE, 10_000)).isEqualTo(10_000);
  }

  @Test
  void aLateMountGetsAsMuchAsAnEarlyOne() {
    int early = walk(EARLY, LIMITS.leasesMax());
    int late = 0;
    for (int second = 0; second < 60; second++) {
      late += walk(LATE, 2_000);
      List<LeaseEffect.RecallNames> recalls = obey();
      early -= (int) recalls.stream().filter(it -> it.session() == EARLY).count();
      late -= (int) recalls.stream().filter(it -> it.session() == LATE).count();
    }

    assertThat(late).isBetween(early * 3 / 4, early);
    assertThat(walk(EARLY, 2_000) + walk(LATE, 2_000))
        .as("both have their share")
        .isLessThan(1_000);
    assertThat(obey()).isEmpty();
    assertThat(leases.isRestless()).isFalse();
  }

  @Test
  void oneSessionCannotFillTheQueueOfChanges() {
    walk(3, 1);
    long request = 0;
    while (!isRefused(++request, EARLY)) {
      assertThat(request).isLessThan(LIMITS.waitersMax());
    }

    assertThat(isRefused(request + 1, LATE)).isFalse();
  }

  private boolean isRefused(long request, long session) {
    return leases
        .onChange(request, session, List.of(1L), null, Long.MAX_VALUE, nowNs)
        .contains(new LeaseEffect.AnswerChange(request, ErrorCode.BUSY));
  }

  @Test
  @Tag("long")
  void grantingToWhoeverComesFirstIsCaught() {
    Patch.of(NameHolders.class, "excess() + cost > 0 && isAmongLargest(held)", "false")
        .assertCaughtBy(
            () -> new NameHoldersTest().aMountThatGivesNothingBackLeavesRoomForOthers());
  }

  @Test
  @Tag("long")
  void takingNothingBackIsCaught() {
    Patch.of(NameHolders.class, "Math.min(TRIMMED_MAX, excess())", "0")
        .assertCaughtBy(() -> new NameHoldersTest().aLateMountGetsAsMuchAsAnEarlyOne());
  }

  @Test
  @Tag("long")
  void aPartyThatTakesAWholePoolIsCaught() {
    Patch.of("io.lockstep.core.Shares", "held < HELD_PER_FREE_MAX * free", "free > 0")
        .assertCaughtBy(() -> new NameHoldersTest().oneSessionCannotFillTheQueueOfChanges());
  }
}
