package io.lockstep.fs.behind;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateInode;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;

/**
 * Keeps a copy of each file whose close(2) has returned before the cluster had it. If the file then
 * loses its name or bytes, for whatever reason, the copy is rescued (P58). Rescues run one at a
 * time.
 *
 * <p>Each byte of a copy is in the write buffer, too, which bounds the copies. Guarded by its
 * concurrent map, and its atomic and volatile fields.
 */
public final class ClosedCopies {
  private static final CompletableFuture<Void> DONE = CompletableFuture.completedFuture(null);

  /**
   * A file as it was at its close. Immutable.
   *
   * @param backlog knows the names of its directories that may be lost, too
   */
  public record Copy(
      CreateInode creation, Attributes attributes, ByteString bytes, Backlog backlog) {}

  /** By inode: the copy from the latest close. */
  private final Map<Long, Copy> copies = new ConcurrentHashMap<>();

  private final AtomicReference<CompletableFuture<Void>> lastRescue = new AtomicReference<>(DONE);
  private volatile Function<Copy, CompletableFuture<Void>> rescuer = _ -> DONE;

  ClosedCopies() {}

  /** Called once, before the first close. The rescuer must not block. */
  public void rescueWith(Function<Copy, CompletableFuture<Void>> next) {
    rescuer = next;
  }

  public void keep(Copy copy) {
    copies.put(copy.attributes.getInode(), copy);
  }

  /** A program of this mount has removed the file, so nobody will miss it. */
  public void onUnlinked(long inode) {
    copies.remove(inode);
  }

  /** The file has arrived, or is lost. The result is completed when the copy is not needed. */
  public CompletableFuture<Void> end(Copy copy, boolean lost) {
    if (!copies.remove(copy.attributes.getInode(), copy) || !lost) {
      return DONE;
    }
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
