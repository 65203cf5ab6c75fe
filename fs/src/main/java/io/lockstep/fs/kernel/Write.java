package io.lockstep.fs.kernel;

import io.lockstep.core.Outcome;
import io.lockstep.core.Range;

/**
 * A write as the kernel sees it. Immutable.
 *
 * @param bytes those that the kernel will count into the size; an append may go elsewhere
 */
public record Write(int thread, long node, long handle, Range bytes, Route route, boolean append) {
  /** How the bytes of a write came through the kernel. */
  public enum Route {
    /**
     * Through its pages. It has cleared the gap before them, and lets no other write into the file.
     */
    PAGES,
    /** From the memory of the program. */
    DIRECT,
    /** From a page of a shared mapping. */
    MAPPING
  }

  /** Hands the bytes of a write to the vfs, and returns the offset at which they went. */
  public interface Store {
    long run() throws Outcome;
  }
}
