package io.lockstep.system.programs;

import static io.lockstep.core.Need.CONTROL_GROUPS;
import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.programs.Committers.Tally;
import io.lockstep.system.rig.FaultCluster;
import io.lockstep.system.rig.Filler;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Real databases keep each commit that they have confirmed, whatever happens to the servers or to
 * the mount's process. Their own machine lives. For each fault, the {@link Committers} begin with
 * new files, side by side on one mount.
 */
@Timeout(value = 45, unit = TimeUnit.MINUTES)
@Needs({ROOT, FUSE, LOOP_DEVICES, CONTROL_GROUPS})
class ProgramsIT {
  private enum Trial {
    /** The server of the leading master loses power, and returns after commits without it. */
    POWER_OF_ONE,
    /** All servers lose power. */
    POWER_OF_ALL,
    /** The same, and PostgreSQL works on for a minute before its checkpoint. */
    LATE_CHECKPOINT,
    /** All servers lose power, and the mount has {@code handover}. */
    POWER_WITH_HANDOVER,
    /** Other files fill the volume until each program has failed. */
    FULL_VOLUME,
    /** The mount reaches no server for longer than its session lasts. */
    CLIENT_CUT_OFF,
    /** No process reaches another one for as long. */
    NETWORK_DOWN,
    /** The process of a mount with {@code handover} is killed, twice. */
    MOUNT_KILLED;

    boolean cutsAllPower() {
      return this == POWER_OF_ALL || this == LATE_CHECKPOINT || this == POWER_WITH_HANDOVER;
    }

    boolean needsHandover() {
      return this == POWER_WITH_HANDOVER || this == MOUNT_KILLED;
    }
  }

  private static final String PROGRAMS =
      "postgres,mariadb,mariadb-cached,sqlite,sqlite-wal,redis,qemu,qemu-direct";
  private static final String MOUNT = FaultCluster.mountRole(0);

  /** A mount writes behind only while each member has 1 GiB free. */
  private static final long DISK_BYTES = 2L << 30;

  /** Each program must confirm so many commits before a fault, and again after it. */
  private static final int COMMITS = 10;

  private static final int OUTAGE_SECONDS = 15;

  /** A commit that waits so long after the fault has begun counts as hit by it. */
  private static final long HELD_UP_MS = 250;

  private final List<String> complaints = new ArrayList<>();
  private final Map<String, Map<String, Tally>> table = new LinkedHashMap<>();
  private FaultCluster faults;
  private TestCluster cluster;
  private Path point;

  /** Null while the mount has no {@code handover}. */
  private HandoverMount kept;

  private String round;
  private Committers committers;

  @Test
  @Tag("long")
  void postgresKeepsItsCommitsWhenItsServerLosesPower() throws Exception {
    run(1, List.of("postgres"), List.of(Trial.POWER_OF_ALL));
  }

  @Test
  @Tag("soak")
  void everyProgramKeepsItsCommitsThroughEveryFault() throws Exception {
    String chosen = System.getProperty("programs.faults");
    run(
        FaultCluster.MASTERS,
        List.of(System.getProperty("programs.only", PROGRAMS).split(",")),
        chosen == null
            ? List.of(Trial.values())
            : Stream.of(chosen.split(",")).map(Trial::valueOf).toList());
  }

  private void run(int servers, List<String> programs, List<Trial> trials) throws Exception {
    try (FaultCluster started = FaultCluster.start(1, DISK_BYTES, servers)) {
      faults = started;
      cluster = started.cluster();
      point = started.mounts().get(0);
      try {
        for (Trial trial : trials) {
          round = (table.size() + 1) + "-" + trial;
          runRound(trial, programs);
        }
        assertThat(complaints).isEmpty();
      } catch (Exception | Error e) {
        cluster.fail();
        throw e;
      } finally {
        printTable(programs);
      }
    }
  }

  private void runRound(Trial trial, List<String> programs) throws Exception {
    if (trial.needsHandover() != (kept != null)) {
      mountAfresh(trial);
    }
    faults.cluster().awaitInStep();
    try (Committers started = new Committers(faults, point.resolve(round), programs)) {
      committers = started;
      awaitCommits("do not begin");
      assertThat(committers.status().values())
          .as("before %s", round)
          .allMatch(t -> t.failed() == 0);
      long lossesBefore = losses();
      cause(trial);
      workOn(trial);
      long losses = losses() - lossesBefore;
      System.out.printf("%s: the mount has logged %d losses of writes%n", round, losses);
      if (losses == 0 && trial.cutsAllPower()) {
        complaints.add(round + ": INCONCLUSIVE: no write was lost");
      }
      committers.finish();
      mountAfresh(trial);
      table.put(round, committers.audit());
    }
    System.out.println(round + ": " + table.get(round));
    table
        .get(round)
        .forEach((program, tally) ->
            tally.wrong().forEach(text -> complaints.add(round + ", " + program + ", " + text)));
    TestCluster.removeTree(point.resolve(round));
  }

