package io.lockstep.tools.local;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.fs.kernel.PidNamespace;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.DatabaseCacheFile;
import io.lockstep.tools.cluster.MetricsPorts;
import io.lockstep.tools.process.PrivateDirectory;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.message.DownReason;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * Starts and stops the processes of a cluster in one directory. Each process is started through the
 * launcher and recorded, so that a later command finds it. Confined to its caller.
 */
public final class LocalCluster {
  /** The usual timeout of a {@link StartDeadline}. */
  public static final long READY_NS = TimeUnit.SECONDS.toNanos(60);

  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(30);

  private static final long TERMINATE_NS = TimeUnit.SECONDS.toNanos(25);
  private static final long KILL_NS = TimeUnit.SECONDS.toNanos(5);

  private final ClusterDirectory directory;
  private final Path launcher;
  private final boolean endsWithCaller;
  private final Map<String, String> environment;

  /** The processes that this object started. All others are known only by their records. */
  private final Map<String, Process> children = new LinkedHashMap<>();

  /**
   * @param launcher the script {@code lockstep}
   * @param endsWithCaller the processes stop when the caller's process ends (tests); otherwise they
   *     outlive it and its terminal
   * @param environment added to the caller's environment for the processes
   */
  public LocalCluster(
      ClusterDirectory directory,
      Path launcher,
      boolean endsWithCaller,
      Map<String, String> environment) {
    this.directory = directory;
    this.environment = Map.copyOf(environment);
    this.launcher = launcher;
    this.endsWithCaller = endsWithCaller;
  }

  /** The launcher that started this process. */
  public static Path launcher() throws UserError {
    String home = System.getenv("LOCKSTEP_HOME");
    if (home == null) {
      throw UserError.failed("LOCKSTEP_HOME is not set: start this through the script lockstep");
    }
    return Path.of(home, "lockstep");
  }

  public ClusterDirectory directory() {
    return directory;
  }

  /** The lowest feature level of the directories here, if this software does not serve it. */
  public OptionalInt levelToMigrate() throws IOException {
    IntStream.Builder levels = IntStream.builder();
    for (String role : directory.masters()) {
      MasterDirectory.levelOf(directory.data(role)).ifPresent(levels);
    }
    for (String role : directory.storages()) {
      StorageDirectory.levelOf(directory.data(role)).ifPresent(levels);
    }
    return levels.build().filter(level -> level < FeatureLevel.OLDEST_SERVED).min();
  }

  /** Starts the only master. */
  public void startMaster(int port) throws IOException {
    startMaster(ClusterDirectory.MASTER, port, "");
  }

  /**
   * Starts one of several masters.
   *
   * @param join addresses of masters that it joins if its directory is new; empty = none
   */
  public void startMaster(String role, int port, String join) throws IOException {
    List<String> words =
        new ArrayList<>(
            List.of(
                "master",
                "--data=" + directory.data(role),
                "--port=" + port,
                "--secret-file=" + directory.secretFile()));
    if (!join.isEmpty()) {
      words.add("--join=" + join);
    }
    start(role, words);
  }

  /** Whether this storage daemon does not run, and can. Says so if its disk is missing. */
  public boolean needsStart(String role, Consumer<String> progress) throws IOException {
    if (directory.disks().isMissing(role)) {
      progress.accept(missingDisk(role));
      return false;
    }
    return live(role).isEmpty();
  }

  private String missingDisk(String role) {
    return String.format(
        "%s cannot start: %s is missing, and doctor looks for it; mount its disk, or for a new disk there: lockstep storage add %s",
        role, directory.data(role), Shell.quote(directory.data(role).getParent()));
  }

  public void startStorage(String role, String masterAddress) throws IOException {
    List<String> words =
        new ArrayList<>(
            List.of(
                "storage",
                "--data=" + directory.data(role),
                "--name=" + role,
                "--masters=" + masterAddress,
                "--secret-file=" + directory.secretFile()));
    words.addAll(directory.disks().classes().options(role));
    start(role, words);
  }

  /**
   * Starts a mount.
   *
   * @param role the name under which later commands find the mount
   * @param options further arguments of the command line
   */
  public void startMount(
      String role, String masterAddress, String volume, Path mountPoint, List<String> options)
      throws IOException {
    directory.records().mounting(mountPoint);
    List<String> words =
        new ArrayList<>(
            List.of(
                "mount",
                "--foreground",
                "--master=" + masterAddress,
                "--secret-file=" + directory.secretFile()));
    words.addAll(options);
    words.add(volume);
    words.add(mountPoint.toString());
    start(role, words);
  }

