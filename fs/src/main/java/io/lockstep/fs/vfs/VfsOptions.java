package io.lockstep.fs.vfs;

import io.lockstep.core.Times;

/**
 * Which tree a {@link Vfs} serves, and its limits. Immutable.
 *
 * @param volume the volume
 * @param root the inode of the top directory
 * @param readOnly every change is refused with READ_ONLY
 * @param operationNs an operation ends after this, with or without success
 * @param handlesMax how many files, and how many directories, may be open at the same time
 * @param process counts the processes of a mount that outlives them, from 1; 0 = any other mount
 */
public record VfsOptions(
    long volume, long root, boolean readOnly, long operationNs, int handlesMax, long process) {
  private static final int HANDLES_MAX = 1 << 20;

  public static VfsOptions of(long volume, long root) {
    return new VfsOptions(volume, root, false, Times.DEFAULT.operationNs(), HANDLES_MAX, 0);
  }

  public VfsOptions withReadOnly(boolean value) {
    return new VfsOptions(volume, root, value, operationNs, handlesMax, process);
  }

  public VfsOptions withProcess(long number) {
    return new VfsOptions(volume, root, readOnly, operationNs, handlesMax, number);
  }
}
