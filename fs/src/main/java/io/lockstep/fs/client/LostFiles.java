package io.lockstep.fs.client;

import com.google.protobuf.ByteString;
import io.lockstep.core.Limits;
import io.lockstep.replication.client.ReplicationClient;
import io.lockstep.replication.losses.LostWrites;
import io.lockstep.replication.session.Waits;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.FindPaths;
import io.lockstep.wire.message.FindPathsReply;
import io.lockstep.wire.message.LostFile;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Asks the master for the paths of the files in {@link LostWrites}, so that {@code doctor} can name
 * them. Ends the records of files that no longer exist, whichever mount has deleted them (P45).
 * Guarded by its atomic fields.
 */
final class LostFiles {
  private static final int ASKED_MAX = 256;
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(5);
  private static final ByteString SLASH = ByteString.copyFromUtf8("/");

  private final Peer master;
  private final ReplicationClient files;
  private final LostWrites lost;
  private final long root;
  private final AtomicBoolean asking = new AtomicBoolean();

  /** Those of the last look that still had a name. */
  private volatile List<LostFile> named = List.of();

  /**
   * @param root the mounted directory
   */
  LostFiles(Peer master, ReplicationClient files, long root) {
    this.master = master;
    this.files = files;
    this.lost = files.lostWrites();
    this.root = root;
  }

  /** The first files that have a record and a name. */
  List<LostFile> describe() {
    return named.stream()
        .filter(file -> lost.find(file.getInode()) != null)
        .limit(Limits.LOST_FILES_NAMED_MAX)
        .toList();
  }

  /** Called after each renewal. Sends nothing while no file has a record. */
  void maybeLook() {
    if (!lost.isEmpty() && asking.compareAndSet(false, true)) {
      look(() -> asking.set(false));
    }
  }

  /** Looks again, and waits. False only if all files that have a record are deleted. */
  boolean mayHaveNamed(Waits waits) {
    if (lost.isEmpty()) {
      return false;
    }
    boolean seesAll = lost.inodes(ASKED_MAX).size() < ASKED_MAX;
    CompletableFuture<Void> answered = new CompletableFuture<>();
    look(() -> answered.complete(null));
    return !waits.await(answered, ASK_NS) || !seesAll || !describe().isEmpty();
  }

  private void look(Runnable then) {
    List<Long> inodes = lost.inodes(ASKED_MAX);
    // The master may not have heard of a new file yet.
    List<Long> inUse = inodes.stream().filter(files::hasState).toList();
    FindPaths.Builder find = FindPaths.newBuilder().addInodes(root).addAllInodes(inodes);
    master.call(
        Request.newBuilder().setFindPaths(find).build(),
        ASK_NS,
        (reply, payload) -> {
          payload.release();
          onAnswer(inodes, inUse, reply);
          then.run();
        });
  }

  private void onAnswer(List<Long> inodes, List<Long> inUse, Reply reply) {
    List<FindPathsReply.Row> rows = reply.getFindPaths().getRowsList();
    if (!Replies.isOk(reply) || rows.isEmpty()) {
      named = inodes.stream().map(inode -> LostFile.newBuilder().setInode(inode).build()).toList();
      return;
    }
    List<LostFile> found = new ArrayList<>();
    for (int i = 1; i < rows.size(); i++) {
      long inode = inodes.get(i - 1);
      FindPathsReply.Row row = rows.get(i);
      if (row.getVolume() == 0 && !inUse.contains(inode)) {
        lost.end(inode);
      } else if (!row.getPath().isEmpty()) {
        ByteString path = below(rows.getFirst().getPath(), row.getPath());
        found.add(LostFile.newBuilder().setInode(inode).setPath(path).build());
      }
    }
    named = List.copyOf(found);
  }

  /** The path from that directory on; empty if the path leads elsewhere. */
  private static ByteString below(ByteString directory, ByteString path) {
    ByteString prefix = directory.equals(SLASH) ? SLASH : directory.concat(SLASH);
    return path.startsWith(prefix) ? path.substring(prefix.size()) : ByteString.EMPTY;
  }
}
