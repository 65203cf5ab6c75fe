package io.lockstep.simulation.explore;

import io.lockstep.storage.marks.DirtyMark;

/**
 * An append of one letter, or a truncation, as a mount sends it to the members. Immutable.
 *
 * @param mark its token and cycle
 * @param size of the objects, as the mount knows it
 * @param appended empty for a truncation
 * @param term of the newest lockd that knows the lease
 */
record SizeChange(DirtyMark mark, int size, int sizeAfter, String appended, int term) {

  /** Cuts the bytes, or fills them up with zeros, which are shown as dots. */
  static String resized(String bytes, int size) {
    return size <= bytes.length()
        ? bytes.substring(0, size)
        : bytes + ".".repeat(size - bytes.length());
  }

  boolean isTruncation() {
    return appended.isEmpty();
  }

  /** What the program expects: an append goes behind the last byte, once. */
  String meantFor(String content) {
    if (isTruncation()) {
      return resized(content, sizeAfter);
    }
    return content.contains(appended) ? content : content + appended;
  }

  /** What a member does: an append goes to the offset that the mount has chosen. */
  String appliedTo(String bytes) {
    return isTruncation()
        ? resized(bytes, sizeAfter)
        : resized(bytes, sizeAfter - 1)
            + appended
            + bytes.substring(Math.min(sizeAfter, bytes.length()));
  }

  SizeChange sentIn(int newTerm) {
    return new SizeChange(mark, size, sizeAfter, appended, newTerm);
  }

  void addTo(SizeKey key) {
    key.add(mark).add(size).add(sizeAfter).add(appended);
  }

  @Override
  public String toString() {
    return isTruncation()
        ? "the truncation to " + sizeAfter
        : "the append of '" + appended + "' at " + (sizeAfter - 1);
  }
}
