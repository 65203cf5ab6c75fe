package io.lockstep.tools.cli.doctor;

import io.lockstep.core.Phrases;
import io.lockstep.core.Shell;
import io.lockstep.fs.fuse.MountTable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds the tools of this machine that treat a mount wrongly, because they do not know its type.
 * None of that is a fault of the cluster. A file that cannot be read gives no note. Immutable.
 */
public final class ToolNotes {
  private static final String MANUAL = "; see docs/system-tools.md";

  /** So libvirt writes the source of a disk that has no rule of its own about owners. */
  private static final Pattern PLAIN_DISK = Pattern.compile("<source file='([^']*)'/>");

  private static final Pattern OWNERS_STAY =
      Pattern.compile("(?m)^\\s*(dynamic_ownership\\s*=\\s*0|shared_filesystems\\s*=)");

  private final Path root;
  private final List<MountTable.Row> mounts;

  private ToolNotes(Path root, MountTable table) {
    this.root = root;
    this.mounts = table.rows().stream().filter(MountTable.Row::isLockstep).toList();
  }

  /**
   * @param root the directory that has etc, proc, run and usr
   */
  public static List<String> of(Path root) throws IOException {
    ToolNotes notes = new ToolNotes(root, MountTable.read(root.resolve("proc/self/mountinfo")));
    return Stream.of(
            notes.sync(/* ofRoot= */ true),
            notes.sync(/* ofRoot= */ false),
            notes.updatedb(),
            notes.containers(),
            notes.libvirt(),
            notes.ganesha())
        .flatMap(Optional::stream)
        .toList();
  }

  /** The cure differs by who has mounted, so root's mounts have a note of their own. */
  private Optional<String> sync(boolean ofRoot) {
    List<String> missed =
        mounts.stream()
            .filter(mount -> mount.type().equals(MountTable.LOCKSTEP))
            .filter(mount -> (mount.owner() == 0) == ofRoot)
            .map(MountTable.Row::directory)
            .distinct()
            .toList();
    if (missed.isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(
        "sync and sync -f do not reach %s: use sync -d %s, or %s"
            .formatted(
                Phrases.some(missed, ", "),
                missed.size() == 1 ? Shell.quote(missed.getFirst()) : "on each mount point",
                ofRoot
                    ? "mount it again with feature level 7 and a free loop device"
                    : "let root mount it"));
  }

  private Optional<String> updatedb() {
    String config = text("etc/updatedb.conf");
    // The file stays when its package is removed.
    if (config.isEmpty()
        || !existsAny("usr/bin/updatedb", "usr/sbin/updatedb", "usr/sbin/updatedb.plocate")) {
      return Optional.empty();
    }
    return mounts.stream()
        .filter(mount -> values(config, "PRUNEFS").noneMatch(mount.type()::equalsIgnoreCase))
        .filter(mount ->
            values(config, "PRUNEPATHS")
                .noneMatch(path -> isIn(mount.directory(), /* directory= */ path)))
        .findFirst()
        .map(mount ->
            "updatedb lists all of %s every night: add %s to PRUNEFS in /etc/updatedb.conf"
                .formatted(mount.directory(), mount.type()));
  }

  private static Stream<String> values(String config, String variable) {
    return Pattern.compile("(?m)^\\s*" + variable + "\\s*=\\s*\"([^\"]*)\"")
        .matcher(config)
        .results()
        .flatMap(found -> Stream.of(found.group(1).split("\\s+")))
        .filter(value -> !value.isEmpty());
  }

  /** A new mount reaches a container only from a parent mount that is shared. */
  private Optional<String> containers() {
    if (!existsAny("run/docker.sock", "run/podman")) {
      return Optional.empty();
    }
    List<String> unshared =
        text("proc/self/mountinfo")
            .lines()
            .filter(line -> !line.matches("(\\S+ ){6}(\\S+:\\d+ )*shared:.*"))
            .map(line -> line.split(" ", 2)[0])
            .toList();
    return mounts.stream()
        .filter(mount -> unshared.contains(String.valueOf(mount.parent())))
        .findFirst()
        .map(mount ->
            "running containers would not see a new mount on "
                + mount.directory()
                + ", because the mount above it is not shared"
                + MANUAL);
  }

  private Optional<String> libvirt() {
    if (OWNERS_STAY.matcher(text("etc/libvirt/qemu.conf")).find()) {
      return Optional.empty();
    }
    return texts("etc/libvirt/qemu", "*.xml").stream()
        .flatMap(machine -> PLAIN_DISK.matcher(machine).results())
        .map(found -> found.group(1))
        .filter(this::isOnMount)
        .findFirst()
        .map(disk ->
            "libvirt takes "
                + disk
                + " for a local file: it refuses a live migration, and changes the file's"
                + " owner after a forced one"
                + MANUAL);
  }

  private Optional<String> ganesha() {
    String config = text("etc/ganesha/ganesha.conf").replaceAll("#.*", "");
    if (Pattern.compile("(?i)fsid_type\\s*=\\s*\"?Major64").matcher(config).find()) {
      return Optional.empty();
    }
    return Pattern.compile("(?i)\\bPath\\s*=\\s*\"?([^\";]*[^\";\\s])")
        .matcher(config)
        .results()
        .map(found -> found.group(1))
        .filter(this::isOnMount)
        .findFirst()
        .map(path ->
            "NFS clients of "
                + path
                + " can get ESTALE when it is mounted again, because ganesha's export lacks"
                + " fsid_type = Major64"
                + MANUAL);
  }

  private Stream<String> directories() {
    return mounts.stream().map(MountTable.Row::directory);
  }

  private boolean isOnMount(String path) {
    return directories().anyMatch(mount -> isIn(path, mount));
  }

  private static boolean isIn(String path, String directory) {
    return (path + "/").startsWith(directory + "/");
  }

  private boolean existsAny(String... names) {
    return Stream.of(names).map(root::resolve).anyMatch(Files::exists);
  }

  private List<String> texts(String directory, String glob) {
    List<String> all = new ArrayList<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(root.resolve(directory), glob)) {
      files.forEach(file -> all.add(text(file)));
      return all;
    } catch (IOException | DirectoryIteratorException _) {
      return List.of();
    }
  }

  private String text(String name) {
    return text(root.resolve(name));
  }

  private static String text(Path file) {
    try {
      return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
    } catch (IOException _) {
      return "";
    }
  }
}
