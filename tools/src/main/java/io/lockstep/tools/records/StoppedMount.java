package io.lockstep.tools.records;

import io.lockstep.core.DurableFiles;
import io.lockstep.fs.fuse.MountTable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;

/**
 * A mount that {@code cluster stop} has ended. Each has a file in {@code ~/.lockstep/stopped},
 * until a user mounts or unmounts its directory. Immutable.
 *
 * @param machine the directory of the machine whose start mounts it again
 * @param arguments those of {@code lockstep mount}, quoted for a shell
 * @param mode of the bare directory before it was made read-only; 0 = it is unchanged
 * @param restored whether a start has mounted it again
 * @param onMount whether the bare directory is a mount itself, as a container's volume is
 */
public record StoppedMount(
    Path directory, Path machine, String arguments, int mode, boolean restored, boolean onMount) {
  private static final String KIND = "stopped-mount";
  private static final int VERSION = 1;
  private static final int WRITE_BITS = 0222;

  public static Optional<StoppedMount> on(Path state, Path directory) throws IOException {
    return read(file(state, directory));
  }

  /** Those of this machine that no start has mounted again, parents first. */
  public static List<StoppedMount> of(Path state, Path machine) throws IOException {
    if (!Files.isDirectory(folder(state))) {
      return List.of();
    }
    List<StoppedMount> all = new ArrayList<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(folder(state), "*.json")) {
      for (Path file : files) {
        read(file).ifPresent(all::add);
      }
    }
    Path real = machine.toRealPath();
    return all.stream()
        .filter(mount -> !mount.restored && mount.machine.equals(real))
        .sorted(Comparator.comparing(StoppedMount::directory))
        .toList();
  }

  private static Path folder(Path state) {
    return state.resolve("stopped");
  }

  private static Path file(Path state, Path directory) {
    byte[] name = directory.toString().getBytes(StandardCharsets.UTF_8);
    return folder(state).resolve(UUID.nameUUIDFromBytes(name) + ".json");
  }

  private static Optional<StoppedMount> read(Path file) throws IOException {
    if (!Files.isRegularFile(file)) {
      return Optional.empty();
    }
    try {
      PlainJson json = new PlainJson(Files.readString(file));
      boolean whole =
          Stream.of("/directory", "/machine", "/arguments")
              .allMatch(key -> json.string(key) != null);
      if (whole && KIND.equals(json.string("/kind")) && json.number("/version") == VERSION) {
        return Optional.of(
            new StoppedMount(
                Path.of(json.string("/directory")),
                Path.of(json.string("/machine")),
                json.string("/arguments"),
                (int) json.number("/mode"),
                "true".equals(json.string("/restored")),
                "true".equals(json.string("/onMount"))));
      }
    } catch (JacksonException | NumberFormatException _) {
      // The message below fits this, too.
    }
    throw new IOException(
        file + " is damaged, or of a later version: delete it, and mount its directory yourself");
  }

  public void write(Path state) throws IOException {
    Files.createDirectories(folder(state));
    DurableFiles.replace(
        file(state, directory),
        PlainJson.text(this, StoppedMount::writeFields).getBytes(StandardCharsets.UTF_8));
  }

  private void writeFields(JsonGenerator out) {
    out.writeStringProperty("kind", KIND);
    out.writeNumberProperty("version", VERSION);
    out.writeStringProperty("directory", directory.toString());
    out.writeStringProperty("machine", machine.toString());
    out.writeStringProperty("arguments", arguments);
    out.writeNumberProperty("mode", mode);
    out.writeBooleanProperty("restored", restored);
    out.writeBooleanProperty("onMount", onMount);
  }

  /** Whether the directory is there, without a new mount, and no link has taken its place. */
  public boolean isBare() throws IOException {
    return MountTable.read()
            .on(directory)
            .filter(row -> !onMount || row.type().startsWith("fuse"))
            .isEmpty()
        && Files.isDirectory(directory)
        && directory.toRealPath().equals(directory);
  }

  /**
   * Makes the bare directory read-only. The immutable flag would stop root, too, but then nobody
   * could remove the directory.
   */
  public void protect(Path state) throws IOException {
    if (MountTable.read().on(directory).isPresent()) {
      // Its mode stays, because others see that directory under another path.
      new StoppedMount(directory, machine, arguments, 0, false, true).write(state);
      return;
    }
    int present = isBare() ? presentMode() : 0;
    if ((present & WRITE_BITS) != 0) {
      new StoppedMount(directory, machine, arguments, present, false, false).write(state);
      setMode(present & ~WRITE_BITS);
    }
  }

  /** Gives the directory its mode back, unless somebody has chosen another one meanwhile. */
  public void forget(Path state) throws IOException {
    if (mode != 0 && isBare() && presentMode() == (mode & ~WRITE_BITS)) {
      setMode(mode);
    }
    Files.deleteIfExists(file(state, directory));
  }

  public StoppedMount asRestored() {
    return new StoppedMount(directory, machine, arguments, 0, true, onMount);
  }

  private int presentMode() throws IOException {
    return (int) Files.getAttribute(directory, "unix:mode", LinkOption.NOFOLLOW_LINKS) & 07777;
  }

  private void setMode(int next) throws IOException {
    Files.setAttribute(directory, "unix:mode", next, LinkOption.NOFOLLOW_LINKS);
  }
}
