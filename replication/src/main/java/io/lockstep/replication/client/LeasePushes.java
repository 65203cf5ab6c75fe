package io.lockstep.replication.client;

import io.lockstep.core.coverage.RareBranch;
import io.lockstep.replication.leases.PiggybackedLeases;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.Gather;
import io.lockstep.wire.message.AnswerQuery;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Glimpse;
import io.lockstep.wire.message.LeaseCleared;
import io.lockstep.wire.message.QueryLease;
import io.lockstep.wire.message.RecallLease;
import io.lockstep.wire.message.RecallNotMine;
import io.lockstep.wire.message.ReleaseClosed;
import io.lockstep.wire.message.ReleaseLease;
import io.lockstep.wire.message.ReleaseLeases;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Answers what lockd pushes about the leases of files. Confined to the replication agent.
 *
 * @param files finds a file that this mount knows, or returns null
 * @param open whether a file has a descriptor
 */
record LeasePushes(
    MountSession session,
    PiggybackedLeases rides,
    LongFunction<@Nullable FileWrites> files,
    LongPredicate open) {
  void onRecall(RecallLease recall) {
    FileWrites file = files.apply(recall.getInode());
    if (file != null && file.lease().onRecall(own(file, recall.getLease()), recall.getNow())) {
      return;
    }
    if (rides.onRecall(recall.getInode(), recall.getLease())) {
      // The grant is still on its way. Nothing was done under it, and nothing will be.
      ReleaseLease release =
          ReleaseLease.newBuilder()
              .setInode(recall.getInode())
              .setLease(recall.getLease())
              .setClean(true)
              .build();
      tell(Request.newBuilder().setReleaseLease(release).build());
      return;
    }
    tellNotMine(recall.getInode(), recall.getLease());
  }

  void onReleaseClosed(ReleaseClosed asked) {
    List<FileWrites> unused =
        asked.getInodesList().stream()
            .filter(inode -> !open.test(inode))
            .map(files::apply)
            .filter(Objects::nonNull)
            .toList();
    Request answer =
        Request.newBuilder()
            .setReleaseLeases(ReleaseLeases.newBuilder().setAnswers(asked.getId()))
            .build();
    Gather<Boolean> released = new Gather<>(unused.size(), _ -> tell(answer));
    for (int i = 0; i < unused.size(); i++) {
      Consumer<Boolean> part = released.part(i);
      unused.get(i).lease().letGo(() -> part.accept(true));
    }
  }

  void onCleared(LeaseCleared cleared) {
    // Its grant may still be on its way.
    rides.onRecall(cleared.getInode(), cleared.getLease());
    FileWrites file = files.apply(cleared.getInode());
    Runnable know = () -> tellNotMine(cleared.getInode(), cleared.getLease());
    if (file == null) {
      know.run();
    } else {
      file.onCleared(own(file, cleared.getLease()), know);
    }
  }

  private static long own(FileWrites file, long lease) {
    return file.lease().suspension().fromLockd(lease);
  }

  private void tellNotMine(long inode, long lease) {
    RecallNotMine notMine = RecallNotMine.newBuilder().setInode(inode).setLease(lease).build();
    tell(Request.newBuilder().setRecallNotMine(notMine).build());
  }

  void onQuery(QueryLease query) {
    AnswerQuery answer =
        AnswerQuery.newBuilder()
            .setInode(query.getInode())
            .setLease(query.getLease())
            .setQuery(query.getQuery())
            .build();
    Runnable reply = () -> tell(Request.newBuilder().setAnswerQuery(answer).build());
    FileWrites file = files.apply(query.getInode());
    if (file == null) {
      reply.run();
    } else if (isUnused(file) && file.lease().tryHandOver(own(file, query.getLease()))) {
      RareBranch.QUESTION_ENDS_LEASE.reach();
    } else if (query.hasGlimpse() && mayShow(file, query)) {
      Attributes held = file.buffer().withHeldValues(query.getGlimpse().getStored());
      Glimpse.Builder glimpse = query.getGlimpse().toBuilder().setHeld(held);
      tell(Request.newBuilder().setAnswerQuery(answer.toBuilder().setGlimpse(glimpse)).build());
    } else if (!file.lease().suspension().isSuspended()) {
      file.lease().demand().onQuery(own(file, query.getLease()), session.nowNs());
      if (file.lease().isRestless()) {
        file.onArrived();
      }
      // If the master is not told, the lease ends unclean, and lockd answers after settling.
      file.tellMaster(told -> {
        file.lease().demand().onAnswered();
        if (told) {
          reply.run();
        } else if (!file.lease().knows(own(file, query.getLease()))) {
          // This mount has dropped the grant, so nothing else would end that lease.
          onRecall(
              RecallLease.newBuilder()
                  .setInode(query.getInode())
                  .setLease(query.getLease())
                  .build());
        }
      });
    }
  }

  /** Whether the buffer alone has what a stat on this mount would show (P43). */
  private static boolean mayShow(FileWrites file, QueryLease query) {
    return file.lease().isUndisturbed(own(file, query.getLease()))
        && file.owner().outranks(query.getGlimpse().getStored())
        && file.buffer().doubtfulBytes() == 0
        && !file.piece().isPiece();
  }

  /** The release of a large file would make the question wait for syncs of its segments (P26). */
  private boolean isUnused(FileWrites file) {
    return !open.test(file.buffer().inode())
        && !file.firstLease().isAwaited()
        && !file.lease().isSegment()
        && !file.piece().isPiece();
  }

  /** Sends a message that may get lost: lockd repeats its questions. */
  private void tell(Request request) {
    session.ask(request, session.times().memberCallNs(), _ -> {});
  }
}
