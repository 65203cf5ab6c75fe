package io.lockstep.simulation.work;

import io.lockstep.core.Outcome;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;

/**
 * Runs the applications of all mounts. Workloads tell it what these do. Confined to the thread of
 * the simulation and its fibers.
 */
public final class ApplicationPool implements Part {
  /**
   * How much work a round has. Immutable.
   *
   * @param crowd multiplies the applications of each mount
   * @param secondsMax ends a round in which faults let hardly any work end
   */
  public record Load(int operations, int crowd, int secondsMax) {}

  /** All that one application does. */
  public interface Task {
    void run(Application application);
  }

  /** What an application does before the faults begin, so it must not fail. */
  interface Preparation {
    void run(Application application) throws Outcome;
  }

  /** How a workload makes its calls meet a fault. */
  public interface Reaction {
    default void onAimedFault() {}

    /**
     * Starts many short programs within {@code spreadNs}. None follows them after {@code lastsNs}.
     */
    default void rush(long spreadNs, long lastsNs) {}
  }

  private final Run run;
  private final Cluster cluster;
  private final Random random;
  private final Load load;
  private final Progress progress;
  private final List<Task> crowdTasks = new ArrayList<>();
  private final List<Task> loneTasks = new ArrayList<>();
  private Reaction reaction = new Reaction() {};
  private long roundEndNs;
  private int running;
  private int applications;

  public ApplicationPool(Run run, Load load) {
    this.run = run;
    this.cluster = run.cluster();
    this.random = run.chance().stream("applications");
    this.load = load;
    this.progress = new Progress(load.operations());
  }

  /** In each round, several applications on each mount run this task. */
  void addCrowd(Task task) {
    crowdTasks.add(task);
  }

  /** In each round, one application on each mount runs this task. */
  void addOne(Task task) {
    loneTasks.add(task);
  }

  void reactBy(Reaction chosen) {
    reaction = chosen;
  }

  public Reaction reaction() {
    return reaction;
  }

  /** The number of running applications. */
  public int running() {
    return running;
  }

  public Progress progress() {
    return progress;
  }

  @Override
  public void disturb() {
    roundEndNs = cluster.time().nowNs() + TimeUnit.SECONDS.toNanos(load.secondsMax());
    progress.resume();
    cluster.mounts().forEach(this::begin);
  }

  @Override
  public boolean isBusy() {
    return !progress.isDone() && cluster.time().nowNs() < roundEndNs;
  }

  @Override
  public void calm() {
    progress.stop();
  }

  /** Starts applications on a mount that has just come up. They end with the mount. */
  public void begin(MountNode mount) {
    for (int left = load.crowd() * (2 + random.nextInt(2)); left > 0; left--) {
      crowdTasks.forEach(task -> start(mount, task));
    }
    loneTasks.forEach(task -> start(mount, task));
  }

  /** Runs a task that creates files before the first round, and makes these durable. */
  void setUp(Preparation task) {
    runToEnd(
        "the first files to be made",
        30,
        app -> {
          try {
            task.run(app);
            app.vfs().fsyncDirectory(app.root());
          } catch (Outcome e) {
            throw new AssertionError("nothing is wrong yet", e);
          }
        });
  }

  /** Runs a task that reads the files of a workload after a round. */
  public void readAll(Task task) {
    runToEnd("everything to be read", Run.RECOVERY_SECONDS / 2, task);
  }

  /** Runs a task on the first mount. If that is down, it runs just for the task. */
  public void runToEnd(String what, Task task) {
    runToEnd(what, Run.RECOVERY_SECONDS, task);
  }

  private void runToEnd(String what, long seconds, Task task) {
    MountNode mount = cluster.mounts().getFirst();
    boolean wasDown = !mount.host().isUp();
    if (wasDown) {
      mount.start();
      cluster.await("a mount", 60, mount::isMounted);
    }
    boolean[] done = new boolean[1];
    start(
        mount,
        app -> {
          task.run(app);
          if (wasDown) {
            mount.unmount();
          }
          done[0] = true;
        });
    cluster.await(what, seconds, () -> done[0] && !(wasDown && mount.host().isUp()));
  }

  public void start(MountNode mount, Task task) {
    String name = mount.host().name() + "#" + mount.run() + "." + ++applications;
    Application application = new Application(run, progress, mount, name);
    mount
        .fibers()
        .start(
            mount.host(),
            name,
            () -> {
              running++;
              try {
                application.live(() -> task.run(application));
              } finally {
                running--;
              }
            });
  }
}
