package io.lockstep.fs.handover;

import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.losses.LossRecord;
import io.lockstep.wire.message.KeptEntry;
import io.lockstep.wire.message.KeptHandle;
import io.lockstep.wire.message.KeptLocks;
import io.lockstep.wire.message.LockHolder;
import io.lockstep.wire.posix.WriterTokens;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the open files and directories of a mount and their locks in the log, and opens them again
 * in a successor. Guarded by its concurrent maps and sets.
 */
final class Handles {
  private static final Logger LOG = LoggerFactory.getLogger(Handles.class);

  private final Vfs vfs;
  private final EntryLog log;
  private final Map<Long, OpenFileNotes> files = new ConcurrentHashMap<>();

  private final Map<Long, Set<OpenFileNotes>> byInode = new ConcurrentHashMap<>();

  /** The files whose notes may say that writes are unsent or unsynced. */
  private final Set<OpenFileNotes> written = ConcurrentHashMap.newKeySet();

  private final ClosedFileNotes closed;
  private final AtomicLong storableFills = new AtomicLong();

  Handles(Vfs vfs, EntryLog log) {
    this.vfs = vfs;
    this.log = log;
    this.closed = new ClosedFileNotes(log);
  }

  /**
   * Opens what the log has. If writes of a file were unsent, they are lost. If they were unsynced,
   * that depends on whether the replica set reopens (P3).
   */
  void inherit() throws Outcome {
    List<KeptHandle> all =
        log.entries(KeptEntry.BodyCase.HANDLE).stream().map(KeptEntry::getHandle).toList();
    List<KeptHandle> withClosed = Stream.concat(all.stream(), closed.noted().stream()).toList();
    Set<Long> unsent =
        withClosed.stream()
            .filter(KeptHandle::getUnsent)
            .map(KeptHandle::getInode)
            .collect(Collectors.toSet());
    unsent.forEach(
        inode -> LOG.warn("writes to inode {} may be lost: its descriptors get an error", inode));
    inheritLosses(withClosed);
    for (KeptEntry entry : log.entries(KeptEntry.BodyCase.HOLD)) {
      vfs.held().inherit(entry.getHold().getInode());
    }
    for (KeptHandle found : all) {
      KeptHandle kept =
          found.getLostWrites() || unsent.contains(found.getInode())
              ? found.toBuilder().setLostWrites(true).setLostAtFsync(true).build()
              : found;
      try {
        reopen(kept);
        log.put(OpenFileNotes.entry(kept));
      } catch (Outcome e) {
        LOG.warn("inode {} is open no more: {}", kept.getInode(), e.getMessage());
        log.remove(OpenFileNotes.entry(kept));
      }
    }
    // Only now, because a descriptor that was open at a loss also reports it early.
    Map<Long, Long> unsynced =
        withClosed.stream()
            .filter(kept -> kept.getUnsyncedEpoch() != 0 && byInode.containsKey(kept.getInode()))
            .collect(
                Collectors.toMap(KeptHandle::getInode, KeptHandle::getUnsyncedEpoch, Math::min));
    for (Map.Entry<Long, Long> each : unsynced.entrySet()) {
      handlesOf(each.getKey()).iterator().next().file.content().inheritUnsynced(each.getValue());
    }
    for (KeptHandle kept : closed.noted()) {
      KeptHandle left =
          unsynced.containsKey(kept.getInode())
              ? kept.toBuilder().clearUnsyncedEpoch().build()
              : kept;
      closed.note(vfs.files().inheritClosed(left), kept.getSet());
    }
    refreshAll();
  }

  private void inheritLosses(List<KeptHandle> handles) {
    LossNotes notes = new LossNotes(log);
    // Version 0.5 has noted a loss only with its descriptors, and without lost_at_fsync.
    Stream<LossRecord> added =
        handles.stream()
            .filter(kept -> kept.getUnsent() || (kept.getLostWrites() && !kept.getLostAtFsync()))
            .map(LossNotes::recordOf);
    vfs.files().lostWrites().inherit(Stream.concat(notes.noted().stream(), added).toList(), notes);
  }

