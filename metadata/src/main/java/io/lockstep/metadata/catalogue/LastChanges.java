package io.lockstep.metadata.catalogue;

import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.VolumeRecord;
import java.util.List;

/**
 * The last log entries that an automatic backup has to contain (P53). They are in the state from
 * feature level 7 on, so every leader knows what a stored backup lacks. Immutable.
 *
 * @param index of the last entry that changed anything worth a backup; 0 = none
 * @param urgentIndex of the last one that cannot wait for the hourly backup; 0 = none
 */
public record LastChanges(long index, long urgentIndex) {
  private static final byte[] ANY = Keys.of(Tables.LAST_CHANGE, 0);
  private static final byte[] URGENT = Keys.of(Tables.LAST_CHANGE, 1);

  private enum Need {
    /** An idle cluster logs it, too, or a restore makes no use of it. */
    NONE,
    /** The next hourly backup has it. */
    HOURLY,
    /**
     * The restore of an older backup would lack a volume, have one without replicas, or lose
     * snapshots.
     */
    URGENT
  }

  public static LastChanges of(KvReader state) {
    return new LastChanges(Keys.numberOr0(state.get(ANY)), Keys.numberOr0(state.get(URGENT)));
  }

  static void note(KvTransaction state, LogEntry entry, List<Reply> replies, long index) {
    if (entry.getVersion() < FeatureLevel.SEVENTH) {
      return;
    }
    boolean changed = false;
    for (int i = 0; i < replies.size(); i++) {
      Need need = need(entry.getOperations(i), replies.get(i));
      changed |= need != Need.NONE;
      if (need == Need.URGENT) {
        state.put(URGENT, Keys.numbers(index));
      }
    }
    if (changed) {
      state.put(ANY, Keys.numbers(index));
    }
  }

  private static Need need(LogOperation operation, Reply reply) {
    // The changes before a refused one have been made.
    if (!Replies.isOk(reply) && !operation.getMutation().hasApplyChanges()) {
      return Need.NONE;
    }
    return switch (operation.getBodyCase()) {
      case NOTE_STAMPS,
          OPEN_SESSION,
          END_SESSION,
          SET_RECLAIM_RIGHT,
          NOTE_WRITER,
          NOTE_IDENTITY,
          START_LOCKD,
          REGISTER_DAEMON,
          RECORD_EVENTS,
          NOTE_BACKUP,
          NOTE_MIRROR,
          INDEX_INODES,
          CONFIRM_DEAD,
          WAKE_DEAD ->
          Need.NONE;
      case MUTATION ->
          switch (operation.getMutation().getBodyCase()) {
            case MARK_READ, DELEGATE -> Need.NONE;
            default -> Need.HOURLY;
          };
      case PUBLISH_VOLUME, UNDELETE_VOLUME, FALL_BACK, GIVE_UP_SETS -> Need.URGENT;
      // A volume that waits for an undelete still has its replicas.
      case RETIRE_VOLUME ->
          reply.getVolume().getVolume().getState().equals(VolumeRecord.State.DELETING.name())
              ? Need.URGENT
              : Need.HOURLY;
      case ADVANCE_CLONE ->
          reply.getClone().getClone().getPhase() == CloneRecord.Phase.DONE
              ? Need.URGENT
              : Need.NONE;
      // A restored master takes the set over.
      case CHANGE_SET -> operation.getChangeSet().hasFoundHistory() ? Need.URGENT : Need.NONE;
      default -> Need.HOURLY;
    };
  }
}
