package io.lockstep.fs.handover;

import io.lockstep.core.Checksums;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;

/**
 * Gives a request its effect once, however many processes serve it. Appends and changes of names
 * are noted in the slot before they are sent. All other requests can simply be repeated. Confined
 * to the thread of its slot.
 */
final class ExactlyOnce {
  private final RequestSlot slot;

  /** Whether the noted change is of an earlier process. */
  private boolean inherited;

  private Runnable closeSequence = () -> {};

  ExactlyOnce(RequestSlot slot) {
    this.slot = slot;
  }

  /**
   * Keeps the master from forgetting its answer to the change that an earlier process has noted.
   */
  void inherit(MasterClient master) {
    long sequence = slot.sequence.get();
    inherited = sequence != 0;
    if (inherited && slot.origin.get() == master.origin()) {
      master.inheritSequence(sequence);
      closeSequence = () -> master.closeSequence(sequence);
    }
  }

  /**
   * Numbers a change. If an earlier process has sent it, it gets the same number, and so the first
   * answer (P11).
   */
  Request number(MasterClient master, Request change) throws Outcome {
    int checksum = checksum(change.toBuilder());
    boolean repeated = inherited && (slot.checksum.get() == checksum || isOtherTry(change));
    inherited = false;
    if (!repeated) {
      note(master, checksum);
    } else if (slot.origin.get() != master.origin()) {
      throw new Outcome(ErrorCode.IO_ERROR, "the session has ended that may have made this change");
    }
    return master.numbered(change, slot.sequence.get());
  }

  private static int checksum(Request.Builder same) {
    // Each process proposes other leases, and may derive the caller's rights in another way.
    if (same.hasSetAttributes()) {
      same.getSetAttributesBuilder().setCaller(Caller.getDefaultInstance());
    }
    return Checksums.crc32c(
        same.clearFoundNamesLease().clearFileLease().clearFileLeaseMode().build().toByteArray());
  }

  /** Each process decides anew whether it first tries a rename without replacing (P59). */
  private boolean isOtherTry(Request change) {
    if (!change.hasRenameEntry()) {
      return false;
    }
    Request.Builder other = change.toBuilder();
    other.getRenameEntryBuilder().setNoReplace(!change.getRenameEntry().getNoReplace());
    return checksum(other) == slot.checksum.get();
  }

  private void note(MasterClient master, int checksum) throws Outcome {
    slot.sequence.set(0);
    close();
    long sequence = master.tryOpenSequence();
    if (sequence == 0) {
      // The vfs tries again after this code.
      throw new Outcome(ErrorCode.CONFLICT, "too many requests of this session are open");
    }
    closeSequence = () -> master.closeSequence(sequence);
    slot.origin.set(master.origin());
    slot.checksum.set(checksum);
    slot.sequence.set(sequence);
  }

  /** The kernel has its answer, so the master may forget its own. */
  void close() {
    closeSequence.run();
    closeSequence = () -> {};
    inherited = false;
  }

  /**
   * Whether the bytes of an append are where an earlier process has sent them. If not, the next
   * append of the descriptor is noted: it goes to the present end, because another mount may have
   * written since.
   *
   * @throws Outcome if the file ends with a part of them, which must not be doubled
   */
  boolean wasAppended(OpenFile file, ByteBuffer bytes) throws Outcome {
    int length = bytes.remaining();
    if (slot.appendEnd.get() != 0) {
      ByteBuffer found = ByteBuffer.allocate(length);
      int count = file.content().read(slot.appendEnd.get() - length, found);
      if (count > 0 && found.slice(0, count).equals(bytes.slice().limit(count))) {
        if (count < length) {
          throw new Outcome(ErrorCode.IO_ERROR, "the end of an append was lost");
        }
        return true;
      }
      slot.appendEnd.set(0);
    }
    long request = slot.request.unique();
    file.descriptor()
        .onAppend(offset -> {
          // An append that has timed out may begin when the slot holds another request.
          if (slot.request.unique() == request) {
            slot.appendEnd.set(offset + length);
          }
        });
    return false;
  }
}