  /**
   * Starts any process of Lockstep.
   *
   * @param words the command and its arguments; the command must accept the options of a daemon
   */
  public void start(String role, List<String> words) throws IOException {
    start(role, words.subList(0, 1), words.subList(1, words.size()));
  }

  /** The same for a command whose name may have several words. */
  void start(String role, List<String> name, List<String> arguments) throws IOException {
    refuseForeignProc();
    List<String> command = new ArrayList<>();
    if (!endsWithCaller) {
      // A session of its own, so that Ctrl-C and hangup of the terminal do not reach it.
      command.add("setsid");
      // It begins only once it is recorded. If this command ended before, no later one would find
      // it.
      command.addAll(List.of("sh", "-c", "read -r recorded && exec \"$@\" </dev/null", "sh"));
    }
    command.add(launcher.toString());
    command.addAll(name);
    command.addAll(prepare(role));
    if (endsWithCaller) {
      command.add("--stop-with-stdin");
    }
    command.addAll(arguments);
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(directory.errorFile(role).toFile())
            .directory(directory.top().toFile());
    builder.environment().putAll(environment);
    Process child = builder.start();
    children.put(role, child);
    Optional<ProcessIdentity> started = ProcessIdentity.of(child.pid());
    if (started.isPresent()) {
      directory.records().started(role, started.get());
    }
    if (!endsWithCaller) {
      try (OutputStream input = child.getOutputStream()) {
        input.write('\n');
      }
    }
  }

  /**
   * Records the calling process as that of this role. Returns the options that it must run with.
   */
  public List<String> adopt(String role) throws IOException, UserError {
    Optional<ProcessIdentity> other = live(role);
    // A process that has started itself again finds its own record.
    if (other.isPresent() && !other.get().equals(ProcessIdentity.current())) {
      throw UserError.failed(
          "%s runs already, as process %d; next: lockstep cluster stop --dir %s",
          role, other.get().pid(), Shell.quote(directory.top()));
    }
    if (directory.disks().isMissing(role)) {
      throw UserError.failed("%s", missingDisk(role));
    }
    List<String> options = prepare(role);
    // The output of this process goes to whoever has started it. An older one would mislead doctor.
    Files.deleteIfExists(directory.errorFile(role));
    directory.records().started(role, ProcessIdentity.current());
    return options;
  }

  /**
   * Prepares the directory for a new process. Returns the options that name its files and ports.
   */
  private List<String> prepare(String role) throws IOException {
    PrivateDirectory.make(directory.run());
    PrivateDirectory.make(directory.errorFile(role).getParent());
    Files.deleteIfExists(directory.readyFile(role));
    List<String> options = new ArrayList<>();
    options.add("--ready-file=" + directory.readyFile(role));
    options.add("--log-file=" + directory.logFile(role));
    options.addAll(new MetricsPorts(directory).arguments(role));
    options.addAll(new DatabaseCacheFile(directory).arguments(role));
    return options;
  }

  /**
   * Begins the time for one step of a start. It waits for the roles that are named, and for the
   * processes that this command has started. Others may be busy with the work of their users.
   */
  public StartDeadline deadline(long timeoutNs, String... awaited) {
    List<String> roles = List.of(awaited);
    return new StartDeadline(
        () ->
            directory.records().processes().entrySet().stream()
                .filter(each -> roles.contains(each.getKey()) || isChild(each.getValue()))
                .map(Map.Entry::getValue)
                .filter(ProcessIdentity::isAlive)
                .map(process -> Path.of("/proc/" + process.pid()))
                .toList(),
        timeoutNs,
        System.nanoTime());
  }

  /** A command may have started it through another object of this class. */
  private static boolean isChild(ProcessIdentity process) {
    return ProcessHandle.of(process.pid())
        .flatMap(ProcessHandle::parent)
        .equals(Optional.of(ProcessHandle.current()));
  }

  /** A step of a start that asks the masters, and can be repeated. */
  public interface Step {
    void run() throws IOException, UserError, Outcome;
  }

