package io.lockstep.fs.fuse;

import com.kenai.jffi.PageManager;
import io.lockstep.core.Check;

/**
 * A large buffer of one FUSE thread, in a mapping of its own. Only the pages that requests have
 * touched take memory, and only until the thread ends.
 *
 * <p>A burst of requests starts hundreds of threads. malloc would keep their buffers resident
 * afterwards, and each later burst would touch other parts of them.
 *
 * <p>Confined to its thread.
 */
final class ThreadBuffer implements AutoCloseable {
  private static final PageManager PAGES = PageManager.getInstance();

  private final int pageCount;
  private final long address;

  ThreadBuffer(int sizeBytes) {
    pageCount = Math.toIntExact((sizeBytes - 1) / PAGES.pageSize() + 1);
    address = PAGES.allocatePages(pageCount, PageManager.PROT_READ | PageManager.PROT_WRITE);
    Check.that(address != 0 && address != -1, "no memory for a buffer of %d bytes", sizeBytes);
  }

  long address() {
    return address;
  }

  @Override
  public void close() {
    PAGES.freePages(address, pageCount);
  }
}
