package io.lockstep.system.faults;

import io.lockstep.core.Await;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.faults.FaultPlan.Step;
import io.lockstep.system.rig.DiskFaults;
import io.lockstep.system.rig.DiskFaults.Call;
import io.lockstep.system.rig.FaultCluster;
import io.lockstep.system.rig.PrivateNetwork.Direction;
import io.lockstep.system.rig.PrivateNetwork.Fate;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import tools.jackson.databind.JsonNode;

/**
 * Causes the faults of a plan, one after the other, while a load works. It waits for the recovery
 * from each fault, and fails if a fault had no effect. Confined to the thread of its cluster.
 */
final class FaultRun {

  private static final long LEASE_LIFE_MS = 10_000;

  private final FaultCluster faults;
  private final TestCluster cluster;
  private final LoadProcess load;
  private final List<String> report = new ArrayList<>();
  private long longestStallMs;

  FaultRun(FaultCluster faults, LoadProcess load) {
    this.faults = faults;
    this.cluster = faults.cluster();
    this.load = load;
  }

  List<String> report() {
    return report;
  }

  /** The longest operation around the losses of {@link Fault#LEADER_LOSSES}. */
  long longestStallMs() {
    return longestStallMs;
  }

  /** Records what one fault did, and checks that it had the effect that it must have. */
  private final class Account {
    private final Step step;
    private final int member;
    private final long startNs = System.nanoTime();
    private LoadProcess.Status before;
    private long healBytesBefore;
    private long feltMs = -1;
    private String note = "";

    Account(Step step) throws Exception {
      this.step = step;
      JsonNode row = faults.member(step.storage());
      this.member = row.path("member").asInt();
      this.healBytesBefore = row.path("healBytes").asLong();
    }

    /** Waits until operations are under way, so that the fault hits them. */
    void begins() {
      Await.until(
          step + ": work is in flight",
          () -> {
            before = load.status();
            return before.inFlight() > 0;
          });
    }

    void note(String text) {
      note += (note.isEmpty() ? "" : ", ") + text;
    }

    /** Waits until the fault has put the member out of step. */
    void awaitFelt() {
      feltMs = Await.until(step + ": the member turns ERR", () -> !mode().equals("RW"));
    }

    private long healedBytes() throws Exception {
      long bytes = faults.member(step.storage()).path("healBytes").asLong();
      // A daemon that was started again counts from zero.
      return bytes >= healBytesBefore ? bytes - healBytesBefore : bytes;
    }

    String mode() throws Exception {
      return cluster.mode(member);
    }

    /** Waits until the load goes on in spite of the fault. */
    void awaitProgress() throws IOException {
      load.awaitProgress(cluster, step.toString());
    }

    /**
     * Waits until all members are in step again after the fault. If a member had failed, heal must
     * have copied something.
     */
    void recovered() throws Exception {
      LoadProcess.Status after = load.status();
      long cleanMs = cluster.awaitInStep();
      if (step.fault().failsMember()) {
        // The member is in step at once, but the count comes with its next heartbeat.
        Await.until(
            step + ": the heal has moved bytes, else INCONCLUSIVE", () -> healedBytes() > 0);
        note("felt after " + feltMs + " ms");
        note(healedBytes() + " bytes healed");
      }
      report.add(
          String.format(
              Locale.ROOT,
              "%-36s %2d in flight, %4d done meanwhile, %3d failed, clean %5d ms after its end, %s;"
                  + " %.1f s",
              step,
              before.inFlight(),
              after.done() - before.done(),
              after.failed() - before.failed(),
              cleanMs,
              note,
              (System.nanoTime() - startNs) / 1e9));
      System.out.println(report.get(report.size() - 1));
    }
  }

  /** Runs all steps of the plan. */
  void run(FaultPlan plan) throws Exception {
    for (Step step : plan.steps()) {
      run(step);
    }
  }

