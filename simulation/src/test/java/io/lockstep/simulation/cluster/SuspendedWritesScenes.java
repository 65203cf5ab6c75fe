package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.InodeFlags;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Outages that meet a mount while it changes a file, which begins as "abc". Confined to the
 * simulation and its fibers.
 */
final class SuspendedWritesScenes extends ReturnStage {
  private static final int SEGMENT = 4096;
  private static final Timestamp CHOSEN = Timestamp.newBuilder().setSeconds(1234).build();

  enum Outage {
    /** No message arrives anywhere, and the session stays open. */
    NETWORK,
    /** The master restarts slowly, and the mount reaches no member meanwhile. */
    MASTER,
    /** No message of the mount arrives, and its session ends. */
    CUT_OFF,
    /** The mount reaches only the master. */
    MEMBERS
  }

  /** With the content afterwards. A number stands for so many zeros. */
  enum Work {
    APPEND("abcde"),
    SYNCED_APPEND("abcd"),
    TRUNCATE("a"),
    ALLOCATE("abc7"),
    CHOOSE_TIME("dbc"),
    PROTECT("abc"),
    GROW_LARGE("dbc8188ef"),
    ACROSS_PIECES("abc4092ef4095z"),
    WRITE_SEGMENT("abc4093e4095z"),
    SHRINK_LARGE("ab");

    final String content;

    Work(String content) {
      this.content = content;
    }
  }

  private final Files files = away.vfs().files();
  private final long handle = open(away, "file");
  private final long theirs = open(other, "file");
  private final long inode = end(begin(away, () -> files.inode(handle)));

  SuspendedWritesScenes(int replicas) {
    super(replicas, Variants.production().withSegments(SEGMENT));
    run(away, () -> write(0, "abc", true));
  }

  /**
   * Another mount reads, and perhaps writes, during an outage that begins so long after the work.
   * Returns whether the work was still under way then.
   */
  boolean interrupt(Work work, Outage outage, long afterUs, boolean overwritten) {
    if (work.compareTo(Work.GROW_LARGE) > 0) {
      makeLarge();
    }
    CompletableFuture<?> call = start(() -> perform(work));
    cluster.time().runUntil(cluster.time().nowNs() + 1000 * afterUs);
    boolean underWay = !call.isDone();
    breakOff(outage);
    if (overwritten) {
      boolean written = succeeds(overwrite(0));
      assertThat(written || work == Work.PROTECT).isTrue();
      mend();
      succeeds(call);
      assertThat(end(read(other, theirs))).startsWith(written ? "X" : "a");
      return underWay;
    }
    CompletableFuture<?> reader = read(other, theirs);
    pass(14);
    assertThat(reader.isDone()).isEqualTo(outage == Outage.CUT_OFF || outage == Outage.MEMBERS);
    if (outage == Outage.MASTER) {
      cluster.masters().nodes().get(0).start();
    }
    mend();
    end(call);
    expect(work.content);
    assertThat(stat(other).getMtime().equals(CHOSEN)).isEqualTo(work == Work.CHOOSE_TIME);
    assertThat(stat(other).getFlags() != 0).isEqualTo(work == Work.PROTECT);
    return underWay;
  }

  private void perform(Work work) throws Outcome {
    switch (work) {
      case APPEND -> {
        write(Files.APPEND, "d", false);
        files.flush(handle);
        write(Files.APPEND, "e", false);
      }
      case SYNCED_APPEND -> write(Files.APPEND, "d", true);
      case TRUNCATE -> change(new AttributeChange().size(1));
      case ALLOCATE -> files.allocate(handle, 0, 10, false, false, false);
      case CHOOSE_TIME -> chooseTime();
      case PROTECT -> change(new AttributeChange().flags(new InodeFlags(0x10)));
      case GROW_LARGE -> {
        write(0, "d", false);
        write(2 * SEGMENT - 1, "ef", false);
      }
      case ACROSS_PIECES -> write(SEGMENT - 1, "ef", true);
      case WRITE_SEGMENT -> write(SEGMENT, "e", false);
      case SHRINK_LARGE -> change(new AttributeChange().size(2));
    }
    files.fsync(handle, true);
  }

