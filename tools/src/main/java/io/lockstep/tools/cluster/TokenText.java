package io.lockstep.tools.cluster;

import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.tools.UserError;
import io.lockstep.wire.message.JoinToken;
import java.util.Base64;

/** The text of a join token, as people copy it from one machine to another. Immutable. */
public final class TokenText {
  private static final int VERSION = 1;

  private TokenText() {}

  /** The command for the machine that joins. It contains a secret. */
  public static String command(JoinToken token) {
    return "lockstep join " + of(token);
  }

  public static String of(JoinToken token) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(token.toByteArray());
  }

  /** Fails if the text is no token, for example because a part of it was not copied. */
  public static JoinToken parse(String text) throws UserError {
    try {
      JoinToken token =
          JoinToken.parseFrom(Base64.getUrlDecoder().decode(text.replaceAll("(?U)\\s", "")));
      if (token.getVersion() > VERSION) {
        throw UserError.failed(
            "this join token is of a newer version of lockstep: install that version here");
      }
      if (token.getVersion() == VERSION
          && token.getMastersCount() > 0
          && !token.getAuthority().isEmpty()
          && !token.getSecret().isEmpty()) {
        return token;
      }
    } catch (IllegalArgumentException | InvalidProtocolBufferException e) {
      // Not even the encoding is right.
    }
    throw UserError.misuse("this is no join token: copy the whole line");
  }
}
