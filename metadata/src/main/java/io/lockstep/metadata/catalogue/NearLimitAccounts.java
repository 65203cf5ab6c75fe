package io.lockstep.metadata.catalogue;

import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.wire.message.AccountRoom;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.posix.AccountIds;
import io.lockstep.wire.posix.AccountIds.Kind;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/**
 * One pass over the accounts of a volume, in steps. It finds those with the least room, for the
 * mounts, and the fullest ones, for people. Its memory does not grow with the number of accounts.
 * Confined to its caller.
 */
public final class NearLimitAccounts {
  /** So many rooms by bytes, and as many by files, are told to the mounts by their account. */
  private static final int ROOMS_MAX = 64;

  private static final int FULLEST_MAX = 2000;

  /** For a leader that has finished no pass: mounts then ask about each account. */
  public static final List<AccountRoom> UNKNOWN_ROOMS =
      Stream.of(Kind.values())
          .map(kind -> AccountRoom.newBuilder().setAccount(kind.any()).setBytes(0).setFiles(0))
          .map(AccountRoom.Builder::build)
          .toList();

  private final List<AccountRow> fullest = new ArrayList<>();
  private final List<AccountRow> byBytes = new ArrayList<>();
  private final List<AccountRow> byFiles = new ArrayList<>();

  /** The least room among the accounts that have dropped out of those lists, by kind. */
  private final Map<Kind, Long> otherBytes = new EnumMap<>(Kind.class);

  private final Map<Kind, Long> otherFiles = new EnumMap<>(Kind.class);

  /** Told apart from the other users, because their default does not apply to root. */
  private AccountRow root = AccountRow.getDefaultInstance();

  private long nextAccount;

  /** Reads the next accounts. Returns whether the pass has ended. */
  public boolean step(Accounts accounts, int rowsMax) {
    List<AccountRow> rows = accounts.rows(nextAccount, rowsMax);
    for (AccountRow row : rows) {
      nextAccount = row.getAccount() + 1;
      if (row.getAccount() == Kind.USER.any()) {
        lower(otherBytes, row, Accounts::bytesLeft);
        lower(otherFiles, row, Accounts::filesLeft);
      } else if (Accounts.isLimited(row)) {
        fullest.add(row);
        byBytes.add(row);
        byFiles.add(row);
      }
    }
    root = accounts.row(Kind.USER.account(0));
    fullest.sort(Comparator.comparingDouble(Accounts::share).reversed());
    fullest.subList(Math.min(FULLEST_MAX, fullest.size()), fullest.size()).clear();
    trim(byBytes, otherBytes, Accounts::bytesLeft);
    trim(byFiles, otherFiles, Accounts::filesLeft);
    return rows.size() < rowsMax;
  }

  private static void trim(
      List<AccountRow> rows, Map<Kind, Long> others, ToLongFunction<AccountRow> left) {
    rows.removeIf(row -> left.applyAsLong(row) == Long.MAX_VALUE);
    rows.sort(Comparator.comparingLong(left));
    List<AccountRow> rest = rows.subList(Math.min(ROOMS_MAX, rows.size()), rows.size());
    rest.forEach(row -> lower(others, row, left));
    rest.clear();
  }

  private static void lower(
      Map<Kind, Long> others, AccountRow row, ToLongFunction<AccountRow> left) {
    others.merge(AccountIds.kind(row.getAccount()), left.applyAsLong(row), Math::min);
  }

  /** The limited accounts, the fullest first, without their paths. */
  public List<AccountRow> fullest() {
    return Collections.unmodifiableList(fullest);
  }

  /** No account has less room than this list says. It is never empty. */
  public List<AccountRoom> rooms() {
    Map<Long, AccountRoom> rooms = new TreeMap<>();
    for (List<AccountRow> rows : List.of(byBytes, byFiles, List.of(root))) {
      for (AccountRow row : rows) {
        long account = row.getAccount();
        rooms.put(account, room(account, Accounts.bytesLeft(row), Accounts.filesLeft(row)));
      }
    }
    for (Kind kind : Kind.values()) {
      long bytes = otherBytes.getOrDefault(kind, Long.MAX_VALUE);
      rooms.put(kind.any(), room(kind.any(), bytes, otherFiles.getOrDefault(kind, Long.MAX_VALUE)));
    }
    return List.copyOf(rooms.values());
  }

  private static AccountRoom room(long account, long bytes, long files) {
    AccountRoom.Builder room = AccountRoom.newBuilder().setAccount(account);
    if (bytes != Long.MAX_VALUE) {
      room.setBytes(bytes);
    }
    if (files != Long.MAX_VALUE) {
      room.setFiles(files);
    }
    return room.build();
  }
}