  private void reopen(KeptHandle kept) throws Outcome {
    if (kept.getDirectory()) {
      vfs.directories().inherit(kept.getHandle(), kept.getInode(), kept.getUser());
      return;
    }
    OpenMode mode =
        new OpenMode(
                kept.getRead(), kept.getWrite(), false, false, kept.getDirect(), kept.getAppend())
            .withProgram(kept.getProgram());
    vfs.files().inherit(kept.getHandle(), kept.getInode(), kept.getSet(), mode, kept.getUser());
    OpenFile file = vfs.files().get(kept.getHandle());
    if (kept.getLostWrites()) {
      file.descriptor().inheritLoss(kept.getSplit());
    } else {
      file.descriptor().inheritSplit(kept.getSplit());
    }
    if (kept.getSparesLaterOpens()) {
      file.content().setSparesLaterOpens(true);
    }
    if (kept.hasWriter()) {
      file.descriptor().setWriter(kept.getWriter());
    }
    if (kept.getLostAtFsync()) {
      file.descriptor().oweEarlierLoss();
    }
    if (kept.getLostLocks()) {
      file.descriptor().loseLocks();
    }
    if (kept.hasHolder()) {
      vfs.locks().inherited().put(kept.getHandle(), kept.getHolder());
    }
    add(kept.getHandle(), new OpenFileNotes(file, kept, log));
  }

  private void add(long handle, OpenFileNotes kept) {
    files.put(handle, kept);
    byInode.compute(
        kept.file.inode(),
        (_, others) -> {
          Set<OpenFileNotes> all = others == null ? ConcurrentHashMap.newKeySet() : others;
          all.add(kept);
          return all;
        });
  }

  private Set<OpenFileNotes> handlesOf(long inode) {
    return byInode.getOrDefault(inode, Set.of());
  }

  /**
   * Returns the locks that were taken through files that are still open.
   *
   * @param lost their session has ended: their descriptors fail instead
   */
  List<KeptLocks> inheritLocks(boolean lost) {
    List<KeptLocks> held = new ArrayList<>();
    for (KeptEntry entry : log.entries(KeptEntry.BodyCase.LOCKS)) {
      List<Long> open =
          entry.getLocks().getHandlesList().stream().filter(files::containsKey).toList();
      open.forEach(handle -> noteHolder(handle, entry.getLocks()));
      if (lost || open.isEmpty()) {
        for (long handle : open) {
          files.get(handle).file.descriptor().loseLocks();
          refresh(files.get(handle));
        }
        log.remove(entry);
      } else {
        held.add(entry.getLocks().toBuilder().clearHandles().addAllHandles(open).build());
      }
    }
    return held;
  }

  /** Version 0.3 has noted no holders. */
  private void noteHolder(long handle, KeptLocks locks) {
    locks.getRangesList().stream()
        .filter(KeptLocks.Range::getWrite)
        .findFirst()
        .map(range -> LockHolder.newBuilder().setInode(locks.getInode()).addThreads(range.getPid()))
        .ifPresent(holder -> vfs.locks().inherited().putIfAbsent(handle, holder.build()));
  }

  void onLockHolder(long handle, LockHolder holder) {
    OpenFileNotes kept = files.get(handle);
    if (kept != null) {
      kept.noteHolder(holder);
    }
  }

  void onLocksChanged(KeptLocks locks) {
    log.put(KeptEntry.newBuilder().setLocks(locks).setRemoved(locks.getRangesCount() == 0).build());
  }

  /** Brings the notes of all handles of a file up to date. */
  void refreshFile(long inode) {
    handlesOf(inode).forEach(this::refresh);
  }

  void onOpened(long handle, long request) throws Outcome {
    OpenFile file = vfs.files().get(handle);
    KeptHandle kept =
        KeptHandle.newBuilder()
            .setHandle(handle)
            .setInode(file.inode())
            .setSet(file.set())
            .setUser(vfs.files().user(handle))
            .setRequest(request)
            .setRead(file.mode().read())
            .setWrite(file.mode().write())
            .setDirect(file.mode().direct())
            .setAppend(file.mode().append())
            .setProgram(file.mode().program())
            .setWriter(file.descriptor().writer())
            .build();
    log.put(OpenFileNotes.entry(kept));
    OpenFileNotes opened = new OpenFileNotes(file, kept, log);
    add(handle, opened);
    refresh(opened);
  }

