package io.lockstep.wire.posix;

import io.lockstep.core.Token;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.AttributesOrBuilder;
import io.lockstep.wire.message.TokenMessage;

/**
 * Keeps the newest token under which a mount has changed a file (P33). That is the size token,
 * except after settling or a write to a segment, so it is stored only then. Immutable.
 */
public final class WriterTokens {
  private WriterTokens() {}

  public static Token of(AttributesOrBuilder file) {
    return Convert.token(file.hasWriterToken() ? file.getWriterToken() : file.getSizeToken());
  }

  /** Sets the size token, and notes a change under {@code writer}. */
  public static void set(Attributes.Builder file, TokenMessage sizeToken, TokenMessage writer) {
    Token newest = newer(of(file), Convert.token(writer));
    file.setSizeToken(sizeToken);
    if (newest.equals(Convert.token(sizeToken))) {
      file.clearWriterToken();
    } else {
      file.setWriterToken(Convert.message(newest));
    }
  }

  public static Token newer(Token one, Token other) {
    return one.isOlderThan(other) ? other : one;
  }
}
