package io.lockstep.tools.undelete;

import io.lockstep.linux.FailedCall;
import io.lockstep.linux.Statx;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Copies a file or tree with its holes and hard links. The copy is durable when {@link #close} has
 * returned. Its memory does not grow with the number of files. Confined to its command.
 */
final class TreeCopy implements AutoCloseable {
  private static final int BUFFER_BYTES = 1 << 20;

  /** Each level takes stack and descriptors. */
  private static final int DEPTH_MAX = 1000;

  /** Gets the totals after each step, and may end the copy by failing. */
  interface Observer {
    void onCopied(long files, long bytes) throws IOException;
  }

  private final ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
  private final BackgroundSyncs syncs = new BackgroundSyncs();
  private final AttributeCopy attributes;
  private final HeldFile links;
  private final Observer observer;
  private long files;
  private long bytes;

  /**
   * @param links an empty directory; it gets a spare link to each file with several, named by the
   *     inode of the original
   */
  TreeCopy(AttributeCopy attributes, HeldFile links, Observer observer) {
    this.attributes = attributes;
    this.links = links;
    this.observer = observer;
  }

  /**
   * @param only copies just what lies on and below this way from {@code from}; empty = everything
   */
  void copy(HeldFile from, List<String> only, HeldFile into, String name) throws IOException {
    Statx status = from.status();
    boolean linked = status.type() != Statx.DIRECTORY && status.links() > 1;
    String spare = Long.toUnsignedString(status.inode());
    if (!linked || !tryLink(spare, into, name)) {
      HeldFile to = make(from, status, into, name);
      try {
        fill(from, status, only, to);
      } catch (IOException e) {
        to.close();
        throw e;
      }
      if (status.type() == Statx.REGULAR || status.type() == Statx.DIRECTORY) {
        syncs.syncAndClose(to);
      } else {
        to.close();
      }
      if (linked) {
        into.link(name, links, spare);
      }
    }
    files += status.type() == Statx.DIRECTORY ? 0 : 1;
    observer.onCopied(files, bytes);
  }

  private boolean tryLink(String spare, HeldFile into, String name) throws FailedCall {
    try {
      return FailedCall.succeeds(() -> links.link(spare, into, name), ErrorCodes.ENOENT());
    } catch (FailedCall e) {
      e.expect(ErrorCodes.EMLINK());
      // The spare link is the last one that the file may have.
      links.move(spare, into, name);
      return true;
    }
  }

  private static HeldFile make(HeldFile from, Statx status, HeldFile into, String name)
      throws FailedCall {
    switch (status.type()) {
      case Statx.REGULAR -> {
        return into.create(name);
      }
      case Statx.DIRECTORY -> {
        into.makeDirectory(name);
        return into.openDirectory(name);
      }
      case Statx.SYMLINK -> into.makeSymlink(name, from);
      default -> into.makeSpecial(name, status);
    }
    return into.child(name);
  }

  private void fill(HeldFile from, Statx status, List<String> only, HeldFile to)
      throws IOException {
    if (!only.isEmpty()) {
      copyEntry(from, only.getFirst(), only.subList(1, only.size()), to);
    } else if (status.type() == Statx.DIRECTORY) {
      from.list(entry -> copyEntry(from, entry, only, to));
    } else if (status.type() == Statx.REGULAR && status.sizeBytes() > 0) {
      try (HeldFile open = from.reopen()) {
        copyBytes(open, status.sizeBytes(), to);
      }
    }
    // Last, so that entries neither inherit a default ACL nor change the times.
    attributes.copy(from, status, to);
  }

  private void copyEntry(HeldFile directory, String name, List<String> only, HeldFile into)
      throws IOException {
    if (directory.path().names().size() > DEPTH_MAX) {
      throw new IOException(
          "the tree is more than "
              + DEPTH_MAX
              + " directories deep: copy it from .snapshots with cp -a");
    }
    try (HeldFile entry = directory.child(name)) {
      copy(entry, only, into, name);
    }
  }

  private void copyBytes(HeldFile from, long sizeBytes, HeldFile to) throws IOException {
    long offset = 0;
    while (offset < sizeBytes) {
      long hole = from.nextHole(offset);
      while (offset < hole) {
        long copied = from.copyTo(to, offset, hole - offset, buffer);
        offset += copied;
        bytes += copied;
        observer.onCopied(files, bytes);
      }
      offset = offset < sizeBytes ? from.nextData(offset) : offset;
    }
    if (offset > sizeBytes) {
      to.resize(sizeBytes);
    }
  }

  long files() {
    return files;
  }

  long bytes() {
    return bytes;
  }

  @Override
  public void close() throws IOException {
    syncs.close();
  }
}
