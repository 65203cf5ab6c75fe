package io.lockstep.simulation.cluster;

import static io.lockstep.wire.message.LockAction.LOCK_READ;
import static io.lockstep.wire.message.LockAction.LOCK_WRITE;
import static io.lockstep.wire.message.LockAction.UNLOCK;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Delegate;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevertSnapshot;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** What a mount finds of its locks, names and open files after an outage (P32). */
final class ReturnScenes extends ReturnStage {
  ReturnScenes(int level) {
    super(1, Variants.production().withFirstLevel(level));
  }

  // ---- the session stays open

  void networkIsAway() {
    long held = lock(away, "a");
    CompletableFuture<ErrorCode> standby = ask(other, open(other, "a"), LOCK_WRITE, true);
    queueDirectory();
    CompletableFuture<?> recalling = mkdir(other, "other");
    pass(1);
    cluster.network().cut("mount2", "master");
    cluster.network().cut("storage1", "master");
    pass(65);
    mend();
    pass(8);
    end(recalling);
    assertThat(standby).isNotDone();
    assertThat(exists(other, "late")).isTrue();
    assertKept(held, "a");
  }

  /** As SQLite does. The first report comes a second after the mount has started. */
  void firstReportMeetsAnUpgrade() {
    ignored = Request::hasRenewSession;
    away.host().crash();
    away.start();
    cluster.await("a mount", 5, away::isMounted);
    long held = open(away, "a");
    set(away, held, LOCK_READ);
    unanswered = Request::hasSetLock;
    CompletableFuture<ErrorCode> upgrade = ask(away, held, LOCK_WRITE, false);
    ignored = request -> false;
    pass(2);
    unanswered = request -> false;
    assertThat(end(upgrade)).isEqualTo(ErrorCode.OK);
    assertKept(held, "a");
  }

  void returnsAfterTheTimeOfGrace() {
    long held = lock(away, "a");
    CompletableFuture<ErrorCode> standby = ask(other, open(other, "a"), LOCK_WRITE, true);
    List.of("mount1", "mount2", "storage1").forEach(host -> cluster.network().cut(host, "master"));
    long session = away.session();
    restartMaster(1);
    pass(14);
    mend();
    pass(8);
    assertThat(isOpen(session)).isTrue();
    assertThat(standby).isNotDone();
    assertKept(held, "a");
  }

  void neverReports() {
    long held = lock(away, "a");
    ignored = request -> request.hasReclaimLocks() && request.getSession() != other.session();
    restartMaster(1);
    pass(20);
    lock(other, "a");
    ignored = request -> false;
    pass(2);
    assertLost(held);
  }

  void holdsUpAReader() {
    long held = lock(away, "a");
    getDelegation();
    exists(away, "late");
    ignored = Request::hasApplyChanges;
    end(mkdir(away, "late"));
    CompletableFuture<?> reader = begin(other, () -> other.vfs().lookup(root, name("a")));
    pass(55);
    end(reader);
    ignored = request -> false;
    pass(3);
    assertThat(exists(other, "late")).isTrue();
    assertKept(held, "a");
  }

  void missesAClear() {
    long held = lock(away, "a");
    cluster.network().swallowPushes(true);
    clear();
    pass(2);
    assertLost(held);
  }

  private void clear() {
    order(Request.newBuilder().setClearLeases(ClearLeases.newBuilder().setSession(away.session())));
  }

  // ---- locks of a reclaiming session

  void othersOnlyRead() {
    long held = lock(away, "a");
    long shared = open(away, "b");
    long wanted = open(away, "c");
    set(away, shared, LOCK_READ);
    queueDirectory();
    CompletableFuture<ErrorCode> underWay = ask(away, wanted, LOCK_WRITE, false);
    expire();
    set(other, open(other, "b"), LOCK_READ);
    assertThat(exists(other, "late")).isFalse();
    mend();
    assertThat(underWay).isCompletedWithValue(ErrorCode.OK);
    assertThat(exists(other, "late")).isTrue();
    assertKept(held, "a");
    assertKept(shared, "b");
    assertKept(wanted, "c");
    pass(1);
    getDelegation();
  }

