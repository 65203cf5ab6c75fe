package io.lockstep.tools.undelete;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.lockstep.tools.UserError;
import io.lockstep.tools.config.HomePath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.List;
import java.util.stream.Stream;

/** Finds the path that an argument means, also if parts of it no longer exist. Immutable. */
final class TypedPath {
  private static final int SYMLINKS_MAX = 40;

  /** The launcher sets it if the working directory is deleted, because Java cannot start there. */
  private static final String DELETED_DIRECTORY = "LOCKSTEP_DELETED_DIRECTORY";

  private TypedPath() {}

  /**
   * @param followsLast whether a symbolic link at the end stands for its target
   */
  static RawPath resolve(String typed, boolean followsLast) throws IOException, UserError {
    if (typed.isEmpty()) {
      throw UserError.misuse("a path is empty, expected that of a file or directory");
    }
    ArrayDeque<String> left = new ArrayDeque<>();
    prepend(absolute(bytesOf(typed, "cmdline")), left);
    RawPath reached = RawPath.ROOT;
    int symlinks = 0;
    while (!left.isEmpty()) {
      String name = left.pop();
      RawPath next = name.equals("..") ? reached.parent() : reached.child(name);
      String target = left.isEmpty() && !followsLast ? null : HeldFile.linkAt(next);
      if (target == null) {
        reached = next;
      } else if (++symlinks > SYMLINKS_MAX) {
        throw UserError.failed("%s: too many levels of symbolic links", next);
      } else {
        reached = target.startsWith("/") ? RawPath.ROOT : reached;
        prepend(target, left);
      }
    }
    return reached;
  }

  private static String absolute(String raw) throws IOException {
    if (raw.startsWith("/")) {
      return raw;
    }
    if (raw.equals("~") || raw.startsWith("~/")) {
      return RawPath.raw(HomePath.home().toString()) + raw.substring(1);
    }
    String deleted = System.getenv(DELETED_DIRECTORY);
    String working =
        deleted == null
            ? HeldFile.linkAt(new RawPath(List.of("proc", "self", "cwd")))
            : bytesOf(deleted, "environ");
    return working + "/" + raw;
  }

  private static void prepend(String path, ArrayDeque<String> left) {
    String[] names = path.split("/", -1);
    for (int i = names.length - 1; i >= 0; i--) {
      if (!names[i].isEmpty() && !names[i].equals(".")) {
        left.push(names[i]);
      }
    }
  }

  /** Java has replaced the bytes that are not UTF-8. The kernel still has them, in {@code file}. */
  private static String bytesOf(String text, String file) throws IOException {
    if (text.indexOf('\uFFFD') < 0) {
      return RawPath.raw(text);
    }
    List<String> found =
        Stream.of(Files.readString(Path.of("/proc/self", file), ISO_8859_1).split("\0"))
            .flatMap(word -> Stream.of(word, word.substring(word.indexOf('=') + 1)))
            .filter(word -> RawPath.text(word).equals(text))
            .distinct()
            .toList();
    if (found.size() > 1) {
      throw new IOException(
          "the paths differ only in bytes that are not UTF-8: choose another name for --to");
    }
    return found.isEmpty() ? RawPath.raw(text) : found.getFirst();
  }
}
