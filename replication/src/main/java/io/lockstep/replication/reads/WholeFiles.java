package io.lockstep.replication.reads;

import io.lockstep.core.Limits;
import io.lockstep.core.Member;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.members.Members;
import io.lockstep.replication.members.SetView;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.ReadBundle;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.ReadObject;
import io.lockstep.wire.message.ReadObjects;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Fetches small files into the cache before programs read them, with one message for each replica
 * set (P20). A file that fails is left to its real read. Immutable.
 */
public final class WholeFiles {
  /** How long the caller waits. Bytes that come later still reach the cache. */
  private static final long PATIENCE_NS = TimeUnit.MILLISECONDS.toNanos(300);

  /** A file as it was when its bytes were asked for. */
  private record Asked(FileReads file, long lease, long version, int sizeBytes) {}

  private final MountSession session;
  private final Members members;
  private final CoherenceRules rules;

  public WholeFiles(MountSession session, Members members, CoherenceRules rules) {
    this.session = session;
    this.members = members;
    this.rules = rules;
  }

  /** Fetches those of the files that are leased and small. Blocks the caller for a moment. */
  public void fetch(List<FileReads> files) {
    Map<Long, List<FileReads>> bySet = new TreeMap<>();
    for (FileReads file : files) {
      bySet.computeIfAbsent(file.source().lease().file().set(), _ -> new ArrayList<>()).add(file);
    }
    List<CompletableFuture<Void>> fetches = new ArrayList<>();
    bySet.forEach((set, ofSet) -> {
      CompletableFuture<Void> done = new CompletableFuture<>();
      fetches.add(done);
      session.run(() -> ask(members.configs().view(set), ofSet, () -> done.complete(null)));
    });
    session
        .waits()
        .await(CompletableFuture.allOf(fetches.toArray(CompletableFuture<?>[]::new)), PATIENCE_NS);
  }

  private void ask(SetView view, List<FileReads> files, Runnable then) {
    List<Asked> asked = new ArrayList<>();
    ReadObjects.Builder bundle = ReadObjects.newBuilder();
    ObjectContext.Builder context =
        ObjectContext.newBuilder().setSet(view.config().set()).setEpoch(view.config().epoch());
    for (FileReads file : files) {
      FileLease.ReadGrant held = file.source().lease().readable();
      WriteBuffer buffer = file.source().buffer();
      // First, so that a write from now on outdates what is fetched.
      long version = buffer.bytesVersion();
      int sizeBytes = buffer.unbuffered(0, Limits.AHEAD_FILE_BYTES_MAX + 1);
      boolean small = sizeBytes > 0 && sizeBytes <= Limits.AHEAD_FILE_BYTES_MAX;
      if (small && held != null && held.epoch() <= view.config().epoch()) {
        asked.add(new Asked(file, held.lease(), version, sizeBytes));
        bundle.addReads(
            ReadObject.newBuilder()
                .setContext(context.setInode(buffer.inode()))
                .setLength(sizeBytes));
      }
    }
    Member member = members.leastLoaded(view, Set.of());
    if (asked.isEmpty() || member == null) {
      then.run();
      return;
    }
    members.read(
        view,
        member.id(),
        Request.newBuilder().setReadObjects(bundle).build(),
        (reply, payload) -> {
          Map<Integer, byte[]> results = ReadBundle.results(reply, payload);
          session.run(() -> {
            keep(asked, results);
            then.run();
          });
        });
  }

  private void keep(List<Asked> all, Map<Integer, byte[]> results) {
    for (int i = 0; i < all.size(); i++) {
      Asked asked = all.get(i);
      byte[] bytes = results.get(i);
      FileLease.ReadGrant now = asked.file.source().lease().readable();
      // A shorter object ends in a hole, which the real read fills.
      if (bytes != null
          && bytes.length == asked.sizeBytes
          && rules.mayAnswer(asked.lease, now == null ? 0 : now.lease())) {
        asked.file.onWrittenWhole(asked.version, bytes);
        session.counters().add(Counters.Phase.FILES_FETCHED_AHEAD);
      }
    }
  }
}
