package io.lockstep.fs.behind;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateInode;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * Keeps a copy of each file whose close(2) has returned before the cluster had it. If the file then
 * loses its name or bytes, for whatever reason, the copy is rescued (P58). Rescues run one at a
 * time.
 *
 * <p>Each byte of a copy is in the write buffer, too, which bounds the copies. Its extended
 * attributes were all queued, which bounds those (P18). Guarded by its concurrent map, and its
 * atomic and volatile fields.
 */
public final class ClosedCopies {
  private static final CompletableFuture<Void> DONE = CompletableFuture.completedFuture(null);

  /**
   * A closed file. Immutable.
   *
   * @param backlog knows the names of its directories that may be lost, too
   */
  public record Copy(
      CreateInode creation,
      Attributes attributes,
      QueuedXattrs xattrs,
      ByteString bytes,
      Backlog backlog) {
    private Copy with(Attributes newer, QueuedXattrs newerXattrs) {
      return new Copy(creation, newer, newerXattrs, bytes, backlog);
    }
  }

  /** A copy from a close, and the same with the attributes that were set since. Immutable. */
  private record Kept(Copy atClose, Copy now) {}

  /** By inode: the copy from the latest close. */
  private final Map<Long, Kept> copies = new ConcurrentHashMap<>();

  private final AtomicReference<CompletableFuture<Void>> lastRescue = new AtomicReference<>(DONE);
  private volatile Function<Copy, CompletableFuture<Void>> rescuer = _ -> DONE;

  ClosedCopies() {}

  /** Called once, before the first close. The rescuer must not block. */
  public void rescueWith(Function<Copy, CompletableFuture<Void>> next) {
    rescuer = next;
  }

  public void keep(Copy copy) {
    copies.put(copy.attributes.getInode(), new Kept(copy, copy));
  }

  /** A program of this mount has changed mode, owner or times, as many do after the close. */
  public void onAttributesSet(Attributes after) {
    update(after.getInode(), copy -> copy.with(after, copy.xattrs));
  }

  /** A program of this mount has made this change, which may be that of an extended attribute. */
  public void onChanged(long inode, ApplyChanges.ChangeOrBuilder change) {
    update(inode, copy -> copy.with(copy.attributes, copy.xattrs.after(change)));
  }

  private void update(long inode, UnaryOperator<Copy> change) {
    copies.computeIfPresent(inode, (_, kept) -> new Kept(kept.atClose, change.apply(kept.now)));
  }

  /** A program of this mount has removed the file, so nobody will miss it. */
  public void onUnlinked(long inode) {
    copies.remove(inode);
  }

  /** The file has arrived, or is lost. The result is completed when the copy is not needed. */
  public CompletableFuture<Void> end(Copy copy, boolean lost) {
    Kept kept = copies.get(copy.attributes.getInode());
    if (kept == null || !kept.atClose.equals(copy)) {
      return DONE;
    }
    if (!copies.remove(copy.attributes.getInode(), kept)) {
      // It has changed just now.
      return end(copy, lost);
    }
    return lost ? rescue(kept.now) : DONE;
  }

  private CompletableFuture<Void> rescue(Copy copy) {
    CompletableFuture<Void> rescued = new CompletableFuture<>();
    CompletableFuture<?> _ =
        lastRescue
            .getAndSet(rescued)
            .thenCompose(_ -> rescuer.apply(copy))
            .whenComplete((_, _) -> rescued.complete(null));
    return rescued;
  }

  /** Completed when the rescues so far have ended. */
  CompletableFuture<Void> allRescued() {
    return lastRescue.get();
  }
}
