package io.lockstep.tools.cluster;

import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.tools.UserError;
import io.lockstep.wire.message.JoinToken;
import java.util.Base64;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The text of a join token, as people copy it from one machine to another. Immutable. */
public final class TokenText {
  private static final int VERSION = 1;
  private static final Pattern JSON = Pattern.compile("\"token\"\\s*:\\s*\"([^\"]*)\"");

  private TokenText() {}

  /**
   * The command for the machine that joins. It contains a secret, which the shell passes on
   * standard input. Unlike a pipe, this form allows {@code sudo} before it.
   */
  public static String command(JoinToken token) {
    String command =
        token.getMirrorOf().isEmpty() ? "join" : "mirror follow " + token.getMirrorOf();
    return "lockstep " + command + " --token-file - <<< " + of(token);
  }

  /** The launcher recognizes a token by its first four letters, which the first two fields give. */
  public static String of(JoinToken token) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(token.toByteArray());
  }

  /**
   * Reads a token as people and scripts save it: alone, or in all that its command has printed.
   * Quotes and comments are ignored.
   *
   * @param source names the text in an error, which never shows the text itself
   */
  public static JoinToken parseSaved(String text, String source) throws UserError {
    Matcher json = JSON.matcher(text);
    String plain = json.find() ? json.group(1) : text.replaceAll("(?m)#.*|^changed$", "");
    String[] parts = plain.split("(?U)\\blockstep\\s+(?:join|mirror\\s+follow\\s+\\S+)\\s", -1);
    if (parts.length > 2) {
      throw UserError.misuse("%s has several join commands; keep only one", source);
    }
    String last = parts[parts.length - 1];
    return tryParse(last.substring(last.lastIndexOf('<') + 1).replaceAll("[\"']", ""))
        .orElseThrow(() ->
            UserError.misuse(
                "%s has no join token: copy the whole line as it was printed, and nothing else",
                source));
  }

  /** Fails if the text is no token, for example because a part of it was not copied. */
  public static JoinToken parse(String text) throws UserError {
    return tryParse(text)
        .orElseThrow(() -> UserError.misuse("this is no join token: copy the whole line"));
  }

  private static Optional<JoinToken> tryParse(String text) throws UserError {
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
        return Optional.of(token);
      }
    } catch (IllegalArgumentException | InvalidProtocolBufferException _) {
      // Not even the encoding is right.
    }
    return Optional.empty();
  }
}
