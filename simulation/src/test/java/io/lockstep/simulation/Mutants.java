package io.lockstep.simulation;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.storage.rows.RowStore;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.SetLockReply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * Lists the mutants of the protocol: production with one decision changed, and the faults under
 * which the simulator notices it.
 */
public final class Mutants {
  /**
   * A mutant that the simulator notices. Immutable.
   *
   * @param from the first seed that is tried: the one that noticed the mutant when it was last
   *     looked for
   */
  record Mutant(
      String rule,
      String change,
      Set<Fault> faults,
      int from,
      Supplier<Variants> variants,
      Patch patch) {
    Mutant(String rule, String change, Set<Fault> faults, int from, Supplier<Variants> variants) {
      this(rule, change, faults, from, variants, null);
    }

    Mutant(String rule, String change, Set<Fault> faults, int from, Patch patch) {
      this(rule, change, faults, from, Variants::production, patch);
    }
  }

  /** A mutant that a test of the class behind the rule notices. Immutable. */
  record ByTest(String rule, String change, String source, String method) {}

  private static final EnumSet<Fault> NONE = EnumSet.noneOf(Fault.class);

  private static final String INSTALL =
      "metadata/src/test/java/io/lockstep/metadata/raft/CheckpointInstallTest.java";

  static final List<Mutant> ALL =
      List.of(
          new Mutant(
              "I1",
              "a reader is granted beside a writer",
              EnumSet.of(Fault.DELAY),
              1,
              Patch.of(
                  "io.lockstep.lockd.lease.InodeLeases",
                  "if (held.session == waiter.session)",
                  """
                  if (waiter.mode != LeaseMode.EXCLUSIVE) return false;
                  if (held.session == waiter.session)\
                  """)),
          new Mutant(
              "I3",
              "a write is done though one member never got it",
              NONE,
              1,
              () -> Tamper.skips("mount", "storage:3"::equals, r -> is(r, BodyCase.WRITE_OBJECT))),
          new Mutant(
              "I5",
              "rows are not synced: the dirty mark may be later than the data",
              NONE,
              1,
              () -> Variants.production().withRows(UnsyncedRows::new)),
          new Mutant(
              "I5",
              "fsync and the post-op believe that data is durable without asking",
              EnumSet.of(Fault.BLACKOUT),
              3,
              () -> Tamper.skips("mount", to -> true, r -> is(r, BodyCase.SYNC_OBJECTS))),
          new Mutant(
              "I9",
              "who reads a state of the master does not let go of it",
              NONE,
              1,
              () ->
                  Variants.production()
                      .withLog(log -> new OtherLog(log, Kept::new, reply -> reply))),
          new Mutant(
              "I9",
              "a state of the master is closed under somebody who reads it",
              NONE,
              1,
              () ->
                  Variants.production()
                      .withLog(log -> new OtherLog(log, ClosedEarly::new, reply -> reply))),
          new Mutant(
              "P1",
              "a lease that ended unclean is granted again without seal and settle",
              EnumSet.of(Fault.MOUNT_KILL, Fault.PAUSE, Fault.CUT),
              8,
              Patch.of(
                  "io.lockstep.lockd.lease.InodeLeases",
                  "mode == LeaseMode.EXCLUSIVE && !clean && set != 0",
                  "false")),
          new Mutant(
              "P1",
              "settling makes members equal without a seal",
              EnumSet.of(Fault.PAUSE, Fault.DELAY, Fault.CUT, Fault.CLOCKS),
              11,
              () -> Tamper.skips("master", to -> true, r -> is(r, BodyCase.SEAL_OBJECT))),
          new Mutant(
              "P2",
              "writes do not name the members that are absent",
              EnumSet.of(Fault.STORAGE_KILL),
              1,
              () -> Tamper.sends("mount", Mutants::withoutAbsent)),
          new Mutant(
              "P3",
              "a new run of a member is taken for the one before it, and stays in step",
              EnumSet.of(Fault.STORAGE_POWER, Fault.MOUNT_KILL, Fault.PAUSE),
              5,
              () -> Variants.production().withDirectory(Mutants::withoutIncarnation)),
          new Mutant(
              "P5",
              "lockd grants in the grace period",
              EnumSet.of(Fault.MASTER_KILL),
              2,
              Patch.of(
                  "io.lockstep.lockd.lease.LeaseTable",
                  "setGranting(next == TermPhase.SERVING)",
                  "setGranting(true)")),
          new Mutant(
              "P6",
              "each lockd begins with the same term",
              EnumSet.of(Fault.MASTER_KILL),
              1,
              () ->
                  Variants.production()
                      .withLog(log -> new OtherLog(log, state -> state, Mutants::withTermOne))),
          new Mutant(
              "leader",
              "a master that no longer leads answers",
              EnumSet.of(Fault.ELECTIONS),
              4,
              () -> Variants.production().withLog(AlwaysSure::new)),
          new Mutant(
              "P8",
              "any report condemns a member",
              EnumSet.of(Fault.CUT, Fault.STORAGE_POWER),
              3,
              () -> Variants.production().with(new CondemnsAnybody())),
          new Mutant(
              "P12",
              "a recalled lease goes before what was written under it has arrived",
              EnumSet.of(Fault.DELAY),
              4,
              () -> Tamper.hurries("mount", r -> is(r, BodyCase.WRITE_OBJECT))),
          new Mutant(
              "P13",
              "a mount believes in its leases three times as long",
              EnumSet.of(Fault.CUT, Fault.PAUSE, Fault.CLOCKS),
              28,
              () -> Variants.production().withMountTimes(longLease())),
          new Mutant(
              "P14",
              "two make the same name with O_EXCL",
              NONE,
              2,
              () -> Tamper.sends("mount", Mutants::notExclusive)),
          new Mutant(
              "P15",
              "an object is forgotten before every member has confirmed",
              NONE,
              2,
              () ->
                  Tamper.skips("master", "storage:3"::equals, r -> is(r, BodyCase.DELETE_OBJECTS))),
          new Mutant(
              "locks",
              "a mount locks without asking lockd",
              NONE,
              1,
              () ->
                  Tamper.answers(
                      "mount", to -> true, r -> is(r, BodyCase.SET_LOCK), Mutants::locked)));

