package io.lockstep.metadata.server.names;

import io.lockstep.core.Limits;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.ReadDirectoriesReply;
import io.lockstep.wire.message.ReadDirectory;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads listings that a mount keeps under directory leases (P14), also many of them ahead of their
 * use (P20). They lack the attributes of files that other sessions may be changing. Immutable.
 */
final class LeasedListings {
  /** In one page. No further page begins once an answer has this many. */
  private static final int ENTRIES_MAX = 512;

  /** Nor once it has this size. A page takes half of a frame at most. */
  private static final int BYTES_MAX = Limits.HEADER_BYTES_MAX / 4;

  private final Function<Request, Reply> state;
  private final Lockd lockd;
  private final HeldSizes sizes;
  private final AtomicLong applied;
  private final QueryThreads threads;

  /**
   * @param state answers a query from the newest state; refuses if another session holds the
   *     delegation
   */
  LeasedListings(
      Function<Request, Reply> state, HeldSizes sizes, AtomicLong applied, QueryThreads threads) {
    this.state = state;
    this.sizes = sizes;
    this.lockd = sizes.lockd();
    this.applied = applied;
    this.threads = threads;
  }

  /** Answers ReadDirectories. It recalls no delegation, and no lease of an open file. */
  void readAhead(Request request, Consumer<Reply> then) {
    Reply reply = readAll(request);
    List<Long> written = new ArrayList<>();
    reply
        .getReadDirectories()
        .getLeasedList()
        .forEach(item -> written.addAll(undescribed(item.getPage())));
    if (written.isEmpty()) {
      then.accept(reply);
      return;
    }
    Runnable again = () -> then.accept(readAll(request));
    lockd.releaseClosed(
        written,
        Set.of(LeaseMode.EXCLUSIVE),
        () -> threads.execute(request.getSession(), again, _ -> then.accept(reply)));
  }

  private Reply readAll(Request request) {
    ReadDirectoriesReply.Builder all = ReadDirectoriesReply.newBuilder();
    int entries = 0;
    int bytes = 0;
    for (long directory : request.getReadDirectories().getInodesList()) {
      ReadDirectoriesReply.Item item =
          entries < ENTRIES_MAX && bytes < BYTES_MAX ? read(request, directory) : null;
      if (item != null) {
        all.addLeased(item);
        entries += item.getPage().getEntriesCount();
        bytes += item.getSerializedSize();
      }
    }
    return Reply.newBuilder().setReadDirectories(all).build();
  }

  /** Null if the directory cannot be leased now. The lease comes before all that it covers. */
  private ReadDirectoriesReply.@Nullable Item read(Request request, long directory) {
    if (!lockd.tryGrantNames(request.getSession(), directory, request.getNamesLease())) {
      return null;
    }
    Request.Builder query = Request.newBuilder().setSession(request.getSession());
    Reply own =
        state.apply(query.setGetAttributes(GetAttributes.newBuilder().setInode(directory)).build());
    if (!Replies.isOk(own)) {
      return null;
    }
    Request list =
        query
            .setReadDirectory(
                ReadDirectory.newBuilder()
                    .setInode(directory)
                    .setEntriesMax(ENTRIES_MAX)
                    .setWithAttributes(true))
            .build();
    long before = applied.get();
    Reply page = state.apply(list);
    if (!Replies.isOk(page)) {
      return null;
    }
    return ReadDirectoriesReply.Item.newBuilder()
        .setDirectory(own.getAttributes().getAttributes())
        .setPage(withoutChanging(list, page, before).getReadDirectory())
        .build();
  }

  /**
   * Removes the attributes of files that other sessions hold, or have changed and released since
   * the listing was read.
   *
   * @param before the applied index before it was read
   */
  Reply withoutChanging(Request request, Reply listing, long before) {
    Reply unheld =
        withoutAttributes(
            listing,
            FileType.REGULAR,
            file -> sizes.isHeldElsewhere(request.getSession(), file.getAttributes()));
    if (applied.get() == before) {
      return unheld;
    }
    Map<Long, Attributes> now = new HashMap<>();
    for (DirectoryEntry entry : state.apply(request).getReadDirectory().getEntriesList()) {
      now.put(entry.getInode(), entry.getAttributes());
    }
    return withoutAttributes(
        unheld, FileType.REGULAR, file -> !file.getAttributes().equals(now.get(file.getInode())));
  }

  /** The regular files whose attributes the page lacks. */
  static List<Long> undescribed(ReadDirectoryReply page) {
    return page.getEntriesList().stream()
        .filter(entry -> entry.getType() == FileType.REGULAR && !entry.hasAttributes())
        .map(DirectoryEntry::getInode)
        .toList();
  }

  static Reply withoutAttributes(Reply listing, FileType type, Predicate<DirectoryEntry> of) {
    ReadDirectoryReply page = listing.getReadDirectory();
    ReadDirectoryReply.Builder told = null;
    for (int i = 0; i < page.getEntriesCount(); i++) {
      DirectoryEntry entry = page.getEntries(i);
      if (entry.hasAttributes() && entry.getType() == type && of.test(entry)) {
        told = told == null ? page.toBuilder() : told;
        told.getEntriesBuilder(i).clearAttributes();
      }
    }
    return told == null ? listing : listing.toBuilder().setReadDirectory(told).build();
  }
}
