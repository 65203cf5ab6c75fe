package io.lockstep.tools.undelete;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.Shell;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * An absolute path whose names need not be UTF-8. Throughout this package, each {@code char} of a
 * name is one byte. Immutable.
 */
record RawPath(List<String> names) {
  static final RawPath ROOT = new RawPath(List.of());

  RawPath {
    names = List.copyOf(names);
  }

  static String raw(String text) {
    return new String(text.getBytes(UTF_8), ISO_8859_1);
  }

  static String text(String raw) {
    return new String(raw.getBytes(ISO_8859_1), UTF_8);
  }

  RawPath child(String name) {
    return new RawPath(Stream.concat(names.stream(), Stream.of(name)).toList());
  }

  RawPath parent() {
    return first(Math.max(0, names.size() - 1));
  }

  RawPath first(int count) {
    return new RawPath(names.subList(0, count));
  }

  /** The names that lead from {@code ancestor} to this path. */
  List<String> below(RawPath ancestor) {
    return names.subList(ancestor.names.size(), names.size());
  }

  String bytes() {
    return "/" + String.join("/", names);
  }

  /** One word for a shell. */
  @Override
  public String toString() {
    String bytes = bytes();
    if (raw(text(bytes)).equals(bytes)) {
      return Shell.quote(text(bytes));
    }
    return bytes
        .chars()
        .mapToObj(c ->
            c < ' ' || c > '~' || c == '\'' || c == '\\'
                ? "\\x%02x".formatted(c)
                : Character.toString(c))
        .collect(Collectors.joining("", "$'", "'"));
  }
}
