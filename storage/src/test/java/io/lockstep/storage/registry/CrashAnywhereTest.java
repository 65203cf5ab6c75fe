package io.lockstep.storage.registry;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Tests every order of the steps of a creation, a deletion and the replica check, with a crash
 * after each step. What was acknowledged is there after the next start, what was deleted is not,
 * and registry and disk agree.
 */
class CrashAnywhereTest {
  private static final long SET = 5;
  private static final int CREATE_STEPS = 3;
  private static final int DELETE_STEPS = 3;
  private static final int CHECK_STEPS = 5;
  private static final int STEPS = CREATE_STEPS + DELETE_STEPS + CHECK_STEPS;

  /** One daemon. Records are durable before the next step, as {@code ReplicaLifecycle} has it. */
  private static final class World {
    ReplicaRegistry registry = new ReplicaRegistry();
    final Set<Long> disk = new TreeSet<>();
    private Verify check = new Verify();
    private int created;
    private int deleted;
    private int checked;
    private boolean deleting;
    boolean createAcknowledged;
    boolean deleteBegun;
    boolean deleteAcknowledged;
    boolean lost;

    void create() {
      switch (created++) {
        case 0 -> {
          registry.onEnsure(SET, 1, 0);
          registry.onCreating(SET);
        }
        case 1 -> disk.add(SET);
        default -> {
          registry.onCreated(SET);
          createAcknowledged = true;
        }
      }
    }

    /** A replica that is not LIVE refuses to be deleted. */
    void delete() {
      switch (deleted++) {
        case 0 -> {
          deleting = registry.onDelete(SET) != null;
          deleteBegun |= deleting;
        }
        case 1 -> {
          if (deleting) {
            disk.remove(SET);
          }
        }
        default -> {
          if (deleting) {
            registry.onDeleted(SET);
            deleteAcknowledged = true;
          }
        }
      }
    }

    void check() {
      switch (checked++) {
        case 0, 2 -> check.onRegistryListed(registry.records(), registry.lastEpoch());
        case 1 -> {
          if (!check.onDiskListed(List.copyOf(disk))) {
            checked = CHECK_STEPS - 1;
          }
        }
        case 3 -> check.onDiskListed(List.copyOf(disk));
        case 4 -> apply();
        default -> {}
      }
    }

    private void apply() {
      for (Verify.Suspicion suspicion : check.onApply(registry)) {
        lost |= suspicion.kind() == Verify.Kind.LOST;
        disk.remove(suspicion.set());
      }
    }

    /** All that was under way ends. The next run reads its records, and cleans up. */
    void crash() {
      List<ReplicaRecord> live = new ArrayList<>();
      for (ReplicaRecord record : registry.records()) {
        if (record.state() == ReplicaState.LIVE) {
          live.add(record);
        } else {
          disk.remove(record.set());
        }
      }
      registry = new ReplicaRegistry();
      registry.onOpened(live);
      disk.removeIf(set -> registry.record(set) == null);
    }

    void checkQuietly() {
      check = new Verify();
      for (checked = 0; checked < CHECK_STEPS; ) {
        check();
      }
    }

    boolean isThere() {
      ReplicaRecord record = registry.record(SET);
      return record != null && record.state() == ReplicaState.LIVE && disk.contains(SET);
    }
  }

  /** Runs one order up to the crash. */
  private static World run(int[] order, int crashAfter) {
    World world = new World();
    for (int i = 0; i < crashAfter; i++) {
      switch (order[i]) {
        case 0 -> world.create();
        case 1 -> world.delete();
        default -> world.check();
      }
    }
    world.crash();
    world.checkQuietly();
    return world;
  }

  private static void check(int[] order, int crashAfter) {
    World world = run(order, crashAfter);
    boolean there = world.isThere();
    assertThat(world.lost).isFalse();
    assertThat(world.disk.contains(SET)).isEqualTo(world.registry.record(SET) != null);
    if (world.createAcknowledged && !world.deleteBegun) {
      assertThat(there).as("acknowledged").isTrue();
    }
    if (world.deleteAcknowledged) {
      assertThat(there).as("deleted").isFalse();
    }
    assertThat(world.registry.onEnsure(SET, 1, 0))
        .as("the next creation works at once")
        .isInstanceOf(
            there ? ReplicaRegistry.Ensure.Reuse.class : ReplicaRegistry.Ensure.Create.class);
  }

  private static int orders(int[] order, int at, int creates, int deletes) {
    if (at == STEPS) {
      for (int crashAfter = 0; crashAfter <= STEPS; crashAfter++) {
        check(order, crashAfter);
      }
      return 1;
    }
    int count = 0;
    int checks = at - creates - deletes;
    if (creates < CREATE_STEPS) {
      order[at] = 0;
      count += orders(order, at + 1, creates + 1, deletes);
    }
    if (deletes < DELETE_STEPS) {
      order[at] = 1;
      count += orders(order, at + 1, creates, deletes + 1);
    }
    if (checks < CHECK_STEPS) {
      order[at] = 2;
      count += orders(order, at + 1, creates, deletes);
    }
    return count;
  }

  @Test
  void registryAndDiskAgreeAfterACrashAnywhere() {
    assertThat(orders(new int[STEPS], 0, 0, 0)).isEqualTo(9240);
  }
}