  static final List<ByTest> BY_TEST =
      List.of(
          new ByTest(
              "I1",
              "a replica takes writes of an older token",
              "simulation/src/test/java/io/lockstep/simulation/cluster/LateWriteTest.java",
              "mutantThatTakesAnOlderTokenIsCaught"),
          new ByTest(
              "P13",
              "a write goes on after its lease has expired",
              "simulation/src/test/java/io/lockstep/simulation/cluster/LateWriteTest.java",
              "mutantThatFinishesItsWritesIsCaught"),
          new ByTest(
              "P22",
              "the log puts a file into another set than its mount does",
              "simulation/src/test/java/io/lockstep/simulation/cluster/GrowthTest.java",
              "fileInAnotherSetThanItsBytesIsCaught"),
          new ByTest(
              "P22",
              "a snapshot is cut beside a set that was not frozen",
              "simulation/src/test/java/io/lockstep/simulation/cluster/GrowthTest.java",
              "cutBesideANewSetIsCaught"),
          new ByTest(
              "P22",
              "a restored master does not adopt newer sets",
              "simulation/src/test/java/io/lockstep/simulation/cluster/GrowthTest.java",
              "forgettingNewerSetsIsCaught"),
          new ByTest(
              "I13",
              "a write does not wait until its region is durable",
              "simulation/src/test/java/io/lockstep/simulation/cluster/RegionMutantsTest.java",
              "writingBeforeTheIntentIsDurableIsCaught"),
          new ByTest(
              "P1",
              "each try of settling begins again at 0",
              "simulation/src/test/java/io/lockstep/simulation/cluster/RecoveryTest.java",
              "beginningAgainAtZeroIsCaught"),
          new ByTest(
              "P18",
              "a query is answered while another session holds its directory",
              "simulation/src/test/java/io/lockstep/simulation/TreesTest.java",
              "answeringQueriesWithoutARecallIsCaught"),
          new ByTest(
              "I2",
              "AFR before its fix: a lock that nobody owns and no timer watches",
              replication("eagerlock/EagerLockTest"),
              "afrBeforeItsFixBreaksTheInvariantInTheThirdStep"),
          new ByTest(
              "I5",
              "bytes whose sync failed are believed in a later run",
              "simulation/src/test/java/io/lockstep/simulation/cluster/FailedSyncTest.java",
              "forgettingAFailedSyncIsCaught"),
          new ByTest(
              "I4",
              "a member that is being healed answers reads",
              storage("server/MutantsTest"),
              "readOfAMemberThatIsBeingHealedIsCaught"),
          new ByTest(
              "I6",
              "verify judges a replica that is being created",
              storage("registry/VerifyInterleavingsTest"),
              "judgingWhatIsBeingCreatedIsCaught"),
          new ByTest(
              "P1",
              "a file of a set that was away when the term began is granted unsettled",
              "lockd/src/test/java/io/lockstep/lockd/lease/LeaseTableTest.java",
              "grantingWhatWasNotSweptIsCaught"),
          new ByTest(
              "I7",
              "a creation is repeated unchanged after the same failure",
              storage("registry/RegistryMutantTest"),
              "repeatingWhatFailedIsCaught"),
          new ByTest(
              "I7",
              "a creation begins anew instead of finishing or using what is there",
              storage("registry/RegistryMutantTest"),
              "creatingWhatIsBeingMadeIsCaught"),
          new ByTest(
              "I7",
              "what is on the disk at the start is forgotten",
              storage("registry/RegistryMutantTest"),
              "forgettingTheDiskIsCaught"),
          new ByTest(
              "I8",
              "CubeFS before its fix: the master closes its store, then waits for the new one",
              INSTALL,
              "closingEarlyIsCaught"),
          new ByTest(
              "I8",
              "CubeFS after its fix: the new state is written into the store that is read",
              INSTALL,
              "clearingInPlaceIsCaught"),
          new ByTest(
              "P2",
              "a dirty mark is cleared without the marks for the absent",
              storage("server/MutantsTest"),
              "clearingWithoutThePendingMarkIsCaught"),
          new ByTest(
              "P2",
              "a copy that was healed does not speak for those who are still away",
              storage("server/MutantsTest"),
              "healWithoutThePendingMarksOfTheSourceIsCaught"),
          new ByTest(
              "P3",
              "the master takes a new run of a member for in step",
              "metadata/src/test/java/io/lockstep/metadata/sets/ControllerMutantTest.java",
              "everyMutantIsKilled"),
          new ByTest(
              "P4",
              "a lease id that has ended is granted",
              "lockd/src/test/java/io/lockstep/lockd/lease/LeaseMutantTest.java",
              "everyMutantIsKilled"),
          new ByTest(
              "P5",
              "a session that has ended is granted leases",
              "lockd/src/test/java/io/lockstep/lockd/lease/LeaseMutantTest.java",
              "everyMutantIsKilled"),
          new ByTest(
              "P6",
              "a mount takes a grant of a former lockd that comes late",
              "simulation/src/test/java/io/lockstep/simulation/cluster/LateGrantTest.java",
              "mutantThatTakesTheLateGrantIsCaught"),
          new ByTest(
              "P7",
              "a clear removes whatever mark there is",
              storage("server/MutantsTest"),
              "clearingAnyCycleIsCaught"),
          new ByTest(
              "P8",
              "one machine with a bad path to a member is believed",
              "metadata/src/test/java/io/lockstep/metadata/server/CallBacksTest.java",
              "believingEveryMountIsCaught"),
          new ByTest(
              "P9",
              "heal begins, and ends, without the barrier; one with pending marks left is in step",
              "metadata/src/test/java/io/lockstep/metadata/sets/ControllerMutantTest.java",
              "everyMutantIsKilled"),
          new ByTest(
              "P10",
              "heal overwrites what clients wrote meanwhile",
              storage("server/MutantsTest"),
              "healThatOverwritesClientsIsCaught"),
          new ByTest(
              "P11",
              "a newer connection does not wait for what came over older ones",
              "wire/src/test/java/io/lockstep/wire/netty/SessionConnectionTableTest.java",
              "theMutantThatDoesNotWaitIsNoticed"),
          new ByTest(
              "P14",
              "a change is answered before others have let go",
              "lockd/src/test/java/io/lockstep/lockd/lease/NameLeasesTest.java",
              "mutantThatAnswersBeforeTheRecallIsAnsweredIsCaught"),
          new ByTest(
              "P14",
              "a grant is believed after the recall that has overtaken it",
              "fs/src/test/java/io/lockstep/fs/names/NameCacheTest.java",
              "mutantThatTakesAGrantAfterItsRecallIsCaught"),
          new ByTest(
              "P14",
              "a lease is released while another thread has yet to tell the kernel",
              "fs/src/test/java/io/lockstep/fs/vfs/KernelCachedAttributesTest.java",
              "mutantThatLeavesThatToTheOtherThreadIsCaught"),
          new ByTest(
              "P14",
              "the kernel uses a name that another mount has removed",
              "fs/src/test/java/io/lockstep/fs/vfs/KernelCachedNamesTest.java",
              "mutantThatDoesNotWaitIsCaught"),
          new ByTest(
              "P16",
              "writers go on while a snapshot is cut, or write a file before it is kept",
              "lockd/src/test/java/io/lockstep/lockd/lease/LeaseMutantTest.java",
              "everyMutantIsKilled"),
          new ByTest(
              "P16",
              "seven decisions on what is kept for which snapshot",
              "metadata/src/test/java/io/lockstep/metadata/namespace/SnapshotRowVersionsFuzzTest.java",
              "aTestKillsEachMutant"),
          new ByTest(
              "P16",
              "a mount does not ask where the bytes are after it has read them",
              "fs/src/test/java/io/lockstep/fs/snapshots/SnapshotTreeTest.java",
              "mutantThatDoesNotAskAgainAfterAReadIsCaught"),
          new ByTest(
              "P24",
              "a mounted snapshot shows the stored ctime",
              "fs/src/test/java/io/lockstep/fs/snapshots/MountedSnapshotTest.java",
              "writeUnderAClockThatIsBehindChangesTheCtime"),
          new ByTest(
              "I12",
              "five decisions on when a map is durable and when a shared block is freed",
              "simulation/src/test/java/io/lockstep/simulation/disk/LayersFuzzTest.java",
              "everyMutantIsKilled"),
          new ByTest(
              "P21",
              "four decisions of a mount about delegated file locks",
              "fs/src/test/java/io/lockstep/fs/locks/DelegatedLocksTest.java",
              "everyMutantIsKilled"),
          new ByTest(
              "locks",
              "nine decisions of the table of file locks",
              "lockd/src/test/java/io/lockstep/lockd/posix/FileLockFuzzTest.java",
              "everyMutantIsKilled"));

