package io.lockstep.lincheck;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.jetbrains.lincheck.datastructures.ManagedStrategyGuaranteeKt.forClasses;

import java.lang.instrument.Instrumentation;
import java.util.List;
import java.util.Set;
import org.jetbrains.lincheck.LincheckAssertionError;
import org.jetbrains.lincheck.datastructures.ModelCheckingOptions;
import org.jetbrains.lincheck.jvm.agent.InstrumentationMode;
import org.jetbrains.lincheck.jvm.agent.LincheckInstrumentation;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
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
  static final List<String> CHECKED =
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
}