  private void run(Step step) throws Exception {
    Account account = new Account(step);
    switch (step.fault()) {
      case CUT -> cut(account, Direction.BOTH, Fate.LOST);
      case CUT_TO -> cut(account, Direction.TO, Fate.LOST);
      case CUT_FROM -> cut(account, Direction.FROM, Fate.LOST);
      case RESET -> cut(account, Direction.BOTH, Fate.RESET);
      case CUT_LINK -> cutLink(account);
      case SLOW -> slow(account);
      case KILL -> kill(account);
      case STOP, FREEZE -> stop(account);
      case WRITE_ERROR -> diskError(account, Call.WRITE, Posix.EIO, "/objects/");
      case SYNC_ERROR -> diskError(account, Call.SYNC, Posix.EIO, "/objects/");
      case READ_ERROR -> diskError(account, Call.READ, Posix.EIO, "/objects/");
      case NO_SPACE -> diskError(account, Call.WRITE, Posix.ENOSPC, "/objects/");
      case FULL_DISK -> fullDisk(account);
      case MASTER_KILL, MASTER_LOSS, MASTER_DAMAGE, MASTER_STOP, MASTER_CUT -> loseLeader(account);
      case LEADER_LOSSES -> loseLeaders(account);
      case MOUNT_KILL -> killMount(account);
      case MOUNT_STOP -> stopMount(account);
      case POWER_CUT -> powerCut(account, List.of(step.mount()));
    }
    account.recovered();
  }

  // ---- network

  private void cut(Account account, Direction direction, Fate fate) throws Exception {
    int storage = account.step.storage();
    account.begins();
    faults.cutOff(storage, direction, fate);
    account.awaitFelt();
    account.awaitProgress();
    mended(account);
  }

  private void cutLink(Account account) throws Exception {
    account.begins();
    faults.cutLink(account.step.mount(), account.step.storage());
    account.awaitFelt();
    account.awaitProgress();
    mended(account);
  }

  private void mended(Account account) throws Exception {
    long packets = faults.mend();
    if (packets == 0) {
      throw new AssertionError("INCONCLUSIVE: " + account.step + ": no packet was stopped");
    }
    account.note(packets + " packets stopped");
  }

  private void slow(Account account) throws Exception {
    account.begins();
    faults.slowDown(account.step.storage());
    account.awaitProgress();
    long bytes = faults.speedUp(account.step.storage());
    if (bytes == 0) {
      throw new AssertionError("INCONCLUSIVE: " + account.step + ": nothing went through the pipe");
    }
    account.note(bytes + " bytes through the pipe");
  }

  // ---- processes

  private void kill(Account account) throws Exception {
    int storage = account.step.storage();
    account.begins();
    faults.kill(FaultCluster.storage(storage));
    account.awaitFelt();
    account.awaitProgress();
    faults.startStorage(storage);
  }

  private void stop(Account account) throws Exception {
    int storage = account.step.storage();
    boolean freezer = account.step.fault() == Fault.FREEZE;
    account.begins();
    if (freezer) {
      faults.freeze(storage);
    } else {
      cluster.freeze(FaultCluster.storage(storage));
    }
    account.awaitFelt();
    account.awaitProgress();
    if (freezer) {
      faults.thaw(storage);
    } else {
      cluster.resume(FaultCluster.storage(storage));
    }
  }

  /** Takes the leading master away. The others must go on without it. */
  private void loseLeader(Account account) throws Exception {
    account.begins();
    account.note(new LeaderLosses(faults, load).lose(account.step.fault()));
    account.awaitProgress();
  }

  private void loseLeaders(Account account) throws Exception {
    account.begins();
    LeaderLosses losses = new LeaderLosses(faults, load);
    account.note(losses.run());
    longestStallMs = Math.max(longestStallMs, losses.longestMs());
    account.awaitProgress();
  }