  void oneLockWasTaken() {
    long taken = lock(away, "a");
    long left = lock(away, "b");
    cut();
    CompletableFuture<?> guarded = mkdir(away, "guarded");
    expire();
    set(other, lock(other, "a"), UNLOCK);
    mend();
    assertLost(taken);
    assertKept(left, "b");
    assertThat(succeeds(guarded)).isFalse();
    assertThat(exists(other, "guarded")).isFalse();
  }

  void lockWasFoundFree() {
    long held = lock(away, "a");
    expire();
    other.vfs().locks().test(firstByte(other, open(other, "a")), LOCK_WRITE, (code, found) -> {});
    pass(1);
    mend();
    assertLost(held);
  }

  void lockWasTakenUnderADelegation() {
    long held = open(away, "a");
    set(away, held, LOCK_READ);
    expire();
    long theirs = open(other, "a");
    for (int i = 0; i < 20; i++) {
      set(other, theirs, LOCK_READ);
    }
    set(other, theirs, LOCK_WRITE);
    set(other, theirs, UNLOCK);
    mend();
    assertLost(held);
  }

  void releasedLockWasTaken() {
    long theirs = open(other, "a");
    long held = lock(away, "a");
    getDelegation();
    exists(away, "late");
    ignored = Request::hasApplyChanges;
    end(mkdir(away, "late"));
    set(away, held, UNLOCK);
    set(other, theirs, LOCK_WRITE);
    expire();
    ignored = request -> false;
    mend();
    assertThat(exists(other, "late")).as("a change under the lock of another mount").isFalse();
  }

  void leaderIsNewBeforeTheEnd() {
    long held = lock(away, "a");
    long deleted = openDeleted();
    cut();
    restartMaster(1);
    pass(16);
    mend();
    assertKept(held, "a");
    assertReadable(deleted);
  }

  void leaderIsNewAfterTheEnd() {
    long held = lock(away, "a");
    expire();
    set(other, lock(other, "a"), UNLOCK);
    restartMaster(1);
    mend();
    assertLost(held);
  }

  void reclaimerExpiresBeforeItsClaim() {
    long taken = lock(away, "a");
    long left = lock(away, "b");
    expire();
    set(other, lock(other, "a"), UNLOCK);
    unanswered = Request::hasReclaimLocks;
    mend();
    expire();
    unanswered = request -> false;
    mend();
    assertLost(taken);
    assertKept(left, "b");
  }

  void lockWasCleared() {
    long held = lock(away, "a");
    long theirs = open(other, "a");
    cluster.network().swallowPushes(true);
    cut();
    clear();
    set(other, theirs, LOCK_WRITE);
    set(other, theirs, UNLOCK);
    expire();
    mend();
    assertLost(held);
  }

  void masterWasRestored() {
    queueDirectory();
    expire();
    Runnable restore = cluster.masters().backUp();
    end(mkdir(other, "late"));
    restore.run();
    pass(5);
    mend();
    assertThat(exists(other, "late")).isFalse();
  }

  // ---- names and open files of a reclaiming session

  void answersWereLost() {
    long deleted = openDeleted();
    unanswered = request -> request.hasCreateInode() || request.hasOpenSession();
    CompletableFuture<?> change = mkdir(away, "once");
    pass(1);
    expire();
    mend();
    pass(3);
    unanswered = request -> false;
    end(change);
    assertReadable(deleted);
  }

  void noReclaimerComesInTime() {
    long held = lock(away, "a");
    long deleted = firstByte(away, openDeleted()).inode();
    expire();
    pass(2);
    assertThat(succeeds(begin(other, () -> other.vfs().attributes(deleted)))).isTrue();
    SimHost master = cluster.masters().leader().host();
    master.jumpWall(TimeUnit.MINUTES.toNanos(10));
    restartMaster(0);
    pass(6);
    assertThat(succeeds(begin(other, () -> other.vfs().attributes(deleted)))).isFalse();
    master.jumpWall(TimeUnit.DAYS.toNanos(1));
    restartMaster(0);
    pass(3);
    assertThat(cluster.masters().catalogue(Catalogue::courtesyStates)).isEmpty();
    mend();
    assertLost(held);
    end(mkdir(away, "next"));
  }

