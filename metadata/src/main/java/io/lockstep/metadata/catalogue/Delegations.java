package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.ApplyChangesReply;
import io.lockstep.wire.message.Delegate;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes which session holds which directory, and which inode numbers are reserved for it
 * (P18). Both are in the log's state, so a new leader knows them without a report. Immutable.
 */
public final class Delegations {
  /**
   * What a session holds. Immutable.
   *
   * @param count its delegations
   * @param nextInode the numbers from here up to, but without, {@code endInode} are reserved for it
   */
  record Account(long count, long nextInode, long endInode) {
    Account withCount(long newCount) {
      return new Account(newCount, nextInode, endInode);
    }

    Account withInodes(long next, long end) {
      return new Account(count, next, end);
    }

    boolean hasReserved(long inode) {
      return nextInode <= inode && inode < endInode;
    }
  }

  private Delegations() {}

  /** The delegation of a directory, or null. */
  public static @Nullable Delegation of(KvReader state, long directory) {
    byte[] value = state.get(Keys.of(Tables.DELEGATION, directory));
    if (value == null) {
      return null;
    }
    ByteBuffer row = ByteBuffer.wrap(value);
    return Delegation.newBuilder()
        .setDirectory(directory)
        .setSession(row.getLong())
        .setId(row.getLong())
        .build();
  }

  /** The delegations of these directories that other open sessions hold. */
  public static List<Delegation> ofOthers(
      KvReader state, long session, Collection<Long> directories) {
    List<Delegation> found = new ArrayList<>();
    for (long directory : directories) {
      Delegation held = of(state, directory);
      if (held != null && held.getSession() != session) {
        found.add(held);
      }
    }
    return ofOpenSessions(state, found);
  }

  /** Leaves out the delegations of courtesy states, for which nobody waits (P32). */
  static List<Delegation> ofOpenSessions(KvReader state, List<Delegation> all) {
    return all.isEmpty() ? all : all.stream().filter(each -> isOfOpenSession(state, each)).toList();
  }

  private static boolean isOfOpenSession(KvReader state, Delegation delegation) {
    return state.get(Keys.of(Tables.SESSION, delegation.getSession())) != null;
  }

  /**
   * For each session that holds any directory of the volume, one delegation that stands for all.
   */
  public static List<Delegation> inVolume(KvReader state, long volume) {
    return new Catalogue(state)
        .sessions().stream()
            .filter(session -> session.getVolume() == volume)
            .map(session -> Delegation.newBuilder().setSession(session.getSession()).build())
            .filter(all -> isHeld(state, all))
            .toList();
  }

  public static boolean isHeld(KvReader state, Delegation delegation) {
    if (!isOfOpenSession(state, delegation)) {
      return false;
    }
    return delegation.getDirectory() == 0
        ? account(state, delegation.getSession()).count() > 0
        : delegation.equals(of(state, delegation.getDirectory()));
  }

  /** Whether a session of another volume may yet create an inode of this number. */
  public static boolean isReservedOutside(KvReader state, long inode, long volume) {
    Catalogue catalogue = new Catalogue(state);
    return Stream.concat(catalogue.sessions().stream(), catalogue.courtesyStates().stream())
        .anyMatch(session ->
            session.getVolume() != volume
                && account(state, session.getSession()).hasReserved(inode));
  }

  /** The answer to a request that has to wait for these. It never leaves the master. */
  public static Reply inTheWay(List<Delegation> held) {
    return Replies.failure(ErrorCode.CONFLICT, "a mount has yet to send its changes").toBuilder()
        .addAllInTheWay(held)
        .build();
  }

  /** All directories that a request asks for. */
  public static List<Long> directories(Delegate asked) {
    return Stream.concat(Stream.of(asked.getDirectory()), asked.getAlsoList().stream()).toList();
  }

  /** The inodes that these changes make, in order. */
  public static List<Long> made(ApplyChanges changes) {
    return changes.getChangesList().stream()
        .filter(ApplyChanges.Change::hasCreateInode)
        .map(ApplyChanges.Change::getInode)
        .toList();
  }

