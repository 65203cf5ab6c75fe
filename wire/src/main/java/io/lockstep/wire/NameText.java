package io.lockstep.wire;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Writes the name of a file as text that is safe to show, and that can be typed back. Bytes that
 * are no UTF-8, and characters that a terminal or browser would obey, become {@code \xNN}.
 * Immutable.
 */
public final class NameText {
  private static final HexFormat ESCAPES = HexFormat.of().withPrefix("\\x");
  private static final Pattern ESCAPE = Pattern.compile("\\\\x(\\p{XDigit}{2})");

  /** Controls, line breaks, marks of direction, and a backslash that would begin an escape. */
  private static final Pattern UNSAFE =
      Pattern.compile(
          "[\\p{Cc}\\x{61c}\\x{200e}\\x{200f}\\x{2028}-\\x{202e}\\x{2066}-\\x{2069}]"
              + "|\\\\(?=x\\p{XDigit}{2})");

  private NameText() {}

  public static String of(ByteString name) {
    StringBuilder text = new StringBuilder();
    CharsetDecoder decoder = UTF_8.newDecoder();
    ByteBuffer rest = name.asReadOnlyByteBuffer();
    CharBuffer valid = CharBuffer.allocate(name.size());
    while (rest.hasRemaining()) {
      decoder.reset().decode(rest, valid.clear(), /* endOfInput= */ true);
      text.append(UNSAFE.matcher(valid.flip()).replaceAll(found -> escape(found.group())));
      if (rest.hasRemaining()) {
        text.append(ESCAPES.formatHex(new byte[] {rest.get()}));
      }
    }
    return text.toString();
  }

  private static String escape(String unsafe) {
    return Matcher.quoteReplacement(ESCAPES.formatHex(unsafe.getBytes(UTF_8)));
  }

  /** Like {@code VOLUME/NAME/NAME}. */
  public static String path(String volume, List<ByteString> names) {
    return names.stream().map(name -> "/" + of(name)).collect(Collectors.joining("", volume, ""));
  }

  /** The reverse of {@link #of}. */
  public static ByteString parse(String text) {
    ByteString name = ByteString.EMPTY;
    Matcher escape = ESCAPE.matcher(text);
    int end = 0;
    while (escape.find()) {
      name =
          name.concat(ByteString.copyFromUtf8(text.substring(end, escape.start())))
              .concat(ByteString.fromHex(escape.group(1)));
      end = escape.end();
    }
    return name.concat(ByteString.copyFromUtf8(text.substring(end)));
  }
}
