package io.lockstep.fs.locks;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.message.LockAction;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests file locks of several mounts on a network that loses, delays and doubles messages. */
class FileLocksFuzzTest extends LockCase {
  /** Two threads of one owner, a bad network: a new lockd is told what the former one knew. */
  @Test
  void mountAndLockdAgreeWhenAllIsAnswered() {
    for (long seed = 1; seed <= 40; seed++) {
      new FileLocksFuzzTest().agreeAtRest(seed);
    }
  }

  private void agreeAtRest(long seed) {
    delegateOftenIfOdd(seed);
    chaos = new Random(seed);
    Random random = new Random(-seed);
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    LockAction[] actions = {LockAction.LOCK_READ, LockAction.LOCK_WRITE, LockAction.UNLOCK};
    for (int step = 0; step < 60; step++) {
      int from = random.nextInt(6);
      a.lock(1, actions[random.nextInt(3)], false, from, from + 1 + random.nextInt(6 - from));
      agent.advance(random.nextInt(step % 10 < 2 ? 5_000 : 100));
    }
    chaos = null;
    agent.advance(40_000);
    List<String> known = known(b);
    restart(11L, 12L);
    agent.advance(5_000);
    assertThat(known(b)).as("seed " + seed).isEqualTo(known);
  }

  private void delegateOftenIfOdd(long seed) {
    if (seed % 2 == 1) {
      rules =
          new LockDelegationRules() {
            @Override
            protected int operationsToAsk() {
              return 1;
            }

            @Override
            protected long pauseNs() {
              return 0;
            }
          };
    }
  }

  /** What lockd says of each byte. */
  private List<String> known(Mount asking) {
    List<String> bytes = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      LockSpec one = new LockSpec(FILE, false, 1, i, i + 1, 1);
      asking.locks.test(
          one,
          LockAction.LOCK_WRITE,
          (code, row) -> bytes.add(row == null ? code.name() : row.getWrite() ? "W" : "r"));
      agent.advance(1);
    }
    return bytes;
  }

  /** What one owner believes to have. */
  private record Belief(long session, long owner, boolean write) {}

  @Test
  void nobodyBelievesInALockThatAnotherHas() {
    long first = Long.getLong("seed", 1);
    Map<ErrorCode, Integer> outcomes = new HashMap<>();
    for (long seed = first; seed < first + 40; seed++) {
      new FileLocksFuzzTest().runSeed(seed, outcomes);
    }
    System.out.println("outcomes: " + outcomes);
    assertThat(outcomes).containsKeys(ErrorCode.OK, ErrorCode.WOULD_BLOCK, ErrorCode.INTERRUPTED);
  }

  private void runSeed(long seed, Map<ErrorCode, Integer> outcomes) {
    delegateOftenIfOdd(seed);
    chaos = new Random(seed);
    Random random = new Random(-seed);
    start();
    List<Mount> mounts = List.of(new Mount(11), new Mount(12), new Mount(13));
    Map<String, Belief> beliefs = new LinkedHashMap<>();
    Map<String, Asked> busy = new HashMap<>();
    for (int step = 0; step < 300; step++) {
      Mount mount = mounts.get(random.nextInt(mounts.size()));
      long owner = random.nextInt(2) + 1L;
      String who = mount.session + "/" + owner;
      Asked asked = busy.get(who);
      if (asked == null) {
        busy.put(who, act(mount, owner, who, random, beliefs, outcomes));
      } else if (!asked.codes.isEmpty()) {
        busy.remove(who);
      } else if (random.nextInt(3) == 0) {
        mount.locks.interrupt(asked.operation);
      }
      agent.advance(random.nextInt(200));
      check(seed, step, beliefs);
    }
    chaos = null;
    // A lock that is asked for while its owner closes the file may come behind the close.
    for (int round = 0; round < 8; round++) {
      agent.advance(10_000);
      for (Mount mount : mounts) {
        mount.locks.drop(FILE, false, 1, code -> {});
        mount.locks.drop(FILE, false, 2, code -> {});
      }
    }
    agent.advance(10_000);
    busy.forEach((who, asked) -> assertThat(asked.codes).as("seed " + seed).hasSize(1));
    assertThat(new Mount(14).write(1).codes).as("seed " + seed).containsExactly(ErrorCode.OK);
  }

  private Asked act(
      Mount mount,
      long owner,
      String who,
      Random random,
      Map<String, Belief> beliefs,
      Map<ErrorCode, Integer> outcomes) {
    Asked asked = new Asked();
    LockSpec spec = new LockSpec(FILE, false, owner, 0, END, 1);
    LockAction[] actions = {LockAction.LOCK_READ, LockAction.LOCK_WRITE, LockAction.UNLOCK};
    LockAction action = beliefs.containsKey(who) ? LockAction.UNLOCK : actions[random.nextInt(2)];
    if (action == LockAction.UNLOCK) {
      beliefs.remove(who);
    }
    asked.operation =
        mount.locks.set(
            spec,
            action,
            random.nextBoolean(),
            1,
            code -> {
              asked.codes.add(code);
              outcomes.merge(code, 1, Integer::sum);
              if (code.isOk() && action != LockAction.UNLOCK) {
                boolean write = action == LockAction.LOCK_WRITE;
                beliefs.put(who, new Belief(mount.session, owner, write));
              }
            });
    return asked;
  }

  private static void check(long seed, int step, Map<String, Belief> beliefs) {
    boolean anyWrites = beliefs.values().stream().anyMatch(Belief::write);
    assertThat(!anyWrites || beliefs.size() == 1)
        .as("seed %d, step %d: %s", seed, step, beliefs)
        .isTrue();
  }
}
