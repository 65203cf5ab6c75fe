package io.lockstep.replication.client;

import io.lockstep.core.Check;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.session.Waits;
import io.lockstep.wire.message.Attributes;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The files that have descriptors. Only some of them are active, which means that they are in the
 * {@link FileTable}. Guarded by its concurrent map.
 */
final class OpenContents implements OpenContent.Owner {
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(20);

  /** A longer wait could hold up the write-backs that would make room. */
  private static final int POLLS_MAX = 50;

  private final FileTable table;
  private final Waits waits;
  private final long activeMax;
  private final ConcurrentHashMap<Long, OpenContent> byInode = new ConcurrentHashMap<>();

  OpenContents(FileTable table, Waits waits, long activeMax) {
    this.table = table;
    this.waits = waits;
    this.activeMax = activeMax;
  }

  @Override
  public FileTable table() {
    return table;
  }

  /** Counts a descriptor. The file stays active until {@link OpenContent#leave}. */
  OpenContent open(Attributes attributes) {
    OpenContent content =
        byInode.compute(
            attributes.getInode(),
            (inode, known) -> {
              OpenContent it =
                  known == null
                      ? new OpenContent(this, new FileId(inode, attributes.getSet()))
                      : known;
              it.addDescriptor();
              return it;
            });
    content.enter().onOpened(attributes);
    return content;
  }

  @Override
  public void close(long inode) {
    byInode.compute(
        inode,
        (_, content) -> {
          Check.that(content != null, "inode %d is not open", inode);
          return content.removeDescriptor() == 0 ? null : content;
        });
  }

  @Nullable OpenContent find(long inode) {
    return byInode.get(inode);
  }

  int descriptors(long inode) {
    OpenContent content = find(inode);
    return content == null ? 0 : content.descriptors();
  }

  /** See {@link OpenContent#tryRest}. */
  boolean tryRest(long inode) {
    OpenContent content = find(inode);
    return content != null && content.tryRest();
  }

  /** Beyond this many active files, idle ones make room. That takes time, so it begins early. */
  long activeWanted() {
    return activeMax - activeMax / 8;
  }

  /** Blocks the caller's thread while too many files are active, for a second at most. */
  @Override
  public void awaitRoom() {
    for (int i = 0; i < POLLS_MAX && table.size() > activeMax; i++) {
      waits.await(new CompletableFuture<>(), POLL_NS);
    }
  }
}
