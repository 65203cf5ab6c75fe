package io.lockstep.metadata.server.names;

import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.catalogue.Delegations;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.ApplyChangesReply;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Asks lockd for the leases on the files and directories that a mount has made under its
 * delegations (P18). Immutable.
 */
final class ChangeLeases {
  private ChangeLeases() {}

  /**
   * @param changes which the log has executed
   * @param then gets the leases that could be granted at once; called on any thread
   */
  static void ask(
      Lockd lockd,
      long session,
      long firstSet,
      ApplyChanges changes,
      Consumer<ApplyChangesReply.Builder> then) {
    ApplyChangesReply.Builder reply = ApplyChangesReply.newBuilder();
    for (ApplyChanges.Change made : made(changes, FileType.DIRECTORY)) {
      if (lockd.tryGrantNames(session, made.getInode(), made.getLease())) {
        reply.addLeasedDirectories(made.getInode());
      }
    }
    List<ApplyChanges.Change> files = made(changes, FileType.REGULAR);
    if (files.isEmpty()) {
      then.accept(reply);
      return;
    }
    Map<Long, LeaseGrant> granted = new ConcurrentSkipListMap<>();
    AtomicInteger missing = new AtomicInteger(files.size());
    for (ApplyChanges.Change made : files) {
      Consumer<LeaseGrant> onAnswer =
          grant -> {
            if (grant.hasAttributes()) {
              granted.put(made.getInode(), grant);
            }
            if (missing.decrementAndGet() == 0) {
              granted.forEach(
                  (inode, its) -> reply.addFileLeasesBuilder().setInode(inode).setGrant(its));
              then.accept(reply);
            }
          };
      long set = Delegations.setOf(made, firstSet);
      lockd.tryGrant(session, made.getInode(), made.getLease(), LeaseMode.EXCLUSIVE, set, onAnswer);
    }
  }

  private static List<ApplyChanges.Change> made(ApplyChanges changes, FileType type) {
    return changes.getChangesList().stream()
        .filter(change -> change.getCreateInode().getType() == type)
        .toList();
  }
}
