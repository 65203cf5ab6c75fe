package io.lockstep.tools.config;

import io.lockstep.tools.UserError;

/** Reads the value of {@code --zone}. Immutable. */
public final class ZoneName {
  private ZoneName() {}

  /** Returns an empty name for {@code none}. */
  public static String parse(String text) throws UserError {
    if (text.isEmpty() || !StorageSettings.WORD.matcher(text).matches()) {
      throw UserError.misuse(
          "--zone is \"%s\", expected none, or %s", text, StorageSettings.WORD_EXPECTED);
    }
    return text.equals("none") ? "" : text;
  }

  /** The key {@code zone} of a file; empty if it is absent. */
  public static String read(Entries entries) throws UserError {
    return entries.text("zone", "", StorageSettings.WORD, StorageSettings.WORD_EXPECTED);
  }
}
