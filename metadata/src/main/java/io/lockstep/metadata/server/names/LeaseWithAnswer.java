package io.lockstep.metadata.server.names;

import io.lockstep.lockd.server.Lockd;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.Request;
import java.util.function.Consumer;

/** Asks lockd for the lease that a client would like to get with another answer. Immutable. */
final class LeaseWithAnswer {
  private LeaseWithAnswer() {}

  /**
   * Asks for the lease that the request proposes on the file that it creates or opens.
   *
   * @param then gets the lease, or the default instance if it cannot be granted at once; called on
   *     any thread
   */
  static void ask(Lockd lockd, Request request, Attributes file, Consumer<LeaseGrant> then) {
    boolean wanted = request.getFileLease() != 0 && request.getSession() != 0;
    if (!wanted || file.getType() != FileType.REGULAR || file.getSet() == 0) {
      then.accept(LeaseGrant.getDefaultInstance());
      return;
    }
    lockd.tryGrant(
        request.getSession(),
        file.getInode(),
        request.getFileLease(),
        request.getFileLeaseMode(),
        file.getSet(),
        then);
  }
}
