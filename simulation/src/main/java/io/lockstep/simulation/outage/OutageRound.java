package io.lockstep.simulation.outage;

import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.simulation.check.LockHistory;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;

/**
 * Runs a few {@link Job}s through a series of {@link Outages}, most of them on the mount that is
 * hit. Other mounts read everything, make a snapshot, and in half of the rounds change or lock
 * something. Confined to the thread of the simulation and its fibers.
 */
public final class OutageRound {
  private static final long SECOND_NS = 1_000_000_000L;
  private static final long ROUND_SECONDS = 3_000;

  private interface Task {
    void run(HardMountProgram program) throws Outcome;
  }

  private final Cluster cluster;
  private final Random random;
  private final String name;
  private final Outages outages;
  private final LockHistory locks = new LockHistory();
  private final Map<MountNode, Causes> causes = new LinkedHashMap<>();
  private final Map<String, Job> jobs = new LinkedHashMap<>();
  private final List<HardMountProgram> programs = new ArrayList<>();
  private final List<Task> lastChecks = new ArrayList<>();
  private final MountNode victim;
  private long directory;
  private int running;
  private long appliedIndex;
  private long checkedNs;

  /** For a healthy cluster with hard mounts. */
  public OutageRound(Cluster cluster, Random random, int number, boolean namesBehind) {
    this.cluster = cluster;
    this.random = random;
    this.name = "round" + number;
    this.victim = pick(cluster.mounts());
    this.outages = new Outages(cluster, random, victim);
    cluster.mounts().forEach(mount -> causes.put(mount, new Causes(cluster, mount)));
    // A lock is a cause for much else, so many rounds have none.
    List<FileJob.Style> styles =
        new ArrayList<>(List.of(FileJob.Style.UNLOCKED, pick(List.of(FileJob.Style.values()))));
    if (random.nextInt(3) == 0) {
      Collections.addAll(
          styles, FileJob.Style.LOCKED, FileJob.Style.GUARDED, FileJob.Style.GUARDED);
    }
    for (int left = 1 + random.nextInt(5); left > 0; left--) {
      String job = "job" + number + left;
      MountNode owner = random.nextInt(6) == 0 ? otherThan(victim) : victim;
      jobs.put(
          job,
          switch (random.nextInt(5)) {
            case 0 -> new TreeJob(job, owner, namesBehind, random);
            case 1 -> new MoveJob(job, owner);
            default -> new FileJob(job, owner, pick(styles), locks, random);
          });
    }
  }

  /** Throws an Error at the first violation. Returns the number of outages. */
  public int run() {
    runCalmly(
        victim,
        name,
        program -> {
          directory =
              program
                  .vfs
                  .makeDirectory(
                      HardMountProgram.ROOT,
                      program.vfs.options().root(),
                      HardMountProgram.bytes(name),
                      0755)
                  .getInode();
        });
    cluster
        .mounts()
        .forEach(mount -> runCalmly(mount, name, program -> program.vfs.syncFilesystem()));
    jobs.forEach(
        (role, job) -> runCalmly(job.owner(), role, program -> job.prepare(program, directory)));
    startPrograms();
    cluster.network().stalls(outages::onSend);
    outages.start();
    await(() -> running == 0 && outages.areOver());
    cluster.network().stalls(SimNetwork.Stalls.NONE);
    cluster.mounts().forEach(mount -> runCalmly(mount, "return", this::awaitReturn));
    judge();
    if (causes.values().stream().anyMatch(Causes::hasLostSession)) {
      // Such a mount may refuse removals for 2 s after its return, which would fail the next round.
      runCalmly(victim, "pause", _ -> victim.fibers().sleep(2 * SECOND_NS));
    }
    return outages.count();
  }

  private void startPrograms() {
    boolean intrusions = random.nextBoolean();
    boolean visits = random.nextInt(4) > 0;
    jobs.forEach((role, job) -> {
      start(job.owner(), role, job::work);
      if (visits) {
        start(otherThan(job.owner()), role + "-reader", reader -> visit(reader, job));
      }
      if (intrusions && random.nextBoolean()) {
        start(
            otherThan(job.owner()),
            role + "-intruder",
            intruder -> {
              awaitAnyMoment(intruder);
              job.intrude(intruder);
            });
      }
    });
    if (random.nextInt(5) == 0) {
      start(otherThan(victim), "snapshot", this::makeSnapshot);
    }
  }

  private void awaitAnyMoment(HardMountProgram program) {
    do {
      program.await(outages.nextChange());
    } while (!outages.areOver() && program.chance.nextInt(4) == 0);
    program.sleepUpTo(outages.areOver() || program.chance.nextBoolean() ? 1_500 : 13_000);
  }

