package io.lockstep.metadata.server.names;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Walk;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The names that executed changes have added or removed, while other mounts may still answer for
 * them from their caches (P14). An answer that shows such a name, or its absence, waits for these
 * changes. Otherwise one mount could find a file that another one misses later. It waits for no
 * later change, so their deadline is its own.
 *
 * <p>Guarded by its own lock.
 */
final class PendingNames {
  /** The empty name stands for the listing. */
  private record Name(long directory, ByteString name) {
    static Name listing(long directory) {
      return new Name(directory, ByteString.EMPTY);
    }
  }

  /** One executed change. Guarded by the lock of its table. */
  static final class Change {
    private final Set<Name> names = new HashSet<>();
    private final List<Runnable> waiting = new ArrayList<>();
  }

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Name, Set<Change>> changes = new HashMap<>();

  /** Whether this request has added or removed a name. */
  static boolean hasChanged(Request request, Reply reply) {
    return request.hasCreateInode()
        ? reply.getCreateInode().getCreated()
        : Replies.isOk(reply) && !named(request).isEmpty();
  }

  /** To be called before any query can read the change. */
  Change begin(Request mutation) {
    Change change = new Change();
    synchronized (lock) {
      named(mutation)
          .forEach(name -> Collections.addAll(change.names, name, Name.listing(name.directory)));
      change.names.forEach(name -> changes.computeIfAbsent(name, _ -> new HashSet<>()).add(change));
    }
    return change;
  }

  void end(Change change) {
    synchronized (lock) {
      for (Name name : change.names) {
        changes.computeIfPresent(
            name, (_, all) -> all.remove(change) && all.isEmpty() ? null : all);
      }
    }
    change.waiting.forEach(Runnable::run);
  }

  /** A responder that holds back the answer to this request for as long as needed. */
  Responder inOrder(Request request, Responder responder) {
    return responder.through(
        (reply, payload) -> after(shown(request, reply), () -> responder.reply(reply, payload)));
  }

  private void after(List<Name> names, Runnable then) {
    AtomicInteger left = new AtomicInteger(1);
    Runnable countDown =
        () -> {
          if (left.decrementAndGet() == 0) {
            then.run();
          }
        };
    synchronized (lock) {
      for (Name name : names) {
        for (Change change : changes.getOrDefault(name, Set.of())) {
          left.incrementAndGet();
          change.waiting.add(countDown);
        }
      }
    }
    countDown.run();
  }

  private static List<Name> shown(Request request, Reply reply) {
    return switch (request.getBodyCase()) {
      case READ_DIRECTORY -> List.of(Name.listing(request.getReadDirectory().getInode()));
      case READ_DIRECTORIES ->
          reply.getReadDirectories().getLeasedList().stream()
              .map(item -> Name.listing(item.getDirectory().getInode()))
              .toList();
      case WALK -> walked(request.getWalk(), reply.getWalk().getFoundList());
      // A change has waited for earlier ones in lockd.
      default -> hasChanged(request, reply) ? List.of() : named(request);
    };
  }

  private static List<Name> walked(Walk walk, List<Attributes> found) {
    List<Name> names = new ArrayList<>();
    for (int i = 0; i < walk.getNamesCount() && i <= found.size(); i++) {
      names.add(new Name(i == 0 ? walk.getInode() : found.get(i - 1).getInode(), walk.getNames(i)));
    }
    return names;
  }

  private static List<Name> named(Request request) {
    return switch (request.getBodyCase()) {
      case CREATE_INODE ->
          List.of(
              new Name(request.getCreateInode().getParent(), request.getCreateInode().getName()));
      case REMOVE_ENTRY ->
          List.of(
              new Name(request.getRemoveEntry().getParent(), request.getRemoveEntry().getName()));
      case LINK_INODE ->
          List.of(
              new Name(request.getLinkInode().getNewParent(), request.getLinkInode().getNewName()));
      case RENAME_ENTRY -> {
        RenameEntry rename = request.getRenameEntry();
        yield List.of(
            new Name(rename.getParent(), rename.getName()),
            new Name(rename.getNewParent(), rename.getNewName()));
      }
      default -> List.of();
    };
  }
}
