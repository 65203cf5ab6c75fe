package io.lockstep.metadata.namespace;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import io.lockstep.core.Check;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.AccountRecord;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.message.FileAccounts;
import io.lockstep.wire.message.LedgerRecord;
import io.lockstep.wire.posix.AccountIds;
import io.lockstep.wire.posix.AccountIds.Kind;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads the accounts and limits of the users, groups and directories of one volume (P50). {@link
 * Ledger} writes them. Confined to one query or mutation.
 */
public final class Accounts {
  /** {@code LedgerRecord.counted_below} when the first count has ended. */
  static final long ALL_COUNTED = Long.MAX_VALUE;

  private static final long ROOT = Kind.USER.account(0);

  private final KvReader state;
  private final long volume;
  private @Nullable AccountRecord defaults;

  public Accounts(KvReader state, long volume) {
    this.state = state;
    this.volume = volume;
  }

  /** The volumes that have limits, or rows left of them. */
  public static List<Long> volumes(KvReader state) {
    List<Long> found = new ArrayList<>();
    state.scan(Keys.of(KeyLayout.LEDGER), (key, _) -> found.add(Keys.number(key, Keys.FIRST_ID)));
    return found;
  }

  /** The default instance if the volume has none. */
  LedgerRecord ledger() {
    return parse(LedgerRecord.parser(), state.get(KeyLayout.ledger(volume)));
  }

  /** Whether any user, group or directory has a limit. */
  public boolean areKept() {
    return ledger().getLimits() > 0;
  }

  /** Whether {@link AccountChanges#advance} has work. Until then, accounts may be too low. */
  public boolean needSteps() {
    byte[] row = state.get(KeyLayout.ledger(volume));
    LedgerRecord ledger = parse(LedgerRecord.parser(), row);
    return row != null
        && (ledger.getLimits() == 0
            || ledger.getWalking()
            || ledger.getCountedBelow() != ALL_COUNTED);
  }

  /** Whether any directory has a limit. */
  public boolean limitDirectories() {
    return ledger().getDirectories() > 0;
  }

  public long tagsVersion() {
    return ledger().getTagsVersion();
  }

  /** The default instance if there is none. */
  AccountRecord record(long account) {
    return parse(AccountRecord.parser(), state.get(KeyLayout.account(volume, account)));
  }

  public AccountRow row(long account) {
    return row(account, record(account));
  }

  private AccountRow row(long account, AccountRecord own) {
    boolean inherits = Kind.USER.has(account) && account != ROOT;
    if (inherits && defaults == null) {
      defaults = record(Kind.USER.any());
    }
    AccountRecord other = inherits ? defaults : own;
    return AccountRow.newBuilder()
        .setAccount(account)
        .setFiles(own.getFiles())
        .setBytes(own.getBytes())
        .setMaxFiles(own.getMaxFiles() == 0 ? other.getMaxFiles() : own.getMaxFiles())
        .setMaxBytes(own.getMaxBytes() == 0 ? other.getMaxBytes() : own.getMaxBytes())
        .setDirectory(own.getDirectory())
        .build();
  }

  /** Up to {@code max} accounts from this one on, without their paths. */
  public List<AccountRow> rows(long fromAccount, int max) {
    Map<Long, AccountRecord> found = new LinkedHashMap<>();
    state.scan(
        KeyLayout.account(volume, fromAccount),
        Keys.endOf(KeyLayout.accounts(volume)),
        (key, value) -> {
          found.put(Keys.number(key, Keys.SECOND_ID), parse(AccountRecord.parser(), value));
          return found.size() < max;
        });
    return found.entrySet().stream().map(each -> row(each.getKey(), each.getValue())).toList();
  }

  /** Those of these accounts that have a limit. */
  public List<AccountRow> limited(AccountIds ids) {
    return ids.all().stream().map(this::row).filter(Accounts::isLimited).toList();
  }

  public AccountRow withPath(AccountRow row) {
    Rows rows = new Rows(state);
    Inode directory = row.getDirectory() == 0 ? null : rows.inode(row.getDirectory());
    return directory == null ? row : row.toBuilder().setPath(rows.path(directory)).build();
  }

  /** The accounts in which the bytes of these files and segments count now. */
  public FileAccounts ofObjects(List<Long> objects) {
    Rows rows = new Rows(state);
    FileAccounts.Builder all = FileAccounts.newBuilder();
    for (long id : objects) {
      Inode object = rows.inode(id);
      Inode file = object == null ? null : rows.fileOf(object);
      if (file != null && !file.isSegment()) {
        all.addItemsBuilder().setInode(id).setUid(file.uid()).setGid(file.gid()).setTag(file.tag());
      }
    }
    return all.build();
  }

  public static boolean isLimited(AccountRow row) {
    return row.getMaxBytes() != 0 || row.getMaxFiles() != 0;
  }

  /** Negative beyond the limit, and {@link Long#MAX_VALUE} without one. */
  public static long bytesLeft(AccountRow row) {
    return row.getMaxBytes() == 0 ? Long.MAX_VALUE : row.getMaxBytes() - row.getBytes();
  }

  /** As {@link #bytesLeft}. */
  public static long filesLeft(AccountRow row) {
    return row.getMaxFiles() == 0 ? Long.MAX_VALUE : row.getMaxFiles() - row.getFiles();
  }

  /** The larger of the used shares of its two limits; 1 = full. */
  public static double share(AccountRow row) {
    return Math.max(
        row.getMaxBytes() == 0 ? 0 : (double) row.getBytes() / row.getMaxBytes(),
        row.getMaxFiles() == 0 ? 0 : (double) row.getFiles() / row.getMaxFiles());
  }

  /** Like {@code user 1000}, or {@code directory /physics} for a row with its path. */
  public static String describe(AccountRow row) {
    long account = row.getAccount();
    return switch (AccountIds.kind(account)) {
      case USER -> "user " + AccountIds.number(account);
      case GROUP -> "group " + AccountIds.number(account);
      case DIRECTORY -> "directory " + row.getPath().toStringUtf8();
    };
  }

  private static <T> T parse(Parser<T> parser, byte @Nullable [] value) {
    try {
      return parser.parseFrom(value == null ? KeyLayout.NOTHING : value);
    } catch (InvalidProtocolBufferException e) {
      throw Check.unreachable("an account does not parse: %s", e.getMessage());
    }
  }
}