  /** Earlier looks would recall all unsent work before the outage. */
  private void visit(HardMountProgram reader, Job job) throws Outcome {
    reader.await(outages.nextChange());
    while (reader.awaitStep()) {
      if (reader.chance.nextInt(4) == 0) {
        reader.list(directory);
      } else {
        job.beginLook().take(reader, directory);
      }
    }
  }

  /** A snapshot may lack late work, but must not get it afterwards. */
  private void makeSnapshot(HardMountProgram program) throws Outcome {
    awaitAnyMoment(program);
    if (!cluster.masters().isLeading()) {
      return;
    }
    List<Job.Look> looks = jobs.values().stream().map(Job::beginLook).toList();
    CreateSnapshot.Builder create =
        CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName(name).setRequestId(directory);
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    cluster.ask(
        cluster.masters().leaderAddress(),
        Request.newBuilder().setCreateSnapshot(create).build(),
        40 * SECOND_NS,
        answer::complete);
    program.note("orders a snapshot");
    if (Replies.isOk(program.await(answer))) {
      List<String> first = readSnapshot(program, looks);
      lastChecks.add(reader ->
          Check.that(first.equals(readSnapshot(reader, looks)), "snapshot %s has changed", name));
    }
  }

  private List<String> readSnapshot(HardMountProgram reader, List<Job.Look> looks) throws Outcome {
    long inode = reader.vfs.options().root();
    for (String entry : List.of(".snapshots", name, name)) {
      inode = reader.lookup(inode, entry).getInode();
    }
    List<String> found = new ArrayList<>();
    for (Job.Look look : looks) {
      found.add(look.take(reader, inode));
    }
    return found;
  }

  /** A change succeeds only when the mount has its session, and has sent its queue. */
  private void awaitReturn(HardMountProgram program) {
    try {
      program.run(
          "mkdir",
          () ->
              program.vfs.makeDirectory(
                  HardMountProgram.ROOT, directory, HardMountProgram.bytes(program.name), 0755));
    } catch (Outcome e) {
      program.onFailed(e, List.of(Causes.Scope.WORK));
    }
  }

  private void judge() {
    for (MountNode mount : cluster.mounts()) {
      Check.that(
          outages.wasSilent(mount) || !causes.get(mount).hasLostSession(),
          "no cause: %s has lost its session in an outage of all mounts",
          mount.host().name());
      runCalmly(
          mount,
          "sync",
          program -> {
            try {
              program.run("sync of the mount", program.vfs::syncFilesystem);
            } catch (Outcome e) {
              program.causes.onAnyHarm(program.name + " fails: " + e.getMessage());
            }
          });
    }
    Check.that(locks.violations().isEmpty(), "two holders: %s", locks.violations());
    jobs.forEach((role, job) -> runCalmly(otherThan(job.owner()), role + "-judge", job::judge));
    lastChecks.forEach(check -> runCalmly(victim, "judge", check));
    causes.values().forEach(Causes::judge);
  }

  private void runCalmly(MountNode mount, String role, Task task) {
    start(
        mount,
        role,
        program -> {
          try {
            task.run(program);
          } catch (Outcome e) {
            throw new AssertionError(program.name + " fails, though nothing is wrong", e);
          }
        });
    await(() -> running == 0);
  }

  private void start(MountNode mount, String role, Task task) {
    Random chance = new Random(random.nextLong());
    running++;
    mount
        .fibers()
        .start(
            mount.host(),
            role,
            () -> {
              HardMountProgram program =
                  new HardMountProgram(mount, role, chance, causes.get(mount), outages);
              programs.add(program);
              try {
                task.run(program);
              } catch (Outcome e) {
                program.onFailed(e, List.of(Causes.Scope.WORK));
              }
              program.end();
              programs.remove(program);
              running--;
            });
  }

  private void await(Cluster.Condition condition) {
    cluster.await(
        name + " to end",
        ROUND_SECONDS,
        () -> {
          watch();
          return condition.holds();
        });
  }

  private void watch() {
    if (cluster.masters().appliedIndex() != appliedIndex) {
      appliedIndex = cluster.masters().appliedIndex();
      long term = cluster.masters().catalogue(Catalogue::lockdTerm);
      causes.values().forEach(each -> each.onLogged(term));
    }
    if (cluster.time().nowNs() - checkedNs > SECOND_NS / 4) {
      checkedNs = cluster.time().nowNs();
      programs.forEach(HardMountProgram::checkWait);
    }
  }

  private MountNode otherThan(MountNode mount) {
    return pick(cluster.mounts().stream().filter(each -> each != mount).toList());
  }

  private <T> T pick(List<T> all) {
    return all.get(random.nextInt(all.size()));
  }
}
