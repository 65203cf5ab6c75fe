package io.lockstep.replication.writes;

import io.lockstep.replication.members.TransactionRunner;
import io.lockstep.replication.session.Counters;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SyncObjects;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Syncs the files of several callers with one request, for which a member can flush its disk once.
 * Each replica set has one request under way, and the files that arrive meanwhile go with the next.
 * A file for which that fails stays unsynced, so its caller can sync it alone to learn why.
 *
 * <p>Confined to the replication agent.
 */
public final class SharedSyncs {
  private static final int BATCH_MAX = 256;

  /**
   * @param writes how many writes of the file the members had received when it arrived
   */
  private record Waiter(FileWrites file, long writes, Runnable then) {
    long inode() {
      return file.buffer().inode();
    }
  }

  private final SharedWrites shared;

  /** For each set that has a request under way: the files that wait for the next. */
  private final Map<Long, ArrayDeque<Waiter>> waiting = new HashMap<>();

  public SharedSyncs(SharedWrites shared) {
    this.shared = shared;
  }

  /** Sends the buffer of a file, and tries to make its bytes durable. Then runs {@code then}. */
  public void trySync(FileWrites file, Runnable then) {
    file.writeBack()
        .flushDurably(file.buffer().lastWrite(), /* times= */ false, () -> onReceived(file, then));
  }

  private void onReceived(FileWrites file, Runnable then) {
    DurableWrites durable = file.cycles().durable();
    if (!durable.hasUnsynced()) {
      then.run();
      return;
    }
    long set = file.lease().file().set();
    boolean idle = !waiting.containsKey(set);
    waiting
        .computeIfAbsent(set, _ -> new ArrayDeque<>())
        .add(new Waiter(file, durable.done(), then));
    if (idle) {
      sendNext(set);
    }
  }

  private void sendNext(long set) {
    ArrayDeque<Waiter> line = waiting.get(set);
    if (line.isEmpty()) {
      waiting.remove(set);
      return;
    }
    List<Waiter> batch =
        Stream.generate(line::remove).limit(Math.min(line.size(), BATCH_MAX)).toList();
    Sync sync = new Sync(set, batch.stream().map(Waiter::inode).distinct().toList());
    shared.session().counters().add(Counters.Phase.SYNCS);
    shared
        .transactions()
        .run(
            set,
            sync,
            Payload.EMPTY,
            done -> {
              for (Waiter waiter : batch) {
                if (done.code().isOk() && !sync.skipped.contains(waiter.inode())) {
                  waiter.file.cycles().durable().onOwnSynced(waiter.writes);
                }
                waiter.then.run();
              }
              sendNext(set);
            });
  }

  /** A member skips an object of which it has no whole copy (I14). */
  private static final class Sync implements TransactionRunner.Message {
    private final SyncObjects.Builder objects;
    private final Set<Long> skipped = new HashSet<>();

    Sync(long set, List<Long> inodes) {
      this.objects = SyncObjects.newBuilder().setSet(set).addAllInodes(inodes);
    }

    @Override
    public Request request(long epoch, List<Integer> absent) {
      return Request.newBuilder().setSyncObjects(objects.setEpoch(epoch)).build();
    }

    @Override
    public void onReply(Reply reply) {
      skipped.addAll(reply.getSyncObjects().getSkippedList());
    }
  }
}
