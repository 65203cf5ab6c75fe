package io.lockstep.core;

import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.regex.Pattern;

/** Makes text of users, such as file names, safe to print and to paste into a shell. Immutable. */
public final class Shell {
  private static final Pattern PLAIN =
      Pattern.compile("[\\p{L}\\p{N}_@%+:,./-][\\p{L}\\p{N}_@%+=:,./-]*");
  private static final HexFormat ESCAPES = HexFormat.of().withPrefix("\\x");

  private Shell() {}

  /**
   * The text of {@code word} as one word of a suggested command, in quotes only if it needs them.
   * With control characters it takes the form {@code $'a\x0ab'}, which bash and zsh read.
   */
  public static String quote(Object word) {
    String text = word.toString();
    if (PLAIN.matcher(text).matches()) {
      return text;
    }
    return text.codePoints().noneMatch(Character::isISOControl)
        ? "'" + text.replace("'", "'\\''") + "'"
        : "$'" + oneLine(text.replace("\\", "\\\\").replace("'", "\\'")) + "'";
  }

  /** Escapes control characters, so that the text cannot forge a line or garble the terminal. */
  public static String oneLine(String text) {
    StringBuilder line = new StringBuilder();
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (Character.isISOControl(c)) {
        line.append(ESCAPES.formatHex(String.valueOf(c).getBytes(StandardCharsets.UTF_8)));
      } else {
        line.append(c);
      }
    }
    return line.toString();
  }
}