  /** Repeats the step while it gets no answer in time, until its {@link StartDeadline} is over. */
  public void repeatWhileSlow(Step step) throws IOException, UserError, Outcome {
    StartDeadline deadline = deadline(READY_NS);
    while (true) {
      try {
        step.run();
        return;
      } catch (Outcome e) {
        checkMastersRun();
        if (e.code() != ErrorCode.TIMED_OUT || deadline.isOver(System.nanoTime())) {
          throw e;
        }
      }
    }
  }

  /** Waits until the process is ready. The timeout is that of a {@link StartDeadline}. */
  public ReadyFile awaitReady(String role, long timeoutNs) throws IOException, UserError {
    StartDeadline deadline = deadline(timeoutNs, role);
    while (true) {
      Optional<ReadyFile> ready = ready(role);
      if (ready.isPresent()) {
        return ready.get();
      }
      if (live(role).isEmpty()) {
        throw UserError.failed("%s did not start: %s", role, lastWords(role));
      }
      checkMastersRun();
      if (deadline.isOver(System.nanoTime())) {
        throw UserError.failed(
            "%s is not ready after %d s%s; its log is %s",
            role,
            deadline.elapsedS(System.nanoTime()),
            directory.whyEnded(role).map(why -> ": " + why.getText()).orElse(""),
            directory.logFile(role));
      }
      LockSupport.parkNanos(POLL_NS);
    }
  }

  /**
   * The others would wait in vain for a master that has died since it was ready. A machine may do
   * without its own, and tests kill theirs, but not if a daemon has shown its log to be old (P30).
   */
  private void checkMastersRun() throws IOException, UserError {
    boolean quickstart = !endsWithCaller && !directory.isMachine();
    for (String role : directory.masters()) {
      Process child = children.get(role);
      if (child != null
          && !child.isAlive()
          && (quickstart || MasterDirectory.isOld(directory.data(role)))) {
        throw UserError.failed("%s has stopped: %s", role, lastWords(role));
      }
    }
  }

  /** The ready file of the newest process of this role, if that process still runs. */
  public Optional<ReadyFile> ready(String role) throws IOException {
    Optional<ProcessIdentity> live = live(role);
    return ReadyFile.readLive(directory.readyFile(role))
        .filter(ready -> live.isPresent() && ready.process().equals(live.get()));
  }

  public Optional<ProcessIdentity> live(String role) throws IOException {
    return directory.records().live(role);
  }

  /** Sends SIGTERM, and SIGKILL to those that do not end in time. Returns when all have ended. */
  public void stop(List<String> roles) throws IOException, UserError {
    List<ProcessIdentity> running = new ArrayList<>();
    for (String role : roles) {
      live(role).ifPresent(running::add);
    }
    end(running);
  }

  /** Does the same with any processes. */
  static void end(Collection<ProcessIdentity> running) throws IOException, UserError {
    if (!running.isEmpty()) {
      refuseForeignProc();
    }
    running.forEach(ProcessIdentity::terminate);
    for (ProcessIdentity process : running) {
      process.resume();
    }
    if (!awaitEnd(running, TERMINATE_NS)) {
      running.forEach(ProcessIdentity::kill);
      if (!awaitEnd(running, KILL_NS)) {
        throw UserError.failed("these processes do not end, not even killed: %s", running);
      }
    }
  }

  /** There, a child would be recorded as another process, and no recorded one takes a signal. */
  private static void refuseForeignProc() throws IOException {
    if (!PidNamespace.ownsProc()) {
      throw new IOException(PidNamespace.FOREIGN_PROC);
    }
  }

  private static boolean awaitEnd(Collection<ProcessIdentity> processes, long timeoutNs) {
    long deadlineNs = System.nanoTime() + timeoutNs;
    while (processes.stream().anyMatch(ProcessIdentity::isAlive)) {
      if (System.nanoTime() - deadlineNs >= 0) {
        return false;
      }
      LockSupport.parkNanos(POLL_NS);
    }
    return true;
  }

  /** The reason that the process has left, or else its last error line on stderr. */
  public String lastWords(String role) throws IOException {
    Optional<DownReason> reason = directory.whyEnded(role);
    if (reason.isPresent()) {
      return reason.get().getText();
    }
    Path file = directory.errorFile(role);
    List<String> lines = DurableFiles.textOrEmpty(file).lines().toList();
    for (String line : lines.reversed()) {
      if (line.startsWith("lockstep: ")) {
        return line.substring("lockstep: ".length());
      }
    }
    return lines.isEmpty()
        ? "it said nothing; its log is " + directory.logFile(role)
        : lines.getLast();
  }
}