  void onReleased(long handle) {
    OpenFileNotes kept = files.remove(handle);
    if (kept != null) {
      // Its notes may be the only ones that know of these writes.
      refresh(kept);
      if (kept.isAtRisk()) {
        refreshFile(kept.file.inode());
        closed.note(kept.file.content(), kept.file.set());
      }
      kept.release();
      byInode.computeIfPresent(
          kept.file.inode(), (_, all) -> all.remove(kept) && all.isEmpty() ? null : all);
    }
  }

  void onDirectoryOpened(long handle, long inode, long request) {
    KeptHandle.Builder kept = directory(handle).setUser(vfs.directories().user(handle));
    log.put(OpenFileNotes.entry(kept.setInode(inode).setRequest(request).build()));
  }

  void onDirectoryReleased(long handle) {
    log.remove(OpenFileNotes.entry(directory(handle).build()));
  }

  private static KeptHandle.Builder directory(long handle) {
    return KeptHandle.newBuilder().setDirectory(true).setHandle(handle);
  }

  /** See {@link OpenFileNotes#enter}. Null if the handle is not open. */
  @Nullable OpenFileNotes enter(long handle) {
    OpenFileNotes kept = files.get(handle);
    if (kept != null) {
      kept.enter();
    }
    return kept;
  }

  void leave(OpenFileNotes kept) {
    kept.leave();
    refresh(kept);
    if (!kept.isAtRisk()) {
      // A sync covers the writes of all descriptors.
      handlesOf(kept.file.inode()).stream().filter(OpenFileNotes::isAtRisk).forEach(this::refresh);
      closed.refresh(kept.file.inode());
    }
  }

  /** Notes which writes have been sent or synced meanwhile. */
  void refreshWritten() {
    for (OpenFileNotes kept : List.copyOf(written)) {
      written.remove(kept);
      refresh(kept);
    }
    closed.refreshUnsent();
  }

  /** Also finds losses of descriptors that have not written. */
  void refreshAll() {
    files.values().forEach(this::refresh);
    closed.refreshAll();
  }

  /** A read has filled pages. */
  void onFilled(long handle) {
    OpenFileNotes kept = files.get(handle);
    if (kept != null && !kept.file.content().storableBasis().equals(Token.NONE)) {
      storableFills.incrementAndGet();
      refreshBasis(kept);
    }
  }

  /** The pages outlive each single handle. */
  private void refreshBasis(OpenFileNotes kept) {
    if (kept.hasOldBasis()) {
      handlesOf(kept.file.inode()).forEach(OpenFileNotes::noteBasis);
    }
  }

  /** The files whose pages programs may have stored into. */
  List<Long> storable() {
    return byInode.keySet().stream().filter(inode -> !basisOf(inode).equals(Token.NONE)).toList();
  }

  private Token basisOf(long inode) {
    return handlesOf(inode).stream()
        .map(OpenFileNotes::notedBasis)
        .reduce(Token.NONE, WriterTokens::newer);
  }

  /** See {@link FileContent#inheritStores}. The file must be {@link #storable}. */
  Runnable inheritStores(long inode) {
    return handlesOf(inode).iterator().next().file.content().inheritStores(basisOf(inode));
  }

  /** How often a read has filled pages of such files. */
  long storableFills() {
    return storableFills.get();
  }

  private void refresh(OpenFileNotes kept) {
    refreshBasis(kept);
    long losses = kept.file.content().losses();
    if (!kept.covers(losses)) {
      // First, because the notes of this handle may be the only ones that know of those writes.
      handlesOf(kept.file.inode()).forEach(each -> each.noteLosses(losses));
    }
    if (kept.refresh()) {
      written.add(kept);
    }
  }
}