  void certificateWasRevoked() {
    long held = lock(away, "a");
    expire();
    CompletableFuture<ErrorCode> waiting = ask(away, held, UNLOCK, false);
    CompletableFuture<?> change = mkdir(away, "never");
    failure = ErrorCode.UNAUTHENTICATED;
    ignored = request -> request.hasRenewSession() || request.hasOpenSession();
    assertThat(succeeds(change)).isFalse();
    assertThat(end(waiting)).isEqualTo(ErrorCode.IO_ERROR);
  }

  void volumeWasDeleted() {
    other.fibers().start(other.host(), "umount", other::unmount);
    expire();
    CompletableFuture<?> waiting = mkdir(away, "never");
    order(Request.newBuilder().setDeleteVolume(DeleteVolume.newBuilder().setName(Cluster.VOLUME)));
    mend();
    assertThat(succeeds(waiting)).isFalse();
  }

  private long openDeleted() {
    long handle = open(away, "deleted");
    run(away, () -> Applications.write(away, handle, "bytes"));
    run(away, () -> away.vfs().unlink(ROOT, root, name("deleted")));
    return handle;
  }

  private void assertReadable(long deleted) {
    assertThat(end(begin(away, () -> Applications.read(away, deleted)))).isEqualTo("bytes");
  }

  private void queueRemoval() {
    run(away, () -> away.vfs().symlink(ROOT, root, name("link"), name("old")));
    long handle = open(away, "a");
    run(away, () -> away.vfs().files().release(handle));
    getDelegation();
    exists(away, "link");
    exists(away, "a");
    cut();
    run(away, () -> away.vfs().unlink(ROOT, root, name("link")));
    run(away, () -> away.vfs().unlink(ROOT, root, name("a")));
    expire();
  }

  void removedNameWasReplaced() {
    queueRemoval();
    run(other, () -> other.vfs().unlink(ROOT, root, name("link")));
    run(other, () -> other.vfs().symlink(ROOT, root, name("link"), name("new")));
    ignored = Request::hasApplyChanges;
    mend();
    Delegate.Builder again = Delegate.newBuilder().setDirectory(root).setId(1);
    succeeds(
        begin(
            away,
            () ->
                away.mutate(Request.newBuilder().setDelegate(again), TimeUnit.SECONDS.toNanos(1))));
    ignored = request -> false;
    pass(1);
    assertThat(exists(other, "link")).isTrue();
    assertThat(succeeds(mkdir(away, "next"))).as("the call that hears of the loss").isFalse();
    getDelegation();
  }

  void chmodCameAfterAWrite() {
    long handle = open(away, "a");
    run(away, () -> away.vfs().files().release(handle));
    getDelegation();
    long inode = end(begin(away, () -> away.vfs().lookup(root, name("a")))).getInode();
    cut();
    run(away, () -> away.vfs().setAttributes(ROOT, inode, new AttributeChange().mode(0600)));
    expire();
    long theirs = open(other, "a");
    run(other, () -> Applications.write(other, theirs, "newer"));
    pass(2);
    Attributes before = end(begin(other, () -> other.vfs().attributes(inode)));
    mend();

    Attributes after = end(begin(other, () -> other.vfs().attributes(inode)));
    assertThat(after.getMode()).isEqualTo(0600).isNotEqualTo(before.getMode());
    assertThat(after.getCtime()).isNotEqualTo(before.getCtime());
  }

  void removedFileWasWritten() {
    long theirs = open(other, "a");
    pass(6);
    queueRemoval();
    run(other, () -> Applications.write(other, theirs, "newer"));
    mend();
    assertThat(exists(other, "a")).isTrue();
  }

