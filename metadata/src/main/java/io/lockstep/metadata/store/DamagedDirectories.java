package io.lockstep.metadata.store;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * The directories {@code damaged-N}, which hold what a master has given up. Those that the master
 * has made by itself have a file {@code reason}, and only the last two of them are kept. Those of a
 * command stay until somebody deletes them. Immutable.
 */
record DamagedDirectories(Path data) {
  static final String PREFIX = "damaged-";
  private static final String REASON = "reason";
  private static final int KEPT = 2;

  /** The newest one. It does not exist if there is none. */
  Path last() throws IOException {
    return data.resolve(PREFIX + numbers().findFirst().orElse(0));
  }

  Path add() throws IOException {
    return Files.createDirectory(
        data.resolve(PREFIX + (numbers().findFirst().orElse(0) + 1)),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
  }

  Path add(String reason) throws IOException {
    List<Path> old =
        numbers()
            .map(number -> data.resolve(PREFIX + number))
            .filter(each -> Files.exists(each.resolve(REASON)))
            .skip(KEPT - 1)
            .toList();
    for (Path each : old) {
      // A restore or a repair by command may have left its copy in what was moved.
      if (DurableFiles.list(each).stream()
          .noneMatch(entry -> String.valueOf(entry.getFileName()).startsWith("before-"))) {
        DurableFiles.deleteTree(each);
      }
    }
    Path aside = add();
    DurableFiles.replace(aside.resolve(REASON), (reason + "\n").getBytes(UTF_8));
    DurableFiles.sync(data);
    return aside;
  }

  /** Whether the newest one has got the identity, but not yet the log. */
  boolean awaitsLog() throws IOException {
    return Files.exists(last().resolve("identity")) && Files.notExists(last().resolve("raft"));
  }

  /** The highest first. */
  private Stream<Integer> numbers() throws IOException {
    List<Path> entries = Files.isDirectory(data) ? DurableFiles.list(data) : List.of();
    return entries.stream()
        .map(entry -> String.valueOf(entry.getFileName()))
        .filter(name -> name.matches(PREFIX + "[0-9]{1,9}"))
        .map(name -> Integer.valueOf(name.substring(PREFIX.length())))
        .sorted(Comparator.reverseOrder());
  }
}
