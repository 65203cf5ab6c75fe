package io.lockstep.tools.records;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Optional;

/**
 * The file that a process writes when it is ready, with its identity and address. It is written
 * atomically. {@link #readLive} ignores the file of a dead process. Immutable.
 *
 * @param role master, storage or mount
 * @param process the process that wrote the file
 * @param address host:port, or the mount point
 * @param startMs time from the start of the JVM until ready
 * @param mount what a mount adds; null for others
 * @param keeper starts the next process of a mount; null without {@code -o handover}
 * @param arguments those of {@code lockstep mount} that mount the same again, or null. They are not
 *     in {@link Mounted}, because earlier versions delete a file that has an unknown field there
 * @param connection the number of a mount's FUSE connection, which its bind mounts share; 0 =
 *     unknown
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record ReadyFile(
    String role,
    ProcessIdentity process,
    String address,
    long startMs,
    Mounted mount,
    ProcessIdentity keeper,
    String arguments,
    long connection) {
  public ReadyFile(
      String role,
      ProcessIdentity process,
      String address,
      long startMs,
      Mounted mount,
      ProcessIdentity keeper,
      String arguments) {
    this(role, process, address, startMs, mount, keeper, arguments, 0);
  }

  /**
   * What is mounted.
   *
   * @param admin host:port at which the mount answers the command line
   */
  public record Mounted(String admin, long cluster, String volume) {}

  /** The keeper of a mount that outlives its process, if it lives. */
  public Optional<ProcessIdentity> liveKeeper() {
    return Optional.ofNullable(keeper).filter(ProcessIdentity::isAlive);
  }

  /** The same process with another keeper. */
  public ReadyFile keptBy(ProcessIdentity next) {
    return new ReadyFile(role, process, address, startMs, mount, next, arguments, connection);
  }

  /** Writes the file, unless {@code file} is null. */
  public void write(Path file) throws IOException {
    if (file == null) {
      return;
    }
    Path parent = file.toAbsolutePath().getParent();
    Files.createDirectories(parent);
    Path fresh = Files.createTempFile(parent, "ready", ".new");
    Files.writeString(fresh, ReadyJson.text(this) + "\n");
    Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE);
  }

  /** The content of the file, if the process that wrote it is still alive. */
  public static Optional<ReadyFile> readLive(Path file) throws IOException {
    return read(file).filter(ready -> ready.process().isAlive());
  }

  /** The content of the file, if there is one. */
  static Optional<ReadyFile> read(Path file) throws IOException {
    try {
      return ReadyJson.parse(Files.readString(file));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }
}
