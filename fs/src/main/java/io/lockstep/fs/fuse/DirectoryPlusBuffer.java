package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.KernelCaches.Answer;
import io.lockstep.fs.vfs.Directories;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes the answer to READDIRPLUS: each entry follows the answer to a lookup of its name. With
 * node 0, the kernel takes only the entry.
 *
 * <pre>
 *   struct fuse_direntplus: fuse_entry_out 128 | fuse_dirent
 * </pre>
 *
 * <p>Confined to one FUSE thread.
 */
final class DirectoryPlusBuffer implements Directories.Sink {
  private static final byte[] NO_NODE = new byte[128];

  private record Entry(int position, ByteString name, long inode) {}

  private final ByteBuffer buffer;
  private final DirectoryBuffer names;
  private final KernelCaches caches;
  private final List<Entry> entries = new ArrayList<>();

  DirectoryPlusBuffer(ByteBuffer buffer, KernelCaches caches) {
    this.buffer = buffer;
    this.names = new DirectoryBuffer(buffer, caches::shown);
    this.caches = caches;
  }

  @Override
  public boolean onEntry(
      ByteString name, long inode, FileType type, long next, Attributes attributes) {
    if (buffer.remaining() < NO_NODE.length + DirectoryBuffer.entryBytes(name)) {
      return false;
    }
    entries.add(new Entry(buffer.position(), name, inode));
    buffer.put(NO_NODE);
    return names.onEntry(name, inode, type, next, attributes);
  }

  /**
   * Adds the attributes, and returns the size of the answer. They come last, so that they do not
   * age while the listing waits for the master.
   */
  int finish(long directory) {
    int sizeBytes = buffer.position();
    for (Entry entry : entries) {
      Answer answer = caches.listed(directory, entry.name, entry.inode);
      if (answer != null) {
        FuseReply.putEntry(buffer.position(entry.position), answer);
      }
    }
    return sizeBytes;
  }
}
