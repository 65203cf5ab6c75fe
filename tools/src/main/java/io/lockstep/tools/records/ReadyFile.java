package io.lockstep.tools.records;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Shell;
import io.lockstep.fs.kernel.PidNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;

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
 * @param pidNamespace the namespace in which the pids of this file count; 0 = unknown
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
    long connection,
    long pidNamespace) {
  /** The address of a storage daemon that waits for the migration, and does not listen yet. */
  public static final String NO_ADDRESS = "-";

  /** For processes that the caller sees in /proc. */
  public ReadyFile(
      String role,
      ProcessIdentity process,
      String address,
      long startMs,
      Mounted mount,
      ProcessIdentity keeper,
      String arguments,
      long connection) {
    this(
        role,
        process,
        address,
        startMs,
        mount,
        keeper,
        arguments,
        connection,
        PidNamespace.ofProc());
  }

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

  /** Whether its pids count in another namespace, so that /proc tells nothing about them. */
  boolean isForeign() {
    return pidNamespace != PidNamespace.UNKNOWN
        && pidNamespace != PidNamespace.ofProc()
        && ProcessIdentity.current().boot().equals(process.boot());
  }

  /** The {@code arguments}, also of a mount whose version has noted none. */
  public String mountArguments() {
    return Objects.requireNonNullElseGet(
        arguments, () -> mount.volume() + " " + Shell.quote(address));
  }

  /** The same process with another keeper. */
  public ReadyFile keptBy(ProcessIdentity next) {
    return new ReadyFile(
        role, process, address, startMs, mount, next, arguments, connection, pidNamespace);
  }

  /** Writes the file, unless {@code file} is null. */
  public void write(Path file) throws IOException {
    if (file == null) {
      return;
    }
    Path parent = file.toAbsolutePath().getParent();
    Files.createDirectories(parent);
    Path fresh = Files.createTempFile(parent, "ready", ".new");
    Files.writeString(fresh, toJson() + "\n");
    Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE);
  }

  /** The content of the file, if the process that wrote it is still alive. */
  public static Optional<ReadyFile> readLive(Path file) throws IOException {
    return read(file).filter(ready -> ready.process().isAlive());
  }

  /** The content of the file, if there is one. */
  static Optional<ReadyFile> read(Path file) throws IOException {
    return fromJson(DurableFiles.textOrEmpty(file));
  }

  String toJson() {
    return PlainJson.text(this, ReadyFile::writeFields);
  }

  private void writeFields(JsonGenerator out) {
    out.writeStringProperty("role", role);
    PlainJson.writeObject(out, "process", process, ReadyFile::writeProcess);
    out.writeStringProperty("address", address);
    out.writeNumberProperty("startMs", startMs);
    PlainJson.writeObject(out, "mount", mount, ReadyFile::writeMount);
    PlainJson.writeObject(out, "keeper", keeper, ReadyFile::writeProcess);
    out.writeStringProperty("arguments", arguments);
    out.writeNumberProperty("connection", connection);
    out.writeNumberProperty("pidNamespace", pidNamespace);
  }

  private static void writeProcess(ProcessIdentity process, JsonGenerator out) {
    out.writeNumberProperty("pid", process.pid());
    out.writeNumberProperty("startTicks", process.startTicks());
    out.writeStringProperty("boot", process.boot());
  }

  private static void writeMount(Mounted mount, JsonGenerator out) {
    out.writeStringProperty("admin", mount.admin());
    out.writeNumberProperty("cluster", mount.cluster());
    out.writeStringProperty("volume", mount.volume());
  }

  /** Empty if the text is damaged. Unknown fields are ignored, and missing ones are null or 0. */
  static Optional<ReadyFile> fromJson(String text) {
    try {
      PlainJson json = new PlainJson(text);
      ReadyFile ready =
          new ReadyFile(
              json.string("/role"),
              readProcess(json, "/process"),
              json.string("/address"),
              json.number("/startMs"),
              readMount(json),
              readProcess(json, "/keeper"),
              json.string("/arguments"),
              json.number("/connection"),
              json.number("/pidNamespace"));
      return ready.process() == null ? Optional.empty() : Optional.of(ready);
    } catch (JacksonException | NumberFormatException _) {
      return Optional.empty();
    }
  }

  private static @Nullable ProcessIdentity readProcess(PlainJson json, String path) {
    return json.string(path + "/pid") == null
        ? null
        : new ProcessIdentity(
            json.number(path + "/pid"),
            json.number(path + "/startTicks"),
            json.string(path + "/boot"));
  }

  private static @Nullable Mounted readMount(PlainJson json) {
    return json.string("/mount/cluster") == null
        ? null
        : new Mounted(
            json.string("/mount/admin"),
            json.number("/mount/cluster"),
            json.string("/mount/volume"));
  }
}
