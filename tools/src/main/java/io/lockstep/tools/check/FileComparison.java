package io.lockstep.tools.check;

import com.google.protobuf.ByteString;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.HashObjectReply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Compares the copies of one file on the members of its replica set, block by block, and their
 * sizes with the size in the namespace. Reports each member whose block is not that of a majority;
 * if no majority exists, it reports all. Confined to its caller.
 */
final class FileComparison {
  /** Compares 8 MiB of each member at a time. */
  private static final int BLOCKS_MAX = 2048;

  static final long STEP_BYTES = (long) BLOCKS_MAX * Limits.BLOCK_BYTES;

  private static final int CRC_BYTES = 4;

  private final long set;
  private final List<MemberView> members;
  private final long inode;
  private final String name;
  private final List<Difference> differences = new ArrayList<>();
  private long end;
  private long next;
  private int sizeDifferences;
  private long comparedSize;
  private boolean sameLengths;

  FileComparison(long set, List<MemberView> members, long inode, String name) {
    this.set = set;
    this.members = members;
    this.inode = inode;
    this.name = name;
  }

  /**
   * Returns the differences in the step that begins at {@code offset}. The first step also compares
   * the sizes.
   *
   * @param size of the file in the namespace
   */
  List<Difference> step(long offset, long size) throws Outcome {
    differences.clear();
    List<HashObjectReply> answers = ask(offset);
    long longest = answers.stream().mapToLong(HashObjectReply::getSize).max().orElse(0);
    end = offset == 0 ? longest : Math.min(end, longest);
    if (offset == 0) {
      compareSizes(size, answers);
      comparedSize = size;
      sameLengths = answers.stream().allMatch(answer -> answer.getSize() == end);
    }
    next = afterCommonHole(offset + STEP_BYTES, answers);
    sizeDifferences = differences.size();
    compareBlocks(offset, answers);
    return List.copyOf(differences);
  }

  private static long afterCommonHole(long offset, List<HashObjectReply> answers) {
    long data =
        answers.stream()
            .filter(answer -> answer.getSize() > offset)
            .mapToLong(HashObjectReply::getHoleEnd)
            .min()
            .orElse(offset);
    return Math.max(offset, data - data % Limits.BLOCK_BYTES);
  }

  /** Where the step after the last one begins. It skips what is a hole on all members. */
  long next() {
    return next;
  }

  /** The differences of the last step, without those in size. */
  List<Difference> inBytes() {
    return List.copyOf(differences.subList(sizeDifferences, differences.size()));
  }

  /** The size of the longest copy at the first step, or less if all have shrunk or gone since. */
  long end() {
    return end;
  }

  /** Whether all copies had one length at the first step, and the namespace another size. */
  boolean hasWrongSize() {
    return sameLengths && end != comparedSize;
  }

  /** What the first step has found, if {@link #hasWrongSize}. */
  WrongSize wrongSize(WrongSize.State state) {
    return new WrongSize(name, comparedSize, end, state);
  }

  private List<HashObjectReply> ask(long offset) throws Outcome {
    List<PendingReply> asked = new ArrayList<>();
    for (MemberView member : members) {
      asked.add(member.hash(inode, offset, BLOCKS_MAX));
    }
    List<HashObjectReply> answers = new ArrayList<>();
    for (int i = 0; i < asked.size(); i++) {
      MemberView member = members.get(i);
      answers.add(member.await(asked.get(i), () -> member.hash(inode, offset, BLOCKS_MAX)));
    }
    return answers;
  }

  private void compareSizes(long size, List<HashObjectReply> answers) {
    for (int i = 0; i < answers.size(); i++) {
      HashObjectReply answer = answers.get(i);
      // An empty file needs no object. After a loss of power, some members may have an empty one.
      if (!answer.getExists() && size != 0) {
        add(i, -1, 0, "the object is missing, expected " + size + " bytes");
      } else if (answer.getSize() != size) {
        add(
            i,
            Math.min(size, answer.getSize()),
            Math.abs(size - answer.getSize()),
            "the size is " + answer.getSize() + ", expected " + size + " from the namespace");
      }
    }
  }

  /** Puts the mixed checksums in the place of the plain ones, if all members have sent them. */
  private static List<HashObjectReply> strongest(List<HashObjectReply> answers) {
    return answers.stream().allMatch(a -> a.getMixedCrcs().size() == a.getCrcs().size())
        ? answers.stream().map(a -> a.toBuilder().setCrcs(a.getMixedCrcs()).build()).toList()
        : answers;
  }

  private void compareBlocks(long offset, List<HashObjectReply> sent) {
    List<HashObjectReply> answers = strongest(sent);
    int blocks = answers.stream().mapToInt(a -> a.getCrcs().size() / CRC_BYTES).max().orElse(0);
    for (int i = 0; i < answers.size(); i++) {
      if (!answers.get(i).getExists()) {
        continue;
      }
      int from = -1;
      for (int block = 0; block <= blocks; block++) {
        boolean odd = block < blocks && isOdd(i, block, answers);
        if (odd && from < 0) {
          from = block;
        } else if (!odd && from >= 0) {
          add(
              i,
              offset + (long) from * Limits.BLOCK_BYTES,
              (long) (block - from) * Limits.BLOCK_BYTES,
              "the bytes differ from those of the other members");
          from = -1;
        }
      }
    }
  }

  /** Whether this member's block differs from that of the majority. */
  private static boolean isOdd(int member, int block, List<HashObjectReply> answers) {
    Map<ByteString, Integer> votes = new HashMap<>();
    int voters = 0;
    for (HashObjectReply answer : answers) {
      ByteString crc = crc(answer, block);
      if (!crc.isEmpty()) {
        votes.merge(crc, 1, Integer::sum);
        voters++;
      }
    }
    ByteString own = crc(answers.get(member), block);
    // A block beyond the end of a copy is already reported as a wrong size.
    return votes.size() > 1 && !own.isEmpty() && votes.get(own) * 2 <= voters;
  }

  private static ByteString crc(HashObjectReply answer, int block) {
    int at = block * CRC_BYTES;
    return at + CRC_BYTES <= answer.getCrcs().size()
        ? answer.getCrcs().substring(at, at + CRC_BYTES)
        : ByteString.EMPTY;
  }

  private void add(int index, long offset, long length, String what) {
    MemberView member = members.get(index);
    differences.add(
        new Difference(
            set, member.id(), member.name(), member.address(), name, offset, length, what));
  }
}
