package io.lockstep.tools.check;

import java.util.List;

/**
 * The result of checking one replica set. Immutable.
 *
 * @param set the id of the set
 * @param members the names of the members that were compared
 * @param files the number of files compared
 * @param bytes the size of these files on one member
 * @param verdict EQUAL, DIFFERENT, or INCOMPLETE if something could not be compared
 * @param differences the differences found
 * @param skipped what could not be compared, each with the reason
 * @param wrongSizes the files whose copies agree on another length; those that are still wrong are
 *     among the differences, too
 */
public record SetVerdict(
    long set,
    List<String> members,
    long files,
    long bytes,
    Verdict verdict,
    List<Difference> differences,
    List<String> skipped,
    List<WrongSize> wrongSizes) {

  /** The result in one word. */
  public enum Verdict {
    /** All members have the same content, and it matches the namespace. */
    EQUAL,
    /** At least one difference. */
    DIFFERENT,
    /** No difference was found, but not everything could be compared. */
    INCOMPLETE
  }
}
