package io.lockstep.lincheck;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.jetbrains.lincheck.datastructures.ManagedStrategyGuaranteeKt.forClasses;

import java.io.IOException;
import java.lang.instrument.Instrumentation;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jetbrains.lincheck.LincheckAssertionError;
import org.jetbrains.lincheck.datastructures.ModelCheckingOptions;
import org.jetbrains.lincheck.jvm.agent.InstrumentationMode;
import org.jetbrains.lincheck.jvm.agent.LincheckInstrumentation;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Each class that guards itself by a lock, by Lincheck's model checker: whatever two threads do
 * with it at once, what they see is what they would see one after the other. The operations on
 * class X are in {@code XOperations} beside it. Each check is shown to work by the same class
 * without its locks.
 *
 * <p>The model checker changes byte code, and does nothing, without an error, where it cannot, as
 * with an ASM that is older than the JDK. Then the classes without locks pass, and this test fails.
 */
@Tag("long")
class LincheckTest {
  private static final List<String> CHECKED =
      List.of(
          "core.AgentThread",
          "fs.behind.UnreportedLosses",
          "fs.kernel.MovedDirectories",
          "fs.kernel.SqliteFiles",
          "fs.vfs.OpenPrograms",
          "fs.vfs.AheadWindow",
          "replication.pages.PageRetention",
          "replication.pages.DropQueue",
          "replication.pages.KernelSizes",
          "fs.names.KernelCachedNames",
          "fs.names.NameCache",
          "fs.handles.OpenInodes",
          "lockd.server.NameServer",
          "wire.master.FileCounts",
          "wire.master.Leader",
          "wire.master.Sequences",
          "metadata.raft.LeaderLease",
          "metadata.raft.Votes",
          "metadata.raft.ElectionBackoff",
          "metadata.server.context.FairPool",
          "metadata.server.sessions.LargeRequests",
          "metadata.server.sessions.OpenTable",
          "metadata.server.sessions.ProgramTable",
          "metadata.server.sessions.Sessions",
          "replication.buffer.BufferBudget",
          "replication.leases.PiggybackedLeases",
          "replication.losses.LostWrites",
          "replication.pages.Waiters",
          "replication.reads.ChunkCache",
          "replication.buffer.WriteBuffer",
          "replication.buffer.WriteWindow",
          "replication.pages.WritesUnderWay",
          "replication.writes.ClosedInodes",
          "replication.writes.OwnershipEnds",
          "storage.server.objects.BatchReply",
          "storage.files.BufferPool",
          "storage.store.PendingFreeSpace",
          "storage.store.LinkedLayers",
          "storage.rows.OpenSharedRanges",
          "storage.store.DiskSpace",
          "tools.health.DiskVerdict",
          "tools.metrics.FileWatch",
          "wire.netty.SessionConnectionTable");

  private static final boolean LONG_RUN = Boolean.getBoolean("lincheck.lockless");

  /** Those that are also tried without their locks: a few, in a long run all. */
  private static List<String> lockless() {
    return LONG_RUN
        ? CHECKED
        : List.of(
            "core.AgentThread",
            "wire.master.Sequences",
            "replication.buffer.BufferBudget",
            "wire.netty.SessionConnectionTable");
  }

  /** Of few steps: more of their orders are looked at in the same time. */
  private static final Set<String> QUICK =
      Set.of(
          "core.AgentThread",
          "metadata.raft.LeaderLease",
          "metadata.raft.Votes",
          "metadata.raft.ElectionBackoff",
          "wire.master.Leader",
          "storage.server.objects.BatchReply",
          "storage.store.PendingFreeSpace",
          "storage.store.DiskSpace");

  /**
   * Why the others are not: their lock stands beside something that a model checker cannot repeat,
   * or is not all that there is.
   */
  private static final Map<String, String> NOT_CHECKED =
      Map.ofEntries(
          Map.entry(
              "core.SystemClock", "it looks at the time before it takes the lock, on purpose"),
          Map.entry("fs.client.ClusterClock", "it looks at the time before it takes the lock, too"),
          Map.entry("core.Life", "LifeTest runs its calls in every order"),
          Map.entry("fs.behind.ChangeQueue", "an agent, and requests on a network"),
          Map.entry("fs.behind.ClosedFiles", "futures that others complete without its lock"),
          Map.entry("fs.fuse.FuseSession", "the kernel"),
          Map.entry("fs.fuse.Mount", "the kernel"),
          Map.entry("fs.handover.ClosedFileNotes", "memory outside of the JVM"),
          Map.entry("fs.handover.EntryLog", "memory outside of the JVM"),
          Map.entry("fs.handover.OpenFileNotes", "memory outside of the JVM"),
          Map.entry("fs.handover.QueueNotes", "memory outside of the JVM"),
          Map.entry("fs.handover.ShortcutNotes", "memory outside of the JVM"),
          Map.entry("wire.master.MasterCall", "one request on a network"),
          Map.entry("metadata.raft.Checkpoints", "a disk"),
          Map.entry("metadata.raft.InstallProgress", "readers wait in it until a deadline"),
          Map.entry("metadata.server.names.Mutations", "the log"),
          Map.entry(
              "metadata.server.names.PendingNames", "answers that others send without its lock"),
          Map.entry("metadata.store.Generations", "RocksDB"),
          Map.entry("mirror.TaskGroup", "it starts threads, and waits for them"),
          Map.entry("mirror.LinkPacer", "callers wait in it for the clock, and for each other"),
          Map.entry("wire.netty.UnauthenticatedConnections", "connections of Netty"),
          Map.entry("storage.directory.StorageDirectory", "a disk"),
          Map.entry("storage.rows.RocksRows", "RocksDB"),
          Map.entry(
              "tools.stress.SharedDescriptor", "the kernel; its lock is one that readers share"),
          Map.entry(
              "tools.stress.BlockHistory",
              "a write and a read are two steps each, and what is between them matters"),
          Map.entry("tools.cluster.LongReplies", "ids by chance, and requests on a network"),
          Map.entry("repro.StateReaders", "threads that ask a cluster"),
          Map.entry("repro.VolumeChurn", "threads that ask a cluster"),
          Map.entry("tools.stress.FsyncedFile", "the kernel"),
          Map.entry("tools.health.SelfCheck", "a disk, and the end of the process"),
          Map.entry("tools.process.Lifetime", "the end of the process"));

