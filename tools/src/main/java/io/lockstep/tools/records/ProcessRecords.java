package io.lockstep.tools.records;

import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Records the processes and mounts of a cluster in the file {@code records} of its run directory.
 * Later commands find them there, even if the starting command died. Lines are only appended:
 *
 * <pre>
 *   process PID START_TICKS BOOT ROLE
 *   mount DIRECTORY
 *   group DIRECTORY     holds control groups, one for each process
 * </pre>
 *
 * Only the last line of each role counts. {@code tools/scripts/sweep} reads the same lines.
 *
 * <p>Immutable.
 */
public final class ProcessRecords {
  /** Version 0.4 has appended right behind the zeros of a power cut. */
  private static final Pattern PROCESS =
      Pattern.compile("(?:.*\\x00)?process (\\d{1,18}) (\\d{1,18}) (\\S+) ([^\\s\\x00]+)");

  /** Ends a line that a power cut has left unfinished. The rest could name another directory. */
  private static final String TORN = " (torn)";

  private final Path file;

  public ProcessRecords(Path runDirectory) {
    this.file = runDirectory.resolve("records");
  }

  public void started(String role, ProcessIdentity process) throws IOException {
    append("process " + process + " " + role);
  }

  public void mounting(Path directory) throws IOException {
    append("mount " + directory);
  }

  public void grouping(Path directory) throws IOException {
    append("group " + directory);
  }

  private void append(String line) throws IOException {
    Files.createDirectories(file.getParent());
    String before = text();
    Files.writeString(
        file,
        (before.isEmpty() || before.endsWith("\n") ? "" : TORN + "\n") + line + "\n",
        StandardOpenOption.CREATE,
        StandardOpenOption.WRITE,
        StandardOpenOption.APPEND);
  }

  /** The newest process of each role, dead or alive. */
  public Map<String, ProcessIdentity> processes() throws IOException {
    Map<String, ProcessIdentity> newest = new LinkedHashMap<>();
    for (String line : lines()) {
      Matcher fields = PROCESS.matcher(line);
      if (fields.matches()) {
        newest.put(
            fields.group(4),
            new ProcessIdentity(
                Long.parseLong(fields.group(1)), Long.parseLong(fields.group(2)), fields.group(3)));
      }
    }
    return newest;
  }

  /** The newest process of this role, if it is alive. */
  public Optional<ProcessIdentity> live(String role) throws IOException {
    return Optional.ofNullable(processes().get(role)).filter(ProcessIdentity::isAlive);
  }

  public Set<Path> mounts() throws IOException {
    Set<Path> mounts = new LinkedHashSet<>();
    for (String line : lines()) {
      if (line.startsWith("mount ") && line.indexOf(0) < 0) {
        mounts.add(Path.of(line.substring("mount ".length())));
      }
    }
    return mounts;
  }

  /** Deletes the records. Call it after everything has ended. */
  public void clear() throws IOException {
    Files.deleteIfExists(file);
  }

  private Iterable<String> lines() throws IOException {
    String text = text();
    return text.substring(0, text.lastIndexOf('\n') + 1)
        .lines()
        .filter(line -> !line.endsWith(TORN))
        .toList();
  }

  private String text() throws IOException {
    return DurableFiles.textOrEmpty(file);
  }
}
