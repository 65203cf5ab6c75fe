package io.lockstep.wire.posix;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntPredicate;

/**
 * A POSIX access control list, as in acl(5). Three of its entries are also the permission bits of
 * the mode: the owner, the mask (without a mask, the owning group), and others.
 *
 * <pre>
 *   version 4 | for each entry: tag 2 | rights 2 | id 4          little-endian
 * </pre>
 *
 * <p>Immutable.
 */
final class Acl {
  /** Lists travel with the attributes, in each listing and lease. */
  static final int ENTRIES_MAX = 64;

  private static final int VERSION = 2;
  private static final int ENTRY_BYTES = 8;
  private static final int ALL_RIGHTS = 7;

  private static final int OWNER = 1;
  private static final int USER = 2;
  private static final int OWNING_GROUP = 4;
  private static final int GROUP = 8;
  private static final int MASK = 16;
  private static final int OTHERS = 32;
  private static final int NAMED = USER | GROUP;

  private record Entry(int tag, int rights, int id) {}

  private final List<Entry> entries = new ArrayList<>();

  /**
   * @param bytes not empty, and accepted by {@link #check}
   */
  Acl(ByteString bytes) {
    ByteBuffer in = reader(bytes).position(Integer.BYTES);
    while (in.hasRemaining()) {
      entries.add(new Entry(in.getShort(), in.getShort(), in.getInt()));
    }
  }

  private static ByteBuffer reader(ByteString bytes) {
    return bytes.asReadOnlyByteBuffer().slice().order(ByteOrder.LITTLE_ENDIAN);
  }

  /** OK for a valid list, and for no bytes at all. */
  static ErrorCode check(ByteString bytes) {
    if (bytes.isEmpty()) {
      return ErrorCode.OK;
    }
    if (bytes.size() % ENTRY_BYTES != Integer.BYTES
        || reader(bytes).getInt() != VERSION
        || !new Acl(bytes).isValid()) {
      return ErrorCode.INVALID_ARGUMENT;
    }
    return bytes.size() / ENTRY_BYTES > ENTRIES_MAX ? ErrorCode.NO_SPACE : ErrorCode.OK;
  }

  /** Tags rise, only named entries repeat, and those need a mask. */
  private boolean isValid() {
    int tags = 0;
    int last = 0;
    for (Entry entry : entries) {
      boolean fits =
          (entry.tag & NAMED) != 0 ? entry.tag >= last && entry.id != -1 : entry.tag > last;
      if (!fits || Integer.bitCount(entry.tag) != 1 || (entry.rights & ~ALL_RIGHTS) != 0) {
        return false;
      }
      last = entry.tag;
      tags |= last;
    }
    int needed = OWNER | OWNING_GROUP | ((tags & NAMED) != 0 ? MASK : 0);
    return last == OTHERS && (tags & needed) == needed;
  }

  /** The permission bits that it stands for. */
  int mode() {
    int last = entries.size() - 1;
    return entries.getFirst().rights << 6
        | entries.get(last - 1).rights << 3
        | entries.get(last).rights;
  }

  int owningGroupRights() {
    return entries.stream()
        .filter(entry -> entry.tag == OWNING_GROUP)
        .findAny()
        .orElseThrow()
        .rights;
  }

  /** The access list of an inode with this mode; empty if the mode alone says as much. */
  ByteString withMode(int mode) {
    if (entries.get(entries.size() - 2).tag != MASK) {
      return ByteString.EMPTY;
    }
    ByteBuffer out =
        ByteBuffer.allocate(Integer.BYTES + entries.size() * ENTRY_BYTES)
            .order(ByteOrder.LITTLE_ENDIAN)
            .putInt(VERSION);
    for (Entry entry : entries) {
      int rights =
          switch (entry.tag) {
            case OWNER -> mode >> 6;
            case MASK -> mode >> 3;
            case OTHERS -> mode;
            default -> entry.rights;
          };
      out.putShort((short) entry.tag).putShort((short) (rights & ALL_RIGHTS)).putInt(entry.id);
    }
    return ByteString.copyFrom(out.flip());
  }

  /** Whether a caller other than the owner has all these rights. Those of groups do not add up. */
  boolean grants(int uid, IntPredicate inGroup, int owningGroup, int wanted) {
    int mask = mode() >> 3;
    boolean member = false;
    for (Entry entry : entries) {
      boolean enough = (entry.rights & mask & wanted) == wanted;
      if (entry.tag == USER && entry.id == uid) {
        return enough;
      }
      if ((entry.tag == GROUP || entry.tag == OWNING_GROUP)
          && inGroup.test(entry.tag == GROUP ? entry.id : owningGroup)) {
        if (enough) {
          return true;
        }
        member = true;
      }
    }
    return !member && (mode() & wanted) == wanted;
  }
}