  private static final String SENTENCE = "Guarded by its own lock";

  /** Inside of a comment. */
  private static final Pattern LINE_BREAK = Pattern.compile("\\s+\\*\\s+");

  /**
   * Lincheck would otherwise instrument hundreds of classes before each check, and restore them
   * after it. That takes longer than the checks.
   */
  @BeforeAll
  static void instrumentOnce() throws ReflectiveOperationException {
    Object agent =
        Class.forName("net.bytebuddy.agent.ByteBuddyAgent").getMethod("install").invoke(null);
    LincheckInstrumentation.INSTANCE.attachJavaAgentStatically((Instrumentation) agent);
    LincheckInstrumentation.INSTANCE.install(InstrumentationMode.MODEL_CHECKING);
  }

  @AfterAll
  static void restoreClasses() {
    LincheckInstrumentation.INSTANCE.uninstall();
  }

  /** A class that is not also tried without its locks gets fewer scenarios. */
  private static ModelCheckingOptions options(String name) {
    boolean quick = QUICK.contains(name);
    int scenarios = LONG_RUN ? 6 : quick ? 5 : 3;
    int orders = LONG_RUN ? 50 : quick ? 30 : 15;
    return new ModelCheckingOptions()
        .iterations(lockless().contains(name) ? scenarios : scenarios / 2)
        .invocationsPerIteration(lockless().contains(name) ? orders : orders / 2)
        .threads(2)
        .actorsBefore(1)
        .actorsPerThread(2)
        .actorsAfter(2)
        .minimizeFailedScenario(false)
        // Messages are immutable, and a failed check formats its own.
        .addGuarantee(forClasses("io.lockstep.core.Check").allMethods().ignore())
        .addGuarantee(forClasses(LincheckTest::isMessage).allMethods().ignore());
  }

  private static boolean isMessage(String type) {
    return type.startsWith("com.google.protobuf.") || type.startsWith("io.lockstep.wire.message.");
  }

  private static Class<?> named(String name) throws ClassNotFoundException {
    return Class.forName("io.lockstep." + name);
  }

  @ParameterizedTest
  @FieldSource("CHECKED")
  void twoThreadsSeeWhatOneWould(String name) throws Exception {
    options(name).check(named(name + "Operations"));
  }

  @ParameterizedTest
  @MethodSource("lockless")
  void withoutItsLocksTheyDoNot(String name) throws Exception {
    Class<?> operations = Lockless.operationsOn(named(name), named(name + "Operations"));
    // The first wrong result ends the check, so more scenarios cost little.
    ModelCheckingOptions options = LONG_RUN ? options(name).iterations(30) : options(name);
    assertThatThrownBy(() -> options.check(operations))
        // The second, if Lincheck has found a wrong result but cannot replay it for its trace.
        .isInstanceOfAny(LincheckAssertionError.class, IllegalStateException.class)
        .hasMessageContaining("Invalid execution results");
  }

  @Test
  void everyClassWithALockOfItsOwnIsHere() throws IOException {
    TreeSet<String> found = new TreeSet<>();
    try (Stream<Path> sources = Files.walk(top())) {
      for (Path source : sources.filter(LincheckTest::isProduction).toList()) {
        if (LINE_BREAK.matcher(Files.readString(source)).replaceAll(" ").contains(SENTENCE)) {
          found.add(className(source));
        }
      }
    }
    TreeSet<String> known = new TreeSet<>(CHECKED);
    known.addAll(NOT_CHECKED.keySet());
    assertThat(found).isEqualTo(known);
  }

  private static boolean isProduction(Path source) {
    String path = source.toString();
    return path.endsWith(".java") && path.contains("/src/main/java/io/lockstep/");
  }

  private static String className(Path source) {
    String path = source.toString();
    String tail = path.substring(path.indexOf("/io/lockstep/") + "/io/lockstep/".length());
    return tail.substring(0, tail.length() - ".java".length()).replace('/', '.');
  }

  private static Path top() {
    Path at = Path.of("").toAbsolutePath();
    return Files.exists(at.resolve("verify")) ? at : at.getParent();
  }
}
