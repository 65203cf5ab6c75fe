package io.lockstep.metadata.server.names;

import io.lockstep.core.ErrorCode;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Delegations;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.SessionRecord;
import java.util.Iterator;
import java.util.List;
import java.util.function.Consumer;

/**
 * Prepares the queued changes that an heir sends late (P32). Other mounts have passed its
 * delegations meanwhile. So they first drop what they have cached of these directories, and report
 * their writes to the files that it removes. Immutable.
 */
record LateChanges(MasterContext context, Namespace namespace, Lockd lockd, long timeoutNs) {
  /** By any thread. {@code then} gets OK when the changes may go to the log. */
  void prepare(long session, ApplyChanges changes, Consumer<ErrorCode> then) {
    List<Long> directories = context.read(state -> inherited(state, session));
    if (directories == null || directories.isEmpty()) {
      then.accept(ErrorCode.OK);
      return;
    }
    lockd.recallNames(
        session,
        directories,
        timeoutNs,
        code -> awaitReports(session, changes.getChangesList().iterator(), code, then));
  }

  private static List<Long> inherited(KvReader state, long session) {
    SessionRecord heir = new Catalogue(state).session(session);
    return heir == null || heir.getLateSinceNs() == 0
        ? List.of()
        : Delegations.directoriesOf(state, session);
  }

  private void awaitReports(
      long session, Iterator<ApplyChanges.Change> rest, ErrorCode soFar, Consumer<ErrorCode> then) {
    while (soFar.isOk() && rest.hasNext()) {
      ApplyChanges.Change change = rest.next();
      Attributes file = context.read(state -> Delegations.fileRemovedBy(state, namespace, change));
      if (file != null && lockd.isHeldElsewhere(session, file.getInode())) {
        lockd.settleAttributes(
            session,
            file.getInode(),
            file.getSet(),
            timeoutNs,
            code -> awaitReports(session, rest, code, then));
        return;
      }
    }
    then.accept(soFar);
  }
}
