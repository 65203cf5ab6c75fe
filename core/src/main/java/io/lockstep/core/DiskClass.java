package io.lockstep.core;

import java.util.regex.Pattern;

/** The word by which an operator groups disks, such as {@code ssd}. Empty = no class. Immutable. */
public final class DiskClass {
  /** What users may type. */
  public static final Pattern WORD = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,63}");

  public static final String EXPECTED =
      "none, or a word such as ssd, of up to 64 letters, digits, dots, dashes or underscores";

  private DiskClass() {}

  public static boolean isWord(String text) {
    return WORD.matcher(text).matches();
  }

  /** The class that a typed word stands for. */
  public static String of(String word) {
    return word.equals("none") ? "" : word;
  }

  /** Whether a volume's replicas belong on a disk. A volume without a class may use every disk. */
  public static boolean admits(String ofVolume, String ofDisk) {
    return ofVolume.isEmpty() || ofVolume.equals(ofDisk);
  }
}
