package io.lockstep.wire.posix;

import io.lockstep.wire.message.AttributesOrBuilder;
import io.lockstep.wire.message.Caller;
import java.util.List;

/**
 * The accounts in which an inode counts (P50): those of its user, its group and its tag. An account
 * is one number, with its kind in the top byte. Immutable.
 *
 * @param directory 0 = the inode has no tag
 */
public record AccountIds(long user, long group, long directory) {
  public static final AccountIds NONE = new AccountIds(0, 0, 0);

  private static final int KIND_SHIFT = 56;

  /** The highest number, which stands for all accounts of a kind. */
  private static final long ANY = (1L << KIND_SHIFT) - 1;

  /** What an account belongs to. Its code is stored. */
  public enum Kind {
    /** Numbered by uid. */
    USER(1),
    /** Numbered by gid. */
    GROUP(2),
    /** Numbered by tag. */
    DIRECTORY(3);

    private final long code;

    Kind(long code) {
      this.code = code;
    }

    public long account(long number) {
      return (code << KIND_SHIFT) | number;
    }

    /** Stands for the accounts of this kind that have no entry of their own. */
    public long any() {
      return account(ANY);
    }

    public boolean has(long account) {
      return account >>> KIND_SHIFT == code;
    }
  }

  public static AccountIds of(AttributesOrBuilder inode) {
    return of(inode.getUid(), inode.getGid(), inode.getTag());
  }

  public static AccountIds of(int uid, int gid, long tag) {
    return new AccountIds(
        Kind.USER.account(Integer.toUnsignedLong(uid)),
        Kind.GROUP.account(Integer.toUnsignedLong(gid)),
        tag == 0 ? 0 : Kind.DIRECTORY.account(tag));
  }

  /** Those of an inode that this caller creates in this directory. */
  public static AccountIds ofNew(Caller caller, AttributesOrBuilder parent) {
    return of(caller.getUid(), Inodes.groupOfNew(caller, parent), parent.getTag());
  }

  public static Kind kind(long account) {
    if (Kind.USER.has(account)) {
      return Kind.USER;
    }
    return Kind.GROUP.has(account) ? Kind.GROUP : Kind.DIRECTORY;
  }

  /** The uid, gid or tag. */
  public static long number(long account) {
    return account & ANY;
  }

  public AccountIds withTag(long tag) {
    return new AccountIds(user, group, tag == 0 ? 0 : Kind.DIRECTORY.account(tag));
  }

  public boolean has(long account) {
    return account == user || account == group || account == directory;
  }

  public List<Long> all() {
    if (user == 0) {
      return List.of();
    }
    return directory == 0 ? List.of(user, group) : List.of(user, group, directory);
  }
}
