package io.lockstep.simulation.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.simulation.world.Chance;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorPosition;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Random changes of a source, and a service that crashes after each of its operations. Each pair
 * must equal what a mount shows of the source. {@code -Dseed=N} replays one seed, and {@code
 * -Dmirror.seeds=N} runs more.
 */
class MirrorFuzzTest {
  private static final Set<BodyCase> CHANGES =
      EnumSet.of(
          BodyCase.CREATE_INODE,
          BodyCase.REMOVE_ENTRY,
          BodyCase.RENAME_ENTRY,
          BodyCase.LINK_INODE,
          BodyCase.SET_ATTRIBUTES,
          BodyCase.SET_XATTR,
          BodyCase.REMOVE_XATTR,
          BodyCase.WRITE_OBJECT,
          BodyCase.WRITE_OBJECTS,
          BodyCase.WRITE_STAGED,
          BodyCase.TRUNCATE_OBJECT,
          BodyCase.ALLOCATE_OBJECT,
          BodyCase.SYNC_OBJECTS,
          BodyCase.REFRESH_INODES);

  /** When the service crashes. */
  enum Crashes {
    NEVER,
    /** After one operation, then after two, and so on until the position moves. */
    AFTER_EACH,
    /** Among many tasks, and perhaps with a blackout. The blackout may also come alone. */
    AT_RANDOM
  }

  private static LongStream seeds(int count) {
    Long one = Long.getLong("seed");
    long first = Long.getLong("mirror.first", 1);
    return one == null
        ? LongStream.range(first, first + Integer.getInteger("mirror.seeds", count))
        : LongStream.of(one);
  }

  @Test
  @Tag("long")
  void pairsEqualTheSource() {
    seeds(1).forEach(seed -> play(seed, Crashes.NEVER, Integer.getInteger("mirror.rounds", 2)));
  }

  /** A seed has several hundred crashes, and takes minutes. */
  @ParameterizedTest
  @ValueSource(longs = {1, 102, 103, 104})
  @Tag("soak")
  @Timeout(600)
  void pairsEqualTheSourceWithACrashAfterEachOperation(long seed) {
    play(Long.getLong("seed", seed), Crashes.AFTER_EACH, 3);
  }

  @Test
  @Tag("soak")
  @Timeout(900)
  void pairsEqualTheSourceWithCrashesAndBlackouts() {
    seeds(2).forEach(seed -> play(seed, Crashes.AT_RANDOM, 6));
  }

  static void play(long seed, Crashes crashes, int rounds) {
    Chance chance = new Chance(seed);
    long segmentBytes = chance.pick("segments", List.of(0L, 256L << 10, 1L << 20));
    int changes = crashes == Crashes.AFTER_EACH ? 20 : 60;
    int replicas = crashes == Crashes.AFTER_EACH ? 1 : chance.between("replicas", 1, 3);
    try (MirrorStage stage = new MirrorStage(seed, replicas, segmentBytes)) {
      Killer killer = new Killer(stage, crashes, chance.stream("crashes"));
      stage.tap = killer;
      stage.sites.checkpointNs(crashes == Crashes.AFTER_EACH ? 0 : 20_000_000);
      try {
        play(stage.sites, chance.stream("story"), rounds, changes);
      } catch (RuntimeException | Error e) {
        throw new AssertionError("seed " + seed + ", " + stage.sites.service(0).failures(), e);
      }
      System.out.printf("seed %d: %d crashes%n", seed, killer.count);
      if (crashes == Crashes.NEVER) {
        // A revert ends the session at the source, and a pause that at the mirror.
        assertThat(stage.sites.service(0).failures())
            .as("seed %d", seed)
            .allMatch(failure -> failure.startsWith("SESSION_ENDED"));
      } else {
        assertThat(killer.count).isGreaterThan(rounds);
      }
    }
  }

  private static void play(TwoSites sites, Random random, int rounds, int changes) {
    if (random.nextInt(3) == 0) {
      // The first round must then mend a foreign tree.
      sites.run(sites.mirror(), sites.churn(changes));
    }
    sites.run(sites.source(), sites.churn(changes));
    sites.follow(0);
    sites.judge();
    for (int round = 0; round < rounds; round++) {
      switch (random.nextInt(8)) {
        case 0 -> sites.losePairs();
        case 1 -> {
          sites.snapshotSource("before-" + round);
          sites.run(sites.source(), sites.churn(changes / 2));
          sites.catchUp();
          sites.revertSource("before-" + round);
        }
        case 2 -> {
          sites.promote(random.nextBoolean());
          sites.turnAround();
        }
        default -> {}
      }
      sites.run(sites.source(), sites.churn(random.nextInt(changes)));
      sites.catchUp();
    }
    sites.complete(MirrorOrder.Kind.CHECK);
    sites.judgeHistory();
  }

  /** Kills the service when a server has executed one of its changes. */
  private static final class Killer implements MirrorStage.Tap {
    private final MirrorStage stage;
    private final Crashes crashes;
    private final Random random;
    private final Map<Object, Integer> tries = new HashMap<>();

    private int left = 1;
    private int count;

    Killer(MirrorStage stage, Crashes crashes, Random random) {
      this.stage = stage;
      this.crashes = crashes;
      this.random = random;
    }

    @Override
    public Responder onRequest(Request request, Responder responder) {
      boolean changes =
          CHANGES.contains(request.getBodyCase())
              || request.getAdvanceMirror().getSerializedSize() > 0
              || request.getAskSource().getTarget() != 0;
      if (crashes == Crashes.NEVER || !changes) {
        return responder;
      }
      return responder.through((reply, payload) -> {
        responder.reply(reply, payload);
        if (--left == 0) {
          stage.soon(this::strike);
        }
      });
    }

    /** Without the parts that also change when work is only repeated. */
    private static MirrorPosition place(MirrorPosition position) {
      return position.toBuilder()
          .clearDoneBytes()
          .clearDoneFiles()
          .clearStaging()
          .clearBegunMs()
          .build();
    }

    private void strike() {
      count++;
      MirrorRow row = stage.sites.row();
      // A crash between a commit and the end of its order causes another round.
      Object now =
          List.of(
              place(stage.position()),
              place(MirrorStage.position(row.getRecord().getCheck().getPosition())),
              row.getRecord().getOrdersList());
      int allowed = tries.merge(now, 1, Integer::sum);
      stage
          .cluster
          .time()
          .note(
              "test",
              "crash " + count + " in " + stage.position().getPhase() + ", next after " + allowed);
      left = crashes == Crashes.AFTER_EACH ? allowed : 1 + random.nextInt(80 * allowed);
      int blow = crashes == Crashes.AFTER_EACH ? 0 : random.nextInt(3);
      if (blow != 0) {
        stage.blackout();
      }
      if (blow != 1 && stage.sites.service(0).host().isUp()) {
        stage.restartService();
      }
    }
  }
}