  private void mountAfresh(Trial trial) throws Exception {
    cluster.stop(MOUNT);
    if (kept != null) {
      Await.until("the keeper ends", kept::hasEnded);
    }
    kept = trial.needsHandover() ? new HandoverMount(cluster, MOUNT, "handover") : null;
    if (kept == null) {
      faults.remount(0);
    }
  }

  /** Causes the fault, and ends it when it has hit each program. */
  private void cause(Trial trial) throws Exception {
    switch (trial) {
      case POWER_OF_ONE -> cutPowerOfLeader();
      case LATE_CHECKPOINT -> {
        hit(this::cutPowerBetweenCommits);
        faults.restorePower();
      }
      case POWER_OF_ALL, POWER_WITH_HANDOVER -> {
        hit(faults::cutPower);
        faults.restorePower();
      }
      case FULL_VOLUME -> fillVolume();
      case CLIENT_CUT_OFF -> outage(() -> faults.cutOffMount(0));
      case NETWORK_DOWN -> outage(faults::cutNetwork);
      case MOUNT_KILLED -> {
        killMount();
        workOn(trial);
        killMount();
      }
    }
  }

  private interface Blow {
    void strike() throws Exception;
  }

  /** Strikes, and waits until a commit of each program has failed or is held up. */
  private void hit(Blow blow) throws Exception {
    Map<String, Tally> before = committers.status();
    blow.strike();
    committers.mark();
    demand(
        "are not hit: INCONCLUSIVE",
        before,
        (old, now) -> now.failed() > old.failed() || now.longestMs() >= HELD_UP_MS);
  }

  /** Within a commit, the sync of the log could fail, and PostgreSQL would recover at once. */
  private void cutPowerBetweenCommits() throws Exception {
    committers.pausePostgres();
    faults.cutPower();
    committers.resumePostgres();
  }

  private void cutPowerOfLeader() throws Exception {
    int server = FaultCluster.DAEMONS.indexOf(cluster.leader()) + 1;
    committers.allowCheckpoints();
    hit(() -> faults.cutPower(server));
    awaitCommits("do not go on with two servers");
    faults.restorePower(server);
  }

  private void fillVolume() throws Exception {
    Map<String, Tally> before = committers.status();
    Path filler = point.resolve("filler");
    committers.allowCheckpoints();
    Filler.fill(filler);
    demand(
        "do not notice the full volume: INCONCLUSIVE",
        before,
        (old, now) -> now.failed() > old.failed());
    TestCluster.removeTree(filler);
  }

  private void outage(Blow cut) throws Exception {
    hit(cut);
    TimeUnit.SECONDS.sleep(OUTAGE_SECONDS);
    assertThat(faults.mend()).as("packets that were dropped").isPositive();
  }

  private void killMount() throws Exception {
    hit(kept::kill);
    kept.awaitSuccessor();
  }

  /**
   * Until its checkpoint, PostgreSQL may change old pages, if the mount gives it any. Errors are
   * allowed meanwhile. After it, each program must commit again, with no help but restarts.
   */
  private void workOn(Trial trial) throws Exception {
    demand(
        "hang",
        committers.status(),
        (old, now) -> now.confirmed() + now.failed() >= old.confirmed() + old.failed() + COMMITS);
    if (trial == Trial.LATE_CHECKPOINT) {
      TimeUnit.MINUTES.sleep(1);
      Tally postgres = committers.status().get("postgres");
      if (postgres != null && postgres.restarts() > 0) {
        complaints.add(round + ": INCONCLUSIVE: PostgreSQL has recovered before its checkpoint");
      }
    }
    committers.allowCheckpoints();
    awaitCommits("do not commit again");
  }

  private void awaitCommits(String otherwise) throws Exception {
    demand(
        otherwise, committers.status(), (old, now) -> now.confirmed() >= old.confirmed() + COMMITS);
  }

  /** The run goes on after a complaint, so that it still tells whether anything was lost. */
  private void demand(
      String otherwise, Map<String, Tally> before, BiPredicate<Tally, Tally> reached)
      throws Exception {
    List<String> behind = committers.await(before, reached);
    if (!behind.isEmpty()) {
      String complaint = round + ": " + behind + " " + otherwise;
      System.out.println(complaint + ": " + committers.status());
      complaints.add(complaint);
    }
  }

  private long losses() throws Exception {
    return Files.readAllLines(cluster.directory().logFile(MOUNT), StandardCharsets.ISO_8859_1)
        .stream()
        .filter(line -> line.contains("may be lost"))
        .count();
  }

  private void printTable(List<String> programs) {
    StringBuilder text = new StringBuilder("commits checked / commits that failed / restarts\n");
    text.append(" ".repeat(22));
    programs.forEach(program -> text.append("%16s".formatted(program)));
    table.forEach((name, row) -> {
      text.append("\n%-22s".formatted(name));
      programs.forEach(program -> text.append("%16s".formatted(cell(row.get(program)))));
    });
    System.out.println(text);
  }

  private static String cell(Tally tally) {
    String checked = tally.wrong().isEmpty() ? Integer.toString(tally.checked()) : "WRONG";
    return checked + "/" + tally.failed() + "/" + tally.restarts();
  }
}
