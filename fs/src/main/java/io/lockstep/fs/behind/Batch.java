package io.lockstep.fs.behind;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.ApplyChangesReply;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.posix.Inodes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes that travel in one message and one entry of the log. A batch is done when the master has
 * executed it, and the mount has the leases of its new files. Confined to the lock of its {@link
 * ChangeQueue} until it is sent; it does not change afterwards. Any thread may read its sets.
 */
final class Batch {
  /** An entry of a directory. */
  record Name(long directory, ByteString name) {}

  private static final Logger LOG = LoggerFactory.getLogger(Batch.class);
  private static final int CHANGES_MAX = 256;
  private static final int BYTES_MAX = 256 << 10;

  final long openedNs;

  /** The master's answer; null if the batch is lost. */
  final CompletableFuture<@Nullable ApplyChangesReply> answer = new CompletableFuture<>();

  /** True when it is done, false when it is lost. */
  final CompletableFuture<Boolean> done = new CompletableFuture<>();

  final List<ApplyChanges.Change> changes = new ArrayList<>();

  /** The directories that it changes or makes. Empty if it only gives delegations back. */
  final Set<Long> directories = ConcurrentHashMap.newKeySet();

  /** The inodes that it makes, or whose attributes it sets. */
  final Set<Long> inodes = ConcurrentHashMap.newKeySet();

  /** The names that it makes or removes. */
  final Set<Name> names = ConcurrentHashMap.newKeySet();

  /** The name of each directory that it makes, by its inode. */
  final Map<Long, Name> newDirectories = new ConcurrentHashMap<>();

  /** One for each new file. Completed when the file has its lease, or has lost its bytes. */
  final List<CompletableFuture<Void>> leases = new ArrayList<>();

  /** The late changes that the master has skipped (P32). Set before the answer is complete. */
  volatile List<ApplyChanges.Change> skipped = List.of();

  private int sizeBytes;

  Batch(long openedNs) {
    this.openedNs = openedNs;
  }

  void add(ApplyChanges.Change change) {
    changes.add(change);
    sizeBytes += change.getSerializedSize();
    if (change.hasCreateInode()) {
      inodes.add(change.getInode());
      Name name = new Name(change.getCreateInode().getParent(), change.getCreateInode().getName());
      names.add(name);
      if (change.getCreateInode().getType() == FileType.DIRECTORY) {
        newDirectories.put(change.getInode(), name);
      }
    } else if (change.hasRemoveEntry()) {
      names.add(new Name(change.getRemoveEntry().getParent(), change.getRemoveEntry().getName()));
    } else if (Inodes.changedBy(change) != 0) {
      inodes.add(Inodes.changedBy(change));
    }
  }

  /** The answer for the change that was just added; null if that is lost or skipped. */
  CompletableFuture<@Nullable ApplyChangesReply> answerToLast() {
    int index = changes.size() - 1;
    return answer.thenApply(
        reply -> reply == null || reply.getSkippedList().contains(index) ? null : reply);
  }

  /** Records what the master has skipped, so that programs hear of it. */
  void onSkipped(ApplyChangesReply reply, UnreportedLosses losses) {
    skipped = reply.getSkippedList().stream().map(changes::get).toList();
    reply.getNotReplacedList().forEach(losses::add);
    Set<Long> affected = new TreeSet<>();
    for (ApplyChanges.Change change : skipped) {
      if (change.hasRemoveEntry()) {
        affected.add(change.getRemoveEntry().getParent());
        losses.addSkippedRemoval(change.getRemoveEntry().getParent());
      } else if (change.hasCreateInode()) {
        affected.add(change.getCreateInode().getParent());
        losses.add(change.getCreateInode().getParent());
      } else {
        affected.add(Inodes.changedBy(change));
        losses.add(Inodes.changedBy(change));
      }
    }
    LOG.warn(
        "{} removals, {} new entries and {} changes of attributes are skipped, because another "
            + "mount has used their names while this one was away; check the inodes {}",
        skipped.stream().filter(ApplyChanges.Change::hasRemoveEntry).count(),
        skipped.stream().filter(ApplyChanges.Change::hasCreateInode).count(),
        skipped.stream().filter(change -> Inodes.changedBy(change) != 0).count(),
        affected);
  }

  /** The changes of this inode's attributes and extended attributes. */
  List<ApplyChanges.Change> changesOf(long inode) {
    return inodes.contains(inode)
        ? changes.stream().filter(change -> Inodes.changedBy(change) == inode).toList()
        : List.of();
  }

  boolean hasDroppedCreation() {
    return skipped.stream().anyMatch(ApplyChanges.Change::hasCreateInode);
  }

  boolean isFull() {
    return changes.size() >= CHANGES_MAX || sizeBytes >= BYTES_MAX;
  }

  /** The directories that it changes, and the inodes whose attributes it sets. */
  Stream<Long> concerned() {
    return Stream.concat(
        directories.stream(), changes.stream().map(Inodes::changedBy).filter(inode -> inode != 0));
  }

  Request request() {
    return Request.newBuilder()
        .setApplyChanges(ApplyChanges.newBuilder().addAllChanges(changes))
        .build();
  }
}