  private Mutants() {}

  private static String replication(String test) {
    return "replication/src/test/java/io/lockstep/replication/" + test + ".java";
  }

  private static String storage(String test) {
    return "storage/src/test/java/io/lockstep/storage/" + test + ".java";
  }

  private static boolean is(Request request, BodyCase kind) {
    return request.getBodyCase() == kind;
  }

  private static Reply withTermOne(Reply reply) {
    return reply.hasStartLockd()
        ? reply.toBuilder().setStartLockd(reply.getStartLockd().toBuilder().setTerm(1)).build()
        : reply;
  }

  /** Deletes the incarnation, so that each run of the daemon takes itself for the first. */
  private static void withoutIncarnation(Path directory) {
    try {
      Files.deleteIfExists(directory.resolve("incarnation"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Request withoutAbsent(Request request) {
    Request.Builder changed = request.toBuilder();
    switch (request.getBodyCase()) {
      case WRITE_OBJECT -> changed.getWriteObjectBuilder().getContextBuilder().clearAbsent();
      case TRUNCATE_OBJECT -> changed.getTruncateObjectBuilder().getContextBuilder().clearAbsent();
      case PRE_OP -> changed.getPreOpBuilder().getContextBuilder().clearAbsent();
      case CLEAR_DIRTY -> changed.getClearDirtyBuilder().clearAbsent();
      default -> {
        return request;
      }
    }
    return changed.build();
  }

  /** Answers as a lockd of a later term would: the request was executed after all others. */
  private static Reply locked(Request request) {
    return Reply.newBuilder()
        .setSetLock(
            SetLockReply.newBuilder()
                .setLockdTerm(1L << 40)
                .setPosition(request.getSetLock().getOperation()))
        .build();
  }

  private static Request notExclusive(Request request) {
    Request.Builder changed = request.toBuilder();
    if (request.hasCreateInode() && request.getCreateInode().getOpen()) {
      changed.getCreateInodeBuilder().setExistingOk(true);
    }
    return changed.build();
  }

  private static Times longLease() {
    Times usual = Times.DEFAULT;
    return new Times(
        usual.memberCallNs(),
        usual.renewalNs(),
        3 * usual.leaseLifeNs(),
        usual.graceNs(),
        usual.operationNs());
  }

  private static final class CondemnsAnybody extends ControllerRules {
    @Override
    protected boolean mayCondemn(int readersLeft, int minReplicas, boolean heard) {
      return readersLeft >= 1;
    }
  }

  /** The log of a master that believes in its lead until it hears of the next one. Immutable. */
  private static final class AlwaysSure extends OtherLog {
    AlwaysSure(ReplicatedLog log) {
      super(log, state -> state, reply -> reply);
    }

    @Override
    public boolean hasLease() {
      return true;
    }
  }

  /** A log that gives readers another state, or callers another result. Immutable. */
  private static class OtherLog implements ReplicatedLog {
    private final ReplicatedLog log;
    private final UnaryOperator<KvStore.Snapshot> states;
    private final UnaryOperator<Reply> results;

    OtherLog(
        ReplicatedLog log, UnaryOperator<KvStore.Snapshot> states, UnaryOperator<Reply> results) {
      this.log = log;
      this.states = states;
      this.results = results;
    }

    @Override
    public KvStore.Snapshot snapshot() {
      KvStore.Snapshot state = log.snapshot();
      return state == null ? null : states.apply(state);
    }

    @Override
    public long cluster() {
      return log.cluster();
    }

    @Override
    public boolean leads() {
      return log.leads();
    }

    @Override
    public boolean hasLease() {
      return log.hasLease();
    }

    @Override
    public long leaderSilenceNs() {
      return log.leaderSilenceNs();
    }

    @Override
    public String leaderAddress() {
      return log.leaderAddress();
    }

    @Override
    public List<String> masterAddresses() {
      return log.masterAddresses();
    }

    @Override
    public void start() throws IOException {
      log.start();
    }

    @Override
    public long appliedIndex() {
      return log.appliedIndex();
    }

    @Override
    public void propose(LogEntry entry, Handler handler) {
      log.propose(
          entry,
          new Handler() {
            @Override
            public void onExecuted(List<Reply> replies) {
              handler.onExecuted(replies.stream().map(results).toList());
            }

            @Override
            public void onFailed(ErrorCode code, String message) {
              handler.onFailed(code, message);
            }
          });
    }

    @Override
    public void close() throws IOException {
      log.close();
    }
  }

  /** A state that is never released. Immutable. */
  private record Kept(KvStore.Snapshot state) implements KvStore.Snapshot {
    @Override
    public byte[] get(byte[] key) {
      return state.get(key);
    }

    @Override
    public void scan(byte[] from, byte[] to, KvReader.Visitor visitor) {
      state.scan(from, to, visitor);
    }

    @Override
    public void close() {}
  }

  /** A log that gets other operations than the master proposes. */
  public static ReplicatedLog changing(ReplicatedLog log, Consumer<LogOperation.Builder> change) {
    return new OtherLog(log, state -> state, reply -> reply) {
      @Override
      public void propose(LogEntry entry, Handler handler) {
        LogEntry.Builder changed = entry.toBuilder();
        changed.getOperationsBuilderList().forEach(change);
        super.propose(changed.build(), handler);
      }
    };
  }

  /** A log whose readers see no delegation. */
  public static ReplicatedLog hidingDelegations(ReplicatedLog log) {
    return new OtherLog(log, Undelegated::new, reply -> reply);
  }

  /** A state without the table of delegations. Immutable. */
  private record Undelegated(KvStore.Snapshot state) implements KvStore.Snapshot {
    private static final byte TABLE = (byte) 0x90;

    @Override
    public byte[] get(byte[] key) {
      return key[0] == TABLE ? null : state.get(key);
    }

    @Override
    public void scan(byte[] from, byte[] to, KvReader.Visitor visitor) {
      state.scan(from, to, visitor);
    }

    @Override
    public void close() {
      state.close();
    }
  }

  /** A state that is released after the first read. Immutable. */
  private record ClosedEarly(KvStore.Snapshot state) implements KvStore.Snapshot {
    @Override
    public byte[] get(byte[] key) {
      byte[] value = state.get(key);
      state.close();
      return value;
    }

    @Override
    public void scan(byte[] from, byte[] to, KvReader.Visitor visitor) {
      state.scan(from, to, visitor);
      state.close();
    }

    @Override
    public void close() {
      state.close();
    }
  }

  /** Rows that are never synced. Confined as the rows behind it are. */
  private static final class UnsyncedRows implements RowStore {
    private final RowStore rows;

    UnsyncedRows(RowStore rows) {
      this.rows = rows;
    }

    @Override
    public void write(Batch batch, boolean sync) throws IOException {
      rows.write(batch, false);
    }

    @Override
    public Batch newBatch() {
      return rows.newBatch();
    }

    @Override
    public byte[] get(byte[] key) throws IOException {
      return rows.get(key);
    }

    @Override
    public void scan(byte[] from, byte[] to, RowStore.Visitor visitor) throws IOException, Outcome {
      rows.scan(from, to, visitor);
    }

    @Override
    public void close() {
      rows.close();
    }
  }
}
