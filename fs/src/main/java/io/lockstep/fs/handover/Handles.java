package io.lockstep.fs.handover;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.KeptEntry;
import io.lockstep.wire.message.KeptHandle;
import io.lockstep.wire.message.KeptLocks;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the open files and directories of a mount and their locks in the log, and opens them again
 * in a successor. Guarded by its concurrent map and set.
 */
final class Handles {
  private static final Logger LOG = LoggerFactory.getLogger(Handles.class);

  private final Vfs vfs;
  private final EntryLog log;
  private final Map<Long, KeptFile> files = new ConcurrentHashMap<>();

  /** The files whose notes may say that writes are unsent. */
  private final Set<KeptFile> written = ConcurrentHashMap.newKeySet();

  Handles(Vfs vfs, EntryLog log) {
    this.vfs = vfs;
    this.log = log;
  }

  /**
   * Opens what the log has. If writes of a file were unsent, each of its descriptors reports a
   * loss.
   */
  void inherit() {
    List<KeptHandle> all =
        log.entries(KeptEntry.BodyCase.HANDLE).stream().map(KeptEntry::getHandle).toList();
    Set<Long> unsent =
        all.stream()
            .filter(KeptHandle::getUnsent)
            .map(KeptHandle::getInode)
            .collect(Collectors.toSet());
    unsent.forEach(
        inode -> LOG.warn("writes to inode {} may be lost: its descriptors get an error", inode));
    for (KeptHandle found : all) {
      KeptHandle kept =
          found.toBuilder()
              .setLostWrites(found.getLostWrites() || unsent.contains(found.getInode()))
              .build();
      try {
        reopen(kept);
        log.put(KeptFile.entry(kept));
      } catch (Outcome e) {
        LOG.warn("inode {} is open no more: {}", kept.getInode(), e.getMessage());
        log.remove(KeptFile.entry(kept));
      }
    }
    refreshAll();
  }

  private void reopen(KeptHandle kept) throws Outcome {
    if (kept.getDirectory()) {
      vfs.directories().inherit(kept.getHandle(), kept.getInode());
      return;
    }
    OpenMode mode =
        new OpenMode(
            kept.getRead(), kept.getWrite(), false, false, kept.getDirect(), kept.getAppend());
    vfs.files().inherit(kept.getHandle(), kept.getInode(), kept.getSet(), mode);
    OpenFile file = vfs.files().get(kept.getHandle());
    if (kept.getLostWrites()) {
      file.descriptor().inheritLoss(kept.getSplit());
    }
    if (kept.getLostLocks()) {
      file.descriptor().loseLocks();
    }
    files.put(kept.getHandle(), new KeptFile(file, kept, log));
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
      if (lost || open.isEmpty()) {
        for (long handle : open) {
          files.get(handle).file.descriptor().loseLocks();
          files.get(handle).refresh();
        }
        log.remove(entry);
      } else {
        held.add(entry.getLocks().toBuilder().clearHandles().addAllHandles(open).build());
      }
    }
    return held;
  }

  void onLocksChanged(KeptLocks locks) {
    log.put(KeptEntry.newBuilder().setLocks(locks).setRemoved(locks.getRangesCount() == 0).build());
  }

  /** Brings the notes of all handles of a file up to date. */
  void refreshFile(long inode) {
    files.values().stream().filter(kept -> kept.file.inode() == inode).forEach(this::refresh);
  }

  void onOpened(long handle, long request) throws Outcome {
    OpenFile file = vfs.files().get(handle);
    KeptHandle kept =
        KeptHandle.newBuilder()
            .setHandle(handle)
            .setInode(file.inode())
            .setSet(file.set())
            .setRequest(request)
            .setRead(file.mode().read())
            .setWrite(file.mode().write())
            .setDirect(file.mode().direct())
            .setAppend(file.mode().append())
            .build();
    log.put(KeptFile.entry(kept));
    KeptFile opened = new KeptFile(file, kept, log);
    files.put(handle, opened);
    refresh(opened);
  }

  void onReleased(long handle) {
    KeptFile kept = files.remove(handle);
    if (kept != null) {
      // Its notes may be the only ones that know of these writes.
      if (kept.refresh() || kept.file.content().losses() > 0) {
        refreshFile(kept.file.inode());
      }
      kept.release();
    }
  }

  void onDirectoryOpened(long handle, long inode, long request) {
    log.put(KeptFile.entry(directory(handle).setInode(inode).setRequest(request).build()));
  }

  void onDirectoryReleased(long handle) {
    log.remove(KeptFile.entry(directory(handle).build()));
  }

  private static KeptHandle.Builder directory(long handle) {
    return KeptHandle.newBuilder().setDirectory(true).setHandle(handle);
  }

  /** See {@link KeptFile#enter}. Null if the handle is not open. */
  @Nullable KeptFile enter(long handle) {
    KeptFile kept = files.get(handle);
    if (kept != null) {
      kept.enter();
    }
    return kept;
  }

  void leave(KeptFile kept) {
    kept.leave();
    written.add(kept);
  }

  /** Notes which writes have been sent meanwhile. */
  void refreshWritten() {
    for (KeptFile kept : List.copyOf(written)) {
      written.remove(kept);
      refresh(kept);
    }
  }

  /** Also finds losses of descriptors that have not written. */
  void refreshAll() {
    files.values().forEach(this::refresh);
  }

  private void refresh(KeptFile kept) {
    if (kept.refresh()) {
      written.add(kept);
    }
  }
}
