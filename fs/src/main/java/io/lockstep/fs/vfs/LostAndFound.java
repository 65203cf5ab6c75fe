package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.Backlog;
import io.lockstep.fs.behind.ClosedCopies.Copy;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.handles.OpenInodes;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.FindPaths;
import io.lockstep.wire.message.LinkInode;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.SetXattr;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the copy of a closed file as {@code lost+found/UID/PATH} (P58). UID is the user who has
 * created the file, and PATH is its path in the volume.
 *
 * <p>The copy is a temporary file until it is durable, so a failure leaves no part of it. Where a
 * name is taken, or belongs to a directory that is not safe, NAME-2 is used, then NAME-3.
 *
 * <p>A copy that finds no room waits for it, and holds up no call meanwhile.
 *
 * <p>Guarded by its semaphore and its atomic field.
 */
final class LostAndFound {
  private static final Logger LOG = LoggerFactory.getLogger(LostAndFound.class);
  private static final ByteString TOP = ByteString.copyFromUtf8("lost+found");
  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final int TOP_MODE = 0755;
  private static final int PRIVATE_MODE = 0700;
  private static final int PERMISSIONS = 0777;
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(200);

  /** Tries that have only waited for the cluster in vain do not count. */
  private static final int FAILURES_MAX = 16;

  private static final long ROOM_PAUSE_NS = TimeUnit.SECONDS.toNanos(5);

  /** So many closed files can be unsent at once. No more follow while the disks are full. */
  private static final int WAITING_MAX = 256;

  private final Semaphore places = new Semaphore(WAITING_MAX);
  private final AtomicReference<CompletableFuture<Void>> lastWaiting =
      new AtomicReference<>(CompletableFuture.completedFuture(null));

  private final MasterCalls master;
  private final Lookups lookups;
  private final NameChanges changes;
  private final Opener opener;
  private final OpenInodes openInodes;

  LostAndFound(
      MasterCalls master,
      Lookups lookups,
      NameChanges changes,
      Opener opener,
      OpenInodes openInodes) {
    this.master = master;
    this.lookups = lookups;
    this.changes = changes;
    this.opener = opener;
    this.openInodes = openInodes;
  }

  /** The result is completed when the copy is stored, or the mount cannot write it now. */
  CompletableFuture<Void> begin(Copy copy, long root) {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    start(
        ended,
        () -> {
          if (!tryStore(copy, root)) {
            queue(copy, root);
          }
        });
    return ended;
  }

  boolean awaitsRoom() {
    return places.availablePermits() < WAITING_MAX;
  }

  /** Only the first in the queue tries again. */
  private void queue(Copy copy, long root) {
    long inode = copy.attributes().getInode();
    if (!places.tryAcquire()) {
      LOG.error("inode {} is lost, and too many copies wait for room in lost+found", inode);
      return;
    }
    LOG.warn("a copy of inode {} waits for room in lost+found: delete some files", inode);
    CompletableFuture<Void> ended = new CompletableFuture<>();
    Runnable retry =
        () -> {
          try {
            while (!tryStore(copy, root)) {
              master.threads().pause(ROOM_PAUSE_NS);
            }
          } finally {
            places.release();
          }
        };
    CompletableFuture<?> _ = lastWaiting.getAndSet(ended).thenRun(() -> start(ended, retry));
  }

  private void start(CompletableFuture<Void> ended, Runnable work) {
    Runnable rescue =
        () -> {
          try {
            work.run();
          } finally {
            ended.complete(null);
          }
        };
    master.threads().starter().accept("lost-and-found", rescue);
  }

  /** False if the copy lacks room. Otherwise it is stored, or never will be. */
  private boolean tryStore(Copy copy, long root) {
    long inode = copy.attributes().getInode();
    for (int failures = 0; ; ) {
      try {
        store(copy, root);
        LOG.warn("a copy of inode {} is in lost+found", inode);
        return true;
      } catch (Outcome e) {
        boolean away = isOutage(e.code());
        failures += away ? 0 : 1;
        if (failures == FAILURES_MAX || openInodes.isClosed()) {
          LOG.error("inode {} is lost, and lost+found takes no copy: {}", inode, e.getMessage());
          return true;
        }
        if (e.code() == ErrorCode.NO_SPACE) {
          return false;
        }
        if (away) {
          master.threads().pause(PAUSE_NS);
        }
      }
    }
  }

  private static boolean isOutage(ErrorCode code) {
    return switch (code) {
      case TIMED_OUT, LEASE_TIMEOUT, DISCONNECTED, BUSY, SET_CLOSED, NOT_ENOUGH_REPLICAS -> true;
      default -> false;
    };
  }

  private void store(Copy copy, long root) throws Outcome {
    OpenFile file =
        opener.createOwn(
            creation(root, FileType.REGULAR, ROOT).setTemporary(true).setOpen(true).build());
    try {
      fill(file, copy);
      setXattrs(file.inode(), copy);
      Caller user = copy.creation().getCaller();
      long directory = directory(root, TOP, ROOT, TOP_MODE, found -> isSafeTop(found, user));
      for (ByteString name : directoriesOf(copy)) {
        directory = directory(directory, name, user, PRIVATE_MODE, found -> isPrivate(found, user));
      }
      link(file.inode(), directory, copy.creation().getName());
    } finally {
      opener.leave(file);
    }
  }

