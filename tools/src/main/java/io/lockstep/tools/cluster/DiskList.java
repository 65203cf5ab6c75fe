package io.lockstep.tools.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The storage daemons of a {@link ClusterDirectory}, once a disk has been named. Each line of the
 * file has a role, a space, and the directory of its data, which may be relative to the file.
 * Immutable.
 *
 * @param usual the roles if there is no file
 */
public record DiskList(Path file, List<String> usual) {
  private static final Pattern LINE = Pattern.compile("(storage(?:-[1-9][0-9]{0,3})?) (.+)");

  /** The directories by role, in the order in which they were added. */
  public Map<String, Path> read() {
    Map<String, Path> disks = new LinkedHashMap<>();
    if (!Files.isRegularFile(file)) {
      usual.forEach(role -> disks.put(role, Path.of(role)));
      return disks;
    }
    try {
      for (String line : Files.readAllLines(file)) {
        Matcher parts = LINE.matcher(line);
        if (parts.matches()) {
          disks.put(parts.group(1), Path.of(parts.group(2)));
        } else if (!line.isBlank()) {
          throw new IOException(
              file + " has the line \"" + line + "\", expected one like: storage-2 /disk/lockstep");
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return disks;
  }

  public void write(Map<String, Path> disks) throws IOException {
    StringBuilder text = new StringBuilder();
    disks.forEach((role, data) -> text.append(role + " " + data + "\n"));
    DurableFiles.replace(file, text.toString().getBytes(UTF_8));
  }

  public DiskClassFile classes() {
    return new DiskClassFile(file.resolveSibling("disk-classes"));
  }

  /** Whether the data of this role is on a disk that the user has named. */
  public boolean isNamed(String role) {
    return read().getOrDefault(role, Path.of(role)).isAbsolute();
  }

  /**
   * Whether its disk is lost or not mounted. Its daemon must not start: it would fill the disk
   * below.
   */
  public boolean isMissing(String role) {
    return isNamed(role) && !Files.isDirectory(read().get(role));
  }

  /** Counts from 1. */
  public static int number(String role) {
    int dash = role.indexOf('-');
    return dash < 0 ? 1 : Integer.parseInt(role.substring(dash + 1));
  }
}