  /** The other mount opens the inode, so no lookup notes the name. It writes nothing. */
  void removedFileWasOpenedToWrite() {
    long inode = newClosedFile();
    queueRemoval();
    run(other, () -> other.vfs().files().open(ROOT, inode, OpenMode.READ_WRITE));
    mend();
    assertThat(exists(other, "a")).isTrue();
  }

  /** An open has found the name before the outage, and asks for the file after the return. */
  void removalCameInsideAnOpen() {
    long inode = queueRemovalOfAFileThatIsRead();
    ignored = Request::hasOpenInode;
    var opening = begin(other, () -> other.vfs().files().open(ROOT, inode, OpenMode.READ_WRITE));
    pass(1);
    mend();
    assertThat(exists(other, "a")).isFalse();
    assertThat(opening).isNotDone();
    ignored = request -> false;
    assertThat(succeeds(opening)).as("an open of the removed file").isFalse();
  }

  /** The mount has the file open already, and must still ask the master before it writes. */
  void removalCameBeforeASecondOpen() {
    long inode = queueRemovalOfAFileThatIsRead();
    mend();
    assertThat(exists(other, "a")).isFalse();
    var opening = begin(other, () -> other.vfs().files().open(ROOT, inode, OpenMode.READ_WRITE));
    assertThat(succeeds(opening)).as("an open of the removed file").isFalse();
  }

  /** The open reaches the master while the removal is on its way into the log. */
  void removalOvertookTheNoteOfAnOpen() {
    long inode = queueRemovalOfAFileThatIsRead();
    Delays.Delay removal =
        delays.delay((_, request) ->
            request.getApplyChanges().getChangesList().stream()
                .anyMatch(change -> change.getRemoveEntry().getName().equals(name("a"))));
    mend();
    Delays.Delay open = delays.delay((_, request) -> request.hasOpenInode());
    var opening = begin(other, () -> other.vfs().files().open(ROOT, inode, OpenMode.READ_WRITE));
    pass(1);
    delays.drop(removal);
    delays.drop(open);
    cluster.people().after(0, "the removal", () -> removal.late().forEach(Runnable::run));
    long soonNs = TimeUnit.MICROSECONDS.toNanos(150);
    cluster.people().after(soonNs, "the open", () -> open.late().forEach(Runnable::run));
    pass(1);
    assertThat(exists(other, "a")).isFalse();
    assertThat(succeeds(opening)).as("an open of the removed file").isFalse();
  }

  /** The other mount's descriptor keeps the inode when it has lost its name. */
  private long queueRemovalOfAFileThatIsRead() {
    long inode = newClosedFile();
    run(other, () -> other.vfs().files().open(ROOT, inode, OpenMode.READ));
    pass(6);
    queueRemoval();
    return inode;
  }

  private long newClosedFile() {
    long handle = open(away, "a");
    run(away, () -> away.vfs().files().release(handle));
    return end(begin(away, () -> away.vfs().lookup(root, name("a")))).getInode();
  }

  void neighbourOfARemovedFileWasWritten() {
    long theirs = open(other, "b");
    pass(6);
    queueRemoval();
    run(other, () -> Applications.write(other, theirs, "newer"));
    mend();
    assertThat(exists(other, "a")).isFalse();
  }

  void snapshotCameBetween() {
    queueDirectory();
    expire();
    order(
        Request.newBuilder()
            .setCreateSnapshot(
                CreateSnapshot.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setName("between")
                    .setRequestId(1)));
    mend();
    assertThat(exists(other, "late")).isTrue();
    for (MountNode mount : cluster.mounts()) {
      mount.fibers().start(mount.host(), "umount", mount::unmount);
    }
    pass(2);
    order(
        Request.newBuilder()
            .setRevertSnapshot(
                RevertSnapshot.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setName("between")
                    .setRequestId(2)));
    other.start();
    cluster.await("a mount", 10, other::isMounted);
    assertThat(exists(other, "late")).isFalse();
  }
}
