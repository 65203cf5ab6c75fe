package io.lockstep.storage.repair;

import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * One block, as one copy in step has it (P37). Each such copy has every synced write, so two of
 * them differ only by damage or by unsynced changes. Immutable.
 *
 * @param bytes fewer than a block where the copy ends
 * @param proven how many of them match the checksum that was stored last
 * @param copyBytes the length of the whole copy
 */
public record Ballot(ByteBuffer bytes, int proven, long copyBytes) {
  /**
   * The block that this copy shall have: the bytes that most copies share, else those that match
   * their checksum, else its own. A last block is decided in parts, since an append changes only
   * its end.
   */
  public ByteBuffer against(List<Ballot> others) {
    List<Ballot> all = Stream.concat(Stream.of(this), others.stream()).toList();
    int[] ends =
        all.stream()
            .flatMapToInt(each -> IntStream.of(each.length(), each.proven))
            .filter(end -> 0 < end && end <= length())
            .sorted()
            .distinct()
            .toArray();
    ByteBuffer elected = ByteBuffer.allocate(length());
    for (int end : ends) {
      int from = elected.position();
      elected.put(winner(all, from, end).part(from, end));
    }
    return elected.flip();
  }

  /**
   * Stands in for a block that its own disk cannot read: the most complete of the others, which may
   * have fewer bytes. A longer copy is the last choice, since it may have lost a truncation.
   *
   * @param copyBytes the length of the copy that needs the block
   */
  public static ByteBuffer replacing(int length, long copyBytes, List<Ballot> others) {
    Comparator<Ballot> fitness =
        Comparator.<Ballot>comparingInt(each -> Math.min(length, each.length()))
            .thenComparing(each -> each.copyBytes <= copyBytes);
    ByteBuffer best = Collections.max(others, fitness).bytes;
    return best.slice(0, Math.min(length, best.limit()));
  }

  /**
   * Whether a longer copy has other bytes that match their checksum, while these do not. Either
   * this block is damaged, or that copy has lost a truncation.
   */
  public boolean isContradictedBy(Ballot other) {
    return other.copyBytes > copyBytes
        && !against(List.of(new Ballot(other.bytes, other.proven, copyBytes))).equals(bytes);
  }

  /** Whether so many of all copies decide. */
  public static boolean isMajority(long agreeing, int copies) {
    return 2 * agreeing > copies;
  }

  private Ballot winner(List<Ballot> all, int from, int end) {
    List<Ballot> having = all.stream().filter(each -> each.length() >= end).toList();
    for (Ballot one : having) {
      ByteBuffer part = one.part(from, end);
      if (isMajority(
          having.stream().filter(each -> each.part(from, end).equals(part)).count(), all.size())) {
        return one;
      }
    }
    // A longer copy may have lost a truncation. Its old bytes do not belong to this length.
    return having.stream()
        .filter(each -> each.proven >= end && each.copyBytes <= copyBytes)
        .findFirst()
        .orElse(this);
  }

  private int length() {
    return bytes.limit();
  }

  private ByteBuffer part(int from, int end) {
    return bytes.slice(from, end - from);
  }
}