  private void chooseTime() throws Outcome {
    write(0, "d", false);
    change(new AttributeChange().mtime(CHOSEN));
  }

  void waiterStaysBehindAPausedLease() {
    appendInto(Outage.NETWORK);
    CompletableFuture<?> waiter = overwrite(0);
    pass(12);
    mend();
    end(waiter);
    expect("Xbcd");
  }

  void waiterStaysBehindWhileMembersAreAway() {
    cluster.storages().get(0).host().pause(TimeUnit.SECONDS.toNanos(14));
    run(away, () -> write(Files.APPEND, "d", false));
    end(overwrite(0));
    expect("Xbcd");
  }

  void appendHasArrivedWithoutAnAnswer() {
    cluster.network().cut("storage1", "mount1");
    run(away, () -> write(Files.APPEND, "d", false));
    assertThat(end(read(other, theirs))).isEqualTo("abcd");
    mend();
    expect("abcd");
  }

  void readersAndSnapshotsCostNothing() {
    appendInto(Outage.MEMBERS);
    assertThat(stat(other).getSize()).isEqualTo(3);
    assertThat(stat(away).getSize()).isEqualTo(4);
    CompletableFuture<String> second = read(other, theirs);
    pass(1);
    assertThat(second).isCompletedWithValue("abc");
    order(
        Request.newBuilder()
            .setCreateSnapshot(CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s")));
    mend();
    expect("abcd");
  }

  /** The master skips or refuses what the reclaiming session repeats with the old token. */
  void reportIsFenced(Work work) {
    fenceReport(work, () -> perform(work));
  }

  /** A truncation waits for the master only if it changes more than the size. */
  void changeIsFenced() {
    fenceReport(Work.TRUNCATE, () -> change(new AttributeChange().size(1).mode(0600)));
  }

  /** No call waits for the report, so only the untold time keeps the lease. */
  void backgroundReportIsFenced() {
    fenceReport(Work.CHOOSE_TIME, this::chooseTime);
  }

  private void fenceReport(Work work, Applications.Task task) {
    CompletableFuture<?> call = expireDuring(task);
    // The answer comes before the next lease.
    ignored = Request::hasAcquireLease;
    mend();
    ignored = request -> false;
    mend();
    end(call);
    expect(work.content);
    assertThat(stat(other).getMtime().equals(CHOSEN)).isEqualTo(work == Work.CHOOSE_TIME);
  }

  /** No dirty mark makes settling fence the request, and the other mount has not reported yet. */
  void oldRequestMeetsANewLease() {
    pass(2);
    CompletableFuture<?> call = expireDuring(() -> change(new AttributeChange().mode(04755)));
    ignored = Request::hasRefreshInodes;
    end(overwrite(0));
    mend();
    ignored = request -> false;
    assertThat(succeeds(call)).as("setuid on another mount's bytes").isFalse();
  }

  void foreignWriteWins() {
    set(away, handle, LockAction.LOCK_WRITE);

    long second = open(away, "file");
    appendInto(Outage.CUT_OFF);
    end(overwrite(3));
    CompletableFuture<?> next = start(() -> files.write(second, Files.APPEND, bytes("e"), false));
    pass(1);
    mend();
    assertThat(succeeds(next)).as("an append behind the lost one").isFalse();
    assertLost(handle);
    expectLoss("abcX");
  }

  void laterCallWaitsForTheNextLease() {
    breakOff(Outage.CUT_OFF);
    CompletableFuture<?> first = start(() -> write(0, "d", true));
    pass(1);
    end(overwrite(0));
    CompletableFuture<?> later = start(() -> write(2, "e", true));
    pass(1);
    mend();
    end(later);
    assertThat(succeeds(first)).isFalse();
    expect("Xbe");
  }

  void waitingWriteHasLostItsGuard() {
    lock(away, "guard");
    expire();
    CompletableFuture<?> call = start(() -> write(0, "d", false));
    lock(other, "guard");
    mend();
    assertThat(succeeds(call)).isFalse();
    expect("abc");
  }

  /** The other mount dies before any report, and has not touched the first piece. */
  void foreignWriteToAnotherPieceWins() {
    makeLarge();
    breakOff(Outage.MEMBERS);
    run(away, () -> write(0, "d", false));
    run(other, () -> Applications.read(other, theirs));
    run(
        other,
        () -> {
          other.vfs().files().write(theirs, 2 * SEGMENT, bytes("X"), false);
          other.vfs().files().flush(theirs);
        });
    other.host().crash();
    pass(12);
    mend();
    expectLoss("abc8189X");
  }

  void releasedLockWasTaken(boolean forgotten) {
    long guard = lock(away, "guard");
    appendInto(Outage.MEMBERS);
    set(away, guard, LockAction.UNLOCK);
    long taken = lock(other, "guard");
    assertThat(end(read(other, theirs))).isEqualTo("abc");
    if (forgotten) {
      set(other, taken, LockAction.UNLOCK);
      restartMaster(1);
      pass(3);
      expire();
    }
    mend();
    expectLoss("abc");
  }

  void lockWasTakenOnlyAfterItsForeignUse() {
    long guard = lock(away, "guard");
    appendInto(Outage.MEMBERS);
    set(away, guard, LockAction.UNLOCK);
    set(other, lock(other, "later"), LockAction.UNLOCK);
    set(away, lock(away, "later"), LockAction.UNLOCK);
    assertThat(end(read(other, theirs))).isEqualTo("abc");
    mend();
    expect("abcd");
  }

  void lockWasReleasedUnderAnEarlierLeader() {
    long guard = lock(away, "guard");
    appendInto(Outage.MEMBERS);
    set(away, guard, LockAction.UNLOCK);
    restartMaster(1);
    pass(3);
    assertThat(end(read(other, theirs))).isEqualTo("abc");
    mend();
    expect("abcd");
  }

  void locksAreCleared() {
    lock(away, "guard");
    appendInto(Outage.MEMBERS);
    end(read(other, theirs));
    order(Request.newBuilder().setClearLeases(ClearLeases.newBuilder().setSession(away.session())));
    pass(2);
    mend();
    expectLoss("abc");
  }

  void setReopensWithALoss() {
    appendInto(Outage.CUT_OFF);
    cluster.storages().get(0).kill(true);
    cluster.storages().get(0).start();
    pass(12);
    mend();
    expectLoss("abc");
  }

  void requestIsNeverAnswered() {
    swallowed = Request::hasWriteObject;
    CompletableFuture<?> call = start(() -> write(Files.APPEND, "d", true));
    pass(1);
    swallowed = request -> false;
    pass(30);
    end(call);
    expect("abcd");
  }

  /** The log has the file, and the mount has not heard that. */
  void newFile(boolean overwritten) {
    getDelegation();
    exists(away, "new");
    unanswered = Request::hasApplyChanges;
    long made = open(away, "new");
    run(away, () -> files.write(made, 0, bytes("old"), false));
    pass(1);
    expire();
    unanswered = request -> false;
    long found = open(other, "new");
    if (overwritten) {
      run(other, () -> Applications.write(other, found, "X"));
    }
    mend();
    assertThat(succeeds(start(() -> files.fsync(made, true)))).isEqualTo(!overwritten);
    assertThat(end(read(other, found))).isEqualTo(overwritten ? "X" : "old");
  }

  /** The kernel has two changed pages, and writes them back one after the other at a drop. */
  void mappedStores(boolean large, boolean overwritten) {
    if (large) {
      makeLarge();
    }
    String rest = end(read(other, theirs)).substring(3);
    end(read(away, handle));
    List<CompletableFuture<?>> drop = new ArrayList<>();
    away.cacheDropper((file, waiting, dropped) -> {
      if (drop.isEmpty()) {
        drop.add(
            start(() -> {
              try {
                files.write(handle, 0, bytes("d"), Durability.RECEIVED, true);
              } finally {
                files.write(handle, 1, bytes("e"), Durability.RECEIVED, true);
              }
            }));
      }
      CompletableFuture<?> _ = drop.get(0).whenComplete((done, failed) -> dropped.run());
    });
    expire();
    assertThat(drop.get(0).isDone()).as("the end of the drop").isEqualTo(!large);
    if (overwritten) {
      end(overwrite(1));
    }
    CompletableFuture<?> sync = start(() -> files.fsync(handle, true));
    mend();
    assertThat(succeeds(CompletableFuture.allOf(drop.get(0), sync))).isEqualTo(!overwritten);
    end(read(away, handle));
    run(away, () -> files.write(handle, 2, bytes("f"), Durability.RECEIVED, true));
    expect((overwritten ? "aXf" : "def") + rest);
  }

  /** The session ends while the task waits for the master to take a size, time or mode. */
  private CompletableFuture<?> expireDuring(Applications.Task task) {
    ignored = request -> request.hasRefreshInodes() || request.hasSetAttributes();
    CompletableFuture<?> call = start(task);
    pass(2);
    expire();
    return call;
  }

  private void makeLarge() {
    run(away, () -> write(2 * SEGMENT, "z", true));
  }

  private void breakOff(Outage outage) {
    for (StorageNode node : cluster.storages()) {
      cluster.network().cut("mount1", node.host().name());
      cluster.network().cut(node.host().name(), "mount1");
    }
    switch (outage) {
      case NETWORK -> {
        cut();
        cluster.network().cut("mount2", "master");
        cluster.storages().forEach(node -> cluster.network().cut(node.host().name(), "master"));
      }
      case MASTER -> cluster.masters().nodes().get(0).host().crash();
      case CUT_OFF -> {
        cut();
        cluster.network().cut("master", "mount1");
      }
      case MEMBERS -> {}
    }
  }

  private void appendInto(Outage outage) {
    breakOff(outage);
    run(away, () -> write(Files.APPEND, "d", false));
  }

  private CompletableFuture<?> start(Applications.Task task) {
    return begin(
        away,
        () -> {
          task.run();
          return true;
        });
  }

  private static ByteBuffer bytes(String text) {
    return ByteBuffer.wrap(text.getBytes(UTF_8));
  }

  private void write(long offset, String text, boolean sync) throws Outcome {
    files.write(handle, offset, bytes(text), sync);
  }

  private void change(AttributeChange change) throws Outcome {
    away.vfs().setAttributes(ROOT, inode, handle, change);
  }

  private CompletableFuture<?> overwrite(long offset) {
    return begin(other, () -> other.vfs().files().write(theirs, offset, bytes("X"), true));
  }

  private Attributes stat(MountNode mount) {
    return end(begin(mount, () -> mount.vfs().attributes(inode)));
  }

  private static CompletableFuture<String> read(MountNode mount, long through) {
    return begin(
        mount,
        () -> {
          ByteBuffer all = ByteBuffer.allocate(3 * SEGMENT);
          int count = mount.vfs().files().read(through, 0, all);
          return Pattern.compile("\0+")
              .matcher(new String(all.array(), 0, count, UTF_8))
              .replaceAll(zeros -> String.valueOf(zeros.group().length()));
        });
  }

  private void expect(String content) {
    run(away, () -> files.fsync(handle, true));
    assertThat(end(read(other, theirs))).isEqualTo(content);
  }

  private void expectLoss(String content) {
    assertThat(succeeds(start(() -> files.fsync(handle, true))))
        .as("the success of fsync")
        .isFalse();
    assertThat(end(read(away, open(away, "file")))).isEqualTo(content);
  }
}