  private static CreateInode.Builder creation(long parent, FileType type, Caller owner) {
    return CreateInode.newBuilder()
        .setParent(parent)
        .setType(type)
        .setCaller(Caller.newBuilder().setUid(owner.getUid()).setGid(owner.getGid()))
        .setRescue(true);
  }

  private static void fill(OpenFile file, Copy copy) throws Outcome {
    if (!copy.bytes().isEmpty()) {
      // As the pages of a mapping are, because no quota refuses those.
      file.content().writeMapped(0, copy.bytes().asReadOnlyByteBuffer(), false, file.descriptor());
    }
    Attributes closed = copy.attributes();
    SetAttributes.Builder set =
        SetAttributes.newBuilder()
            .setInode(file.inode())
            .setUid(closed.getUid())
            .setGid(closed.getGid())
            .setMode(closed.getMode() & PERMISSIONS)
            .setAccessAcl(closed.getAccessAcl())
            .setAtime(closed.getAtime())
            .setMtime(closed.getMtime());
    file.content().setAttributes(set.build(), file.descriptor());
    file.content().fsync(file.descriptor(), true);
  }

  private void setXattrs(long inode, Copy copy) throws Outcome {
    for (Map.Entry<ByteString, ByteString> xattr : copy.xattrs().values().entrySet()) {
      SetXattr.Builder set =
          SetXattr.newBuilder().setInode(inode).setName(xattr.getKey()).setValue(xattr.getValue());
      try {
        changes.send(Request.newBuilder().setSetXattr(set.setRescue(true)));
      } catch (Outcome e) {
        if (isOutage(e.code())) {
          throw e;
        }
        // The bytes matter more.
        LOG.warn("the copy in inode {} lacks an extended attribute: {}", inode, e.getMessage());
      }
    }
  }

  /** No other user can rename its entries, and this one can pass through it. */
  private static boolean isSafeTop(Attributes found, Caller user) {
    boolean own = found.getUid() == user.getUid();
    boolean open = (found.getMode() & 011) == 011 && found.getAccessAcl().isEmpty();
    return (found.getMode() & 022) == 0 && (own || (found.getUid() == 0 && open));
  }

  /** With an access control list, the group's bits are the mask, which limits all named entries. */
  private static boolean isPrivate(Attributes found, Caller user) {
    return found.getUid() == user.getUid() && (found.getMode() & 077) == 0;
  }

  /** The user's number, and then the path of the file's directory, as far as that is known. */
  private List<ByteString> directoriesOf(Copy copy) throws Outcome {
    Backlog.Way way = copy.backlog().wayTo(copy.creation().getParent());
    Request find =
        Request.newBuilder().setFindPaths(FindPaths.newBuilder().addInodes(way.from())).build();
    // This character set keeps every byte of a name.
    String path =
        Integer.toUnsignedString(copy.creation().getCaller().getUid())
            + "/"
            + master
                .ask(find)
                .getFindPaths()
                .getRows(0)
                .getPath()
                .toString(StandardCharsets.ISO_8859_1);
    Stream<ByteString> existing =
        Arrays.stream(path.split("/+"))
            .map(name -> ByteString.copyFrom(name, StandardCharsets.ISO_8859_1));
    return Stream.concat(existing, way.names().stream()).toList();
  }

  /** Finds a directory that is safe, or makes one. */
  private long directory(
      long parent, ByteString wanted, Caller owner, int mode, Predicate<Attributes> isSafe)
      throws Outcome {
    for (int number = 1; ; number++) {
      ByteString name = numbered(wanted, number);
      Attributes found = find(parent, name);
      if (found == null) {
        return make(creation(parent, FileType.DIRECTORY, owner).setName(name).setMode(mode));
      }
      if (found.getType() == FileType.DIRECTORY && isSafe.test(found)) {
        return found.getInode();
      }
    }
  }

  private long make(CreateInode.Builder asked) throws Outcome {
    Attributes made =
        changes.send(Request.newBuilder().setCreateInode(asked)).getCreateInode().getAttributes();
    if (made.getMode() != asked.getMode() || !made.getDefaultAcl().isEmpty()) {
      // It has inherited setgid, or access control lists.
      SetAttributes.Builder plain =
          SetAttributes.newBuilder()
              .setInode(made.getInode())
              .setMode(asked.getMode())
              .setAccessAcl(ByteString.EMPTY)
              .setDefaultAcl(ByteString.EMPTY);
      changes.send(Request.newBuilder().setSetAttributes(plain));
    }
    return made.getInode();
  }

  private void link(long inode, long directory, ByteString wanted) throws Outcome {
    int number = 1;
    while (find(directory, numbered(wanted, number)) != null) {
      number++;
    }
    LinkInode.Builder link =
        LinkInode.newBuilder()
            .setInode(inode)
            .setNewParent(directory)
            .setNewName(numbered(wanted, number))
            .setRescue(true);
    changes.send(Request.newBuilder().setLinkInode(link));
  }

  private @Nullable Attributes find(long directory, ByteString name) throws Outcome {
    try {
      return lookups.lookup(directory, name);
    } catch (Outcome e) {
      if (e.code() == ErrorCode.NOT_FOUND) {
        return null;
      }
      throw e;
    }
  }

  private static ByteString numbered(ByteString name, int number) {
    ByteString suffix = ByteString.copyFromUtf8(number == 1 ? "" : "-" + number);
    return name.substring(0, Math.min(name.size(), Limits.NAME_BYTES_MAX - suffix.size()))
        .concat(suffix);
  }
}
