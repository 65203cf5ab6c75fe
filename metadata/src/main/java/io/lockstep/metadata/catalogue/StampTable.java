package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Convert;
import io.lockstep.wire.DirectoryAges;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Tallies;
import io.lockstep.wire.message.DaemonMemory;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.DirectoryAge;
import io.lockstep.wire.message.LogStamp;
import io.lockstep.wire.message.NoteStamps;
import io.lockstep.wire.message.RegisterDaemonReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Tally;
import java.util.List;
import java.util.UUID;

/**
 * What the log remembers of each daemon's directory, and the comparison with what a daemon
 * remembers of the log (P30, P55). Confined to the user of its state.
 */
public record StampTable(KvReader state) {
  /** So many tallies of one operation are looked at. */
  private static final int TALLIES_MAX = 4096;

  /** The newest stamp; 0 = there was none. */
  public long number() {
    return Keys.numberOr0(state.get(Keys.of(Tables.STAMP)));
  }

  /** When a leader gave the newest stamp; 0 = not known. */
  public long timeMs() {
    return Keys.numberOr0(state.get(Keys.of(Tables.STAMP_TIME)));
  }

  /** Lower stamps are from before the last restore, so this log may not have given them. */
  public long restoredNumber() {
    return Keys.numberOr0(state.get(Keys.of(Tables.RESTORED_STAMP)));
  }

  /** The latest known state of a daemon's directory. All is 0 for an unknown daemon. */
  public DirectoryAge remembered(UUID daemon) {
    DaemonRecord record = new Catalogue(state).daemon(daemon);
    if (record == null) {
      return DirectoryAge.getDefaultInstance();
    }
    DirectoryAge age = Catalogue.read(DirectoryAge.parser(), state.get(key(daemon)));
    return age != null
        ? age
        : DirectoryAge.newBuilder().setIncarnation(record.getIncarnation()).build();
  }

  /**
   * Whether a daemon has seen more of the log than this state has. An old log that runs on
   * overtakes any number and index. But only that daemon can raise what the log has confirmed of
   * it.
   *
   * @param index of the last executed entry
   */
  public boolean isOlderThan(LogStamp seen, UUID daemon, long index) {
    boolean confirmedHere =
        seen.getNumber() >= restoredNumber() && new Catalogue(state).daemon(daemon) != null;
    return seen.getIndex() > index
        || seen.getNumber() > number()
        || Lineage.haveForked(Lineage.position(state, index), Lineage.position(seen))
        || (confirmedHere && seen.getConfirmed() > remembered(daemon).getStamp());
  }

  /** The refusal of a registration that shows the log or the directory to be old, or OK. */
  public Reply judge(UUID daemon, DaemonMemory memory, long index) {
    if (isOlderThan(memory.getLog(), daemon, index)) {
      return refusal(
          "the master runs from an old copy of its directory",
          RegisterDaemonReply.newBuilder().setOldLog(true));
    }
    DirectoryAge remembered = remembered(daemon);
    return DirectoryAges.isBehind(memory.getOwn(), remembered)
        ? refusal(
            "its directory is an old copy; lockstep doctor says whether it can be healed",
            RegisterDaemonReply.newBuilder().setRemembered(remembered))
        : Replies.OK;
  }

  private static Reply refusal(String text, RegisterDaemonReply.Builder details) {
    return Replies.failure(ErrorCode.CONFLICT, text).toBuilder().setRegisterDaemon(details).build();
  }

  static Reply note(KvTransaction state, NoteStamps note, long nowNs) {
    StampTable table = new StampTable(state);
    for (NoteStamps.Item item : note.getStoredList()) {
      UUID daemon = Convert.uuid(item.getDaemon());
      DirectoryAge age = table.remembered(daemon);
      if (age.getIncarnation() != 0 && item.getStamp() > age.getStamp()) {
        put(state, daemon, age.toBuilder().setStamp(item.getStamp()).build());
      }
    }
    if (note.getAdvance()) {
      state.put(Keys.of(Tables.STAMP), Keys.numbers(table.number() + 1));
      state.put(Keys.of(Tables.STAMP_TIME), Keys.numbers(nowNs / 1_000_000));
    }
    return Replies.OK;
  }

  /** Whether the log has accepted a newer run of that daemon, so that the tally cannot count. */
  public boolean isLate(Tally tally) {
    return tally.getDaemon().size() != 16
        || tally.getIncarnation() < remembered(Convert.uuid(tally.getDaemon())).getIncarnation();
  }

  /** Returns false if any of the tallies comes too late. */
  static boolean tryNote(KvTransaction state, List<Tally> tallies) {
    StampTable table = new StampTable(state);
    List<Tally> timely =
        tallies.stream().limit(TALLIES_MAX).filter(tally -> !table.isLate(tally)).toList();
    for (Tally tally : timely) {
      UUID daemon = Convert.uuid(tally.getDaemon());
      DirectoryAge age = table.remembered(daemon);
      if (tally.getBatches() > age.getTally() && Tallies.isOf(tally, age)) {
        put(state, daemon, age.toBuilder().setTally(tally.getBatches()).build());
      }
    }
    return timely.size() == tallies.size();
  }

  /** A run may register again, with a message that is older than its last tally. */
  static void onRegistered(KvTransaction state, UUID daemon, DirectoryAge own) {
    DirectoryAge known = new StampTable(state).remembered(daemon);
    boolean outdated =
        own.getIncarnation() == known.getIncarnation() && own.getTally() < known.getTally();
    put(state, daemon, outdated ? own.toBuilder().setTally(known.getTally()).build() : own);
  }

  /** A restored log goes on at {@code number}, which is above all that a daemon can have. */
  static void onRestore(KvTransaction state, long number) {
    state.put(Keys.of(Tables.STAMP), Keys.numbers(number));
    state.put(Keys.of(Tables.RESTORED_STAMP), Keys.numbers(number));
    state.delete(Keys.of(Tables.STAMP_TIME));
  }

  static void put(KvTransaction state, UUID daemon, DirectoryAge age) {
    state.put(key(daemon), age.toByteArray());
  }

  static void forget(KvTransaction state, UUID daemon) {
    state.delete(key(daemon));
  }

  private static byte[] key(UUID daemon) {
    return Keys.of(Tables.DIRECTORY_AGE, daemon);
  }
}
