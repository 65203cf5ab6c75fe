package io.lockstep.system.yardstick;

import static io.lockstep.system.yardstick.Habit.Way.CREATES;
import static io.lockstep.system.yardstick.Habit.Way.REPLACES;
import static io.lockstep.system.yardstick.Habit.Way.REWRITES;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.stream.Collectors.joining;

import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * A way in which real programs store files. Each is a script of bash, which runs in the habit's
 * directory, and finds the new contents in the local directory {@code $IN}. Immutable.
 */
enum Habit {
  CP(CREATES, 3, "cp $IN/* ."),
  CP_OVER(REWRITES, 2, "cp $IN/* ."),
  MV(CREATES, 8, "mv $IN/* ."),
  TAR(CREATES, 8, "tar -C $IN -c . | tar -x"),
  /** A shell ignores the result of {@code close}. */
  APPEND(CREATES, 1, "echo \"$(cat $IN/*)\" >>log"),
  ECHO_AND_MV(REPLACES, 1, "echo \"$(cat $IN/*)\" >new; mv new 0"),
  SED(REPLACES, 3, "sed -i \"1s/ .*/ $VERSION/\" 0 1 2"),
  RSYNC(REPLACES, 3, "rsync -a --ignore-times $IN/ ."),
  VIM(
      REPLACES,
      1,
      "vim -Nnes -u NONE -i NONE '+set backupskip= backupcopy=no' \"+1s/ .*/ $VERSION/\" +wq 0"),
  GIT(
      CREATES,
      1,
      """
      export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_SYSTEM=/dev/null
      test -d .git || git init -q
      cp $IN/* file
      git add file
      git -c user.name=test -c user.email=test@localhost commit -qm $VERSION
      git tag $VERSION-0
      """),
  DPKG(
      REPLACES,
      3,
      """
      mkdir -p $IN/DEBIAN var/lib/dpkg
      printf '%s\\n' 'Package: files' "Version: $VERSION" 'Architecture: all' \\
        'Maintainer: test' 'Description: files' >$IN/DEBIAN/control
      dpkg-deb -Znone --nocheck --build $IN $IN.deb
      dpkg --root="$PWD" --log=/dev/null --force-bad-path --refuse-unsafe-io --unpack $IN.deb
      """);

  /** What a habit does to its files. */
  enum Way {
    /** Each run makes new ones. */
    CREATES,
    /** Each run truncates the same ones, and writes them again. */
    REWRITES,
    /** Each run puts new ones in their place, by {@code rename}. */
    REPLACES
  }

  /**
   * A file has between one line and about 256 KiB, and each power of two is as likely as the next.
   */
  private static final int DOUBLINGS = 14;

  final Way way;
  private final int fileCount;
  private final String script;

  Habit(Way way, int fileCount, String script) {
    this.way = way;
    this.fileCount = fileCount;
    this.script = script;
  }

  /** Returns the files that the run with this number stores. */
  List<String> names(int version) {
    String prefix = way == CREATES ? version + "-" : "";
    return IntStream.range(0, fileCount).mapToObj(index -> prefix + index).toList();
  }

  /** The versions of a file differ only in their first line. */
  String contents(long seed, String name, int version) {
    SplittableRandom random = new SplittableRandom(seed ^ (name() + name).hashCode());
    long lineCount = (long) Math.pow(2, random.nextDouble(DOUBLINGS));
    return random
        .longs(lineCount)
        .mapToObj(Long::toHexString)
        .collect(joining("\n", "<" + name + " " + version + "\n", "\n>\n"));
  }

  Said run(Path directory, Path input, int version) throws Exception {
    return TestCluster.runProgram(
        Map.of("IN", input.toString(), "VERSION", Integer.toString(version), "LC_ALL", "C"),
        List.of("bash", "-euo", "pipefail", "-c", "cd \"$0\"\n" + script, directory.toString()));
  }

  /** Returns what a user finds of this file, in each place where the user would look. */
  List<String> find(Path directory, String name) throws Exception {
    return switch (this) {
      case APPEND ->
          List.of(
              Pattern.compile("<" + name + " [^<>]*>\n")
                  .matcher(read(directory.resolve("log")))
                  .results()
                  .map(MatchResult::group)
                  .collect(joining()));
      // Until it has written the new file, Vim keeps the old one under another name.
      case VIM -> List.of(read(directory.resolve(name)), read(directory.resolve(name + "~")));
      case GIT -> {
        List<String> show =
            List.of("git", "--git-dir=" + directory.resolve(".git"), "show", name + ":file");
        Said said = TestCluster.runProgram(Map.of(), show);
        yield List.of(said.out() + said.err());
      }
      default -> List.of(read(directory.resolve(name)));
    };
  }

  private static String read(Path file) {
    try {
      return Files.readString(file, ISO_8859_1);
    } catch (NoSuchFileException _) {
      return "no such file";
    } catch (IOException e) {
      return e.toString();
    }
  }
}