  private void killMount(Account account) throws Exception {
    int mount = account.step.mount();
    account.begins();
    cluster.kill(FaultCluster.mountRole(mount));
    load.mountDied(mount);
    faults.remount(mount);
    load.mountCame(mount);
    account.awaitProgress();
  }

  /**
   * Stops a mount for longer than its leases live. Its late writes are refused, and its descriptors
   * get EIO.
   */
  private void stopMount(Account account) throws Exception {
    String role = FaultCluster.mountRole(account.step.mount());
    account.begins();
    cluster.freeze(role);
    long stoppedNs = System.nanoTime();
    long untilNs = stoppedNs + TimeUnit.MILLISECONDS.toNanos(LEASE_LIFE_MS + 2_000);
    Await.until("the leases of " + role + " are over", () -> System.nanoTime() - untilNs > 0);
    account.awaitProgress();
    load.mountWasSilent(account.step.mount(), stoppedNs);
    cluster.resume(role);
    account.awaitProgress();
  }

  // ---- disks

  private void diskError(Account account, Call call, int errno, String part) throws Exception {
    int storage = account.step.storage();
    DiskFaults disk = faults.diskFaults();
    account.begins();
    disk.begin(call, errno, faults.data(storage), part);
    if (account.step.fault().failsMember()) {
      account.awaitFelt();
    } else {
      Await.until(account.step + ": a call failed", () -> disk.hits() > 0);
    }
    account.awaitProgress();
    long calls = disk.end();
    if (calls == 0) {
      throw new AssertionError("INCONCLUSIVE: " + account.step + ": no call failed");
    }
    account.note(calls + " calls failed");
    restartIfDead(account, storage);
  }

  /**
   * Starts a storage daemon again that has ended itself because it could no longer trust its disk.
   */
  private void restartIfDead(Account account, int storage) throws Exception {
    if (!faults.runs(FaultCluster.storage(storage))) {
      faults.startStorage(storage);
      account.note("started again");
    }
  }

  private void fullDisk(Account account) throws Exception {
    int storage = account.step.storage();
    account.begins();
    faults.fillDisk(storage);
    account.awaitFelt();
    account.awaitProgress();
    faults.emptyDisk(storage);
    restartIfDead(account, storage);
  }

  // ---- power

  /**
   * Cuts the power of all daemons at one instant, and kills some mounts. Everything that was
   * confirmed as durable is read before the load goes on. One file is expected to be damaged,
   * because its disks lied.
   */
  private void powerCut(Account account, List<Integer> mountsThatDie) throws Exception {
    int liarMount = mountsThatDie.get(0);
    DiskFaults disk = faults.diskFaults();
    long inode = load.prepareLie(liarMount).orElseThrow();
    disk.begin(Call.SYNC, DiskFaults.NOTHING, cluster.top(), objectOf(inode));
    load.lie(liarMount);
    account.begins();
    faults.cutPower();
    load.hold();
    long lies = disk.end();
    for (int mount : mountsThatDie) {
      cluster.kill(FaultCluster.mountRole(mount));
      load.mountDied(mount);
    }
    load.blackout();
    faults.restorePower();
    for (int mount : mountsThatDie) {
      faults.remount(mount);
      load.mountCame(mount);
    }
    for (int i = 0; i < FaultCluster.MOUNTS; i++) {
      int mount = i;
      Await.until("everything can be read on mount " + mount, () -> load.readAll(mount));
    }
    boolean caught = load.isLieCaught(liarMount);
    if (lies == 0 || !caught) {
      throw new AssertionError(
          "INCONCLUSIVE: " + lies + " syncs were no syncs, and that was not noticed");
    }
    load.letGo();
    account.note(
        account.before.durable() + " times told durable before, the lie was caught after " + lies);
    account.awaitProgress();
  }

  /** Returns the part of the path that the object of this inode has on each member. */
  private static String objectOf(long inode) {
    String name = String.format(Locale.ROOT, "%016x", inode);
    return "/objects/" + name.substring(name.length() - 2) + "/" + name + ".";
  }
}
