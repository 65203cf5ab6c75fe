package io.lockstep.fs.handover;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Vfs;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * Keeps the open files of a mount for its successor (P17), where there is no kernel whose requests
 * could be kept, as in the simulator. The caller does what {@link Requests} and {@link
 * HandoverWatch} do in a real mount. Confined to the threads of one process of the mount.
 */
public final class HandleNotes {
  private final EntryLog log;
  private Handles handles;

  /**
   * @param memory direct, and as the predecessor has left it
   */
  public HandleNotes(ByteBuffer memory) throws IOException {
    this.log = new EntryLog(memory);
  }

  /** The inodes that the new session must have open. */
  public List<Long> openFiles() {
    return log.openFiles();
  }

  /** Opens the files of the predecessor. Must precede the calls below. */
  public void restore(Vfs vfs) throws Outcome {
    handles = new Handles(vfs, log);
    handles.inherit();
  }

  public void onOpened(long handle) throws Outcome {
    handles.onOpened(handle, /* request= */ 0);
  }

  /** A write, flush or fsync begins. The caller runs the result when it has the answer. */
  public Runnable enter(long handle) {
    OpenFileNotes kept = handles.enter(handle);
    return kept == null ? () -> {} : () -> handles.leave(kept);
  }

  /** A truncation has succeeded. */
  public void onChanged(long inode) {
    handles.refreshFile(inode);
  }

  public void onReleased(long handle) {
    handles.onReleased(handle);
  }

  /**
   * @param all whether to look at descriptors that have not written, too
   */
  public void refresh(boolean all) {
    handles.refreshWritten();
    if (all) {
      handles.refreshAll();
    }
  }
}
