package io.lockstep.replication.client;

import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.leases.LeaseProposal;
import io.lockstep.replication.leases.PiggybackedLeases;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.pages.CacheDropper;
import io.lockstep.replication.pages.WaitingRequests;
import io.lockstep.replication.segments.Piece;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.message.EagerLockRow;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.Segment;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongToIntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The files and segments that a mount has open, or still has leases or work for. Each has one
 * {@link InodeContent}, however often it is open. Guarded by its concurrent map.
 */
final class FileTable {
  /** A file, and how often it is open. Immutable, replaced within the map. */
  private record Entry(InodeContent content, int users) {}

  private final Engine engine;
  private final QuotaBudgets quota;
  private final PiggybackedLeases rides;
  private final ConcurrentHashMap<Long, Entry> entries = new ConcurrentHashMap<>();
  private final CacheDropper openFiles = new PagesOfOpenFiles();
  private final Segments segments = new Segments();
  private volatile CacheDropper dropper = CacheDropper.NONE;
  private volatile LongConsumer changeListener = _ -> {};

  FileTable(Engine engine, QuotaBudgets quota, PiggybackedLeases rides) {
    this.engine = engine;
    this.quota = quota;
    this.rides = rides;
  }

  void changeListener(LongConsumer listener) {
    changeListener = listener;
  }

  void cacheDropper(CacheDropper newDropper) {
    dropper = newDropper;
  }

  /** See {@link Piece.Table#reopenings}. */
  void onReopenings(long count) {
    segments.reopenings = count;
  }

  InodeContent open(FileId file, boolean segment) {
    return entries.compute(
            file.inode(),
            (inode, entry) -> {
              quota.volume().onOpened(inode);
              return entry == null
                  ? new Entry(create(file, segment), 1)
                  : new Entry(entry.content, entry.users + 1);
            })
        .content;
  }

  private InodeContent create(FileId file, boolean segment) {
    ObjectContent object =
        engine.open(file, segment ? CacheDropper.NONE : openFiles, quota, rides.base(file.inode()));
    if (segment) {
      object.file().lease().becomeSegment();
    } else {
      object.file().buffer().listen(() -> changeListener.accept(file.inode()));
    }
    return new InodeContent(object, segments, engine.hooks, () -> release(file.inode()));
  }

  /**
   * Segments are among the files, so their leases are recalled, reported and swept like all others.
   */
  private final class Segments implements Piece.Table {
    private volatile long reopenings;

    @Override
    public Piece open(Segment segment) {
      return FileTable.this.open(new FileId(segment.getInode(), segment.getSet()), true).object();
    }

    @Override
    public void close(Segment segment) {
      release(segment.getInode());
    }

    @Override
    public long reopenings() {
      return reopenings;
    }
  }

  void release(long inode) {
    entries.computeIfPresent(
        inode,
        (_, entry) -> {
          if (entry.users == 1 && !entry.content.file().lease().isSegment()) {
            entry.content.file().pages().onAllClosed();
            quota.volume().onClosed(entry.content.file().buffer());
          }
          return new Entry(entry.content, entry.users - 1);
        });
  }

  /**
   * A file stays while a reopening of a set may lose its writes, or those of its segments (P45).
   */
  void forget(FileLease lease) {
    forget(lease, 0);
  }

  /** The same for a file whose one user forgets it, too. Returns whether it is gone. */
  boolean tryEvict(FileLease lease) {
    return forget(lease, 1);
  }

  private boolean forget(FileLease lease, int usersMax) {
    return null
        == entries.computeIfPresent(
            lease.file().inode(),
            (id, entry) -> {
              if (entry.users > usersMax
                  || entry.content.unsyncedEpoch() != 0
                  || !entry.content.file().piece().tryForget()) {
                return entry;
              }
              rides.onForgotten(id, lease.lastLease());
              return null;
            });
  }

  int size() {
    return entries.size();
  }

  List<FileLease> leases() {
    return entries.values().stream().map(entry -> entry.content.file().lease()).toList();
  }

  List<FileWrites> files() {
    return entries.values().stream().map(entry -> entry.content.file()).toList();
  }

  /** Null if the file is in the table: its own lock then asks for its leases. */
  @Nullable LeaseProposal proposeIfUnknown(long inode, LeaseMode mode) {
    // Under the lock of the entry: a file that is opened meanwhile would ask for the same lease id.
    LeaseProposal[] proposal = new LeaseProposal[1];
    Entry _ =
        entries.computeIfAbsent(
            inode,
            _ -> {
              proposal[0] = rides.propose(inode, mode);
              return null;
            });
    return proposal[0];
  }

  @Nullable InodeContent content(long inode) {
    Entry entry = entries.get(inode);
    return entry == null ? null : entry.content;
  }

  Stream<InodeContent> contents() {
    return entries.values().stream().map(Entry::content);
  }

  @Nullable FileWrites find(long inode) {
    Entry entry = entries.get(inode);
    return entry == null ? null : entry.content.file();
  }

  boolean isOpen(long inode) {
    Entry entry = entries.get(inode);
    return entry != null && entry.users > 0;
  }

  /** Visits each file, and says whether it is open. */
  void forEach(BiConsumer<FileWrites, Boolean> action) {
    entries.values().forEach(entry -> action.accept(entry.content.file(), entry.users > 0));
  }

  /**
   * On the agent. A row for each eager lock that is not idle.
   *
   * @param descriptors counts those of an inode
   */
  List<EagerLockRow> rows(LongToIntFunction descriptors) {
    List<EagerLockRow> rows = new ArrayList<>();
    for (Entry entry : entries.values()) {
      FileLease lease = entry.content.file().lease();
      EagerLockRow row = entry.users == 0 && lease.idle().isKept() ? null : lease.row();
      if (row != null) {
        int users = lease.isSegment() ? entry.users : descriptors.applyAsInt(lease.file().inode());
        rows.add(row.toBuilder().setDescriptors(users).build());
      }
    }
    return rows;
  }

  private final class PagesOfOpenFiles implements CacheDropper {
    @Override
    public void drop(long inode, WaitingRequests waiting, Runnable dropped) {
      if (engine.hooks.coherence().leavesPages(isOpen(inode))) {
        dropped.run();
      } else {
        dropper.drop(inode, waiting, dropped);
      }
    }

    @Override
    public void fetchStores(long inode, Consumer<Boolean> fetched) {
      dropper.fetchStores(inode, fetched);
    }

    @Override
    public void awaitWriteBacks(long inode, Consumer<Boolean> served) {
      dropper.awaitWriteBacks(inode, served);
    }
  }
}