  /** The changes without those that the log has skipped (P32). */
  public static ApplyChanges executed(ApplyChanges asked, ApplyChangesReply logged) {
    ApplyChanges.Builder executed = ApplyChanges.newBuilder();
    for (int index = 0; index < asked.getChangesCount(); index++) {
      if (!logged.getSkippedList().contains(index)) {
        executed.addChanges(asked.getChanges(index));
      }
    }
    return executed.build();
  }

  /** The replica set of the file that a change makes: the mount has chosen it already (P22). */
  public static long setOf(ApplyChanges.Change change, long firstOfVolume) {
    return change.getSet() == 0 ? firstOfVolume : change.getSet();
  }

  static Account account(KvReader state, long session) {
    byte[] value = state.get(Keys.of(Tables.DELEGATE, session));
    if (value == null) {
      return new Account(0, 0, 0);
    }
    ByteBuffer row = ByteBuffer.wrap(value);
    return new Account(row.getLong(), row.getLong(), row.getLong());
  }

  static void put(KvTransaction state, long session, Account account) {
    state.put(
        Keys.of(Tables.DELEGATE, session),
        Keys.numbers(account.count(), account.nextInode(), account.endInode()));
  }

  /** Gives a directory that no other session holds to this one. The higher id stays. */
  static void grant(KvTransaction state, long session, long directory, long id) {
    Delegation before = of(state, directory);
    if (before == null) {
      count(state, session, 1);
    }
    long newest = before == null ? id : Math.max(id, before.getId());
    byte[] key = Keys.of(Tables.DELEGATION, directory);
    // The rest of the row belongs to SeenNames.
    byte[] row = before == null ? new byte[2 * Long.BYTES] : state.get(key).clone();
    state.put(key, ByteBuffer.wrap(row).putLong(session).putLong(newest).array());
    state.put(Keys.of(Tables.DELEGATED_TO, session, directory), Keys.numbers(newest));
  }

  /**
   * Ends the session's delegation of a directory, unless it is newer than {@code id}.
   *
   * @param directory 0 = each that it holds
   */
  static void giveBack(KvTransaction state, long session, long directory, long id) {
    for (long each : directory == 0 ? directoriesOf(state, session) : List.of(directory)) {
      byte[] key = Keys.of(Tables.DELEGATED_TO, session, each);
      byte[] held = state.get(key);
      if (held != null && Keys.numberOr0(held) <= id) {
        state.delete(key);
        state.delete(Keys.of(Tables.DELEGATION, each));
        count(state, session, -1);
      }
    }
  }

  /** Passes all delegations and reserved numbers of a courtesy state to its reclaiming session. */
  static void move(KvTransaction state, long courtesyState, long reclaimer) {
    put(state, reclaimer, account(state, courtesyState));
    for (long directory : directoriesOf(state, courtesyState)) {
      state.delete(Keys.of(Tables.DELEGATED_TO, courtesyState, directory));
      grant(state, reclaimer, directory, 0);
    }
  }

  /** The directories of a reclaiming session that has yet to send its late changes (P32). */
  public static List<Long> inherited(KvReader state, long session) {
    SessionRecord reclaimer = new Catalogue(state).session(session);
    return reclaimer != null && reclaimer.getLate() ? directoriesOf(state, session) : List.of();
  }

  private static List<Long> directoriesOf(KvReader state, long session) {
    List<Long> directories = new ArrayList<>();
    state.scan(
        Keys.of(Tables.DELEGATED_TO, session),
        (key, _) -> directories.add(Keys.number(key, Keys.SECOND_ID)));
    return directories;
  }

  private static void count(KvTransaction state, long session, int more) {
    Account account = account(state, session);
    put(state, session, account.withCount(account.count() + more));
  }

  /** Ends all delegations of a session. Its reserved numbers are never used. */
  static void forget(KvTransaction state, long session) {
    giveBack(state, session, 0, Long.MAX_VALUE);
    state.delete(Keys.of(Tables.DELEGATE, session));
  }

  /**
   * Voids the reserved numbers of a volume. A snapshot has to keep rows for each new inode with a
   * number below its own. That is worth it only for the late changes of a courtesy state.
   */
  static void forgetInVolume(KvTransaction state, long volume) {
    for (SessionRecord session : new Catalogue(state).sessions()) {
      if (session.getVolume() == volume) {
        forget(state, session.getSession());
      }
    }
  }
}
