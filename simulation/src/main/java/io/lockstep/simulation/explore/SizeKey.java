package io.lockstep.simulation.explore;

import io.lockstep.core.Check;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.DirtyMark;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Builds the key of a {@link SizeWorld}. Tokens and cycles count only by their order, and mounts
 * and members have no names. So the number of states is finite, however often leases change hands.
 * Confined to its caller.
 */
final class SizeKey {
  /** Characters from here on stand for the number of a token or cycle. */
  private static final char SERIAL = 128;

  private static final char END_OF_PART = '\n';

  private final StringBuilder text = new StringBuilder(128);

  /** One bit for each such number that is still in use. */
  private long serials;

  SizeKey add(int small) {
    text.append((char) ('0' + small));
    return this;
  }

  SizeKey add(boolean flag) {
    return add(flag ? 1 : 0);
  }

  @SuppressWarnings("EnumOrdinal") // A key does not outlive its search.
  SizeKey add(Enum<?> constant) {
    return add(constant.ordinal());
  }

  SizeKey add(String bytes) {
    text.append(bytes).append(',');
    return this;
  }

  SizeKey add(List<String> contents) {
    add(contents.size());
    contents.forEach(this::add);
    return this;
  }

  SizeKey add(Token token) {
    return addSerial(token.sequence());
  }

  SizeKey add(@Nullable DirtyMark mark) {
    return mark == null ? add(false) : add(mark.token()).addSerial(mark.cycle());
  }

  /** A token that only refuses others: it counts by which of them are older. */
  SizeKey addFence(Token token) {
    return addRank(token.sequence());
  }

  /** The same, if it also matters whether one of them is equal. */
  SizeKey addNewest(Token token) {
    return addFence(token).addRank(token.sequence() + 1);
  }

  private SizeKey addSerial(long serial) {
    if (serial == 0) {
      return add(0);
    }
    serials |= 1L << serial;
    return addRank(serial);
  }

  private SizeKey addRank(long serial) {
    Check.that(serial < Long.SIZE, "too many tokens and cycles");
    text.append((char) (SERIAL + serial));
    return this;
  }

  /** Begins the state of a process. Parts of one kind are interchangeable. */
  SizeKey part(char kind) {
    text.append(END_OF_PART).append(kind);
    return this;
  }

  String build() {
    for (int i = 0; i < text.length(); i++) {
      int serial = text.charAt(i) - SERIAL;
      if (serial >= 0) {
        text.setCharAt(i, (char) (SERIAL + Long.bitCount(serials & ((1L << serial) - 1))));
      }
    }
    String[] parts = text.toString().split(String.valueOf(END_OF_PART), -1);
    Arrays.sort(parts);
    return String.join("|", parts);
  }
}
