package io.lockstep.tools.disks;

import io.lockstep.core.DirectoryLock;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Shell;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * The directory of a storage daemon beneath a mount that came later. A child process unmounts that
 * in a mount namespace of its own, and this class reads through the child's root in {@code /proc}.
 * Other processes see no change. Only root can do this. Confined to its caller.
 */
public final class HiddenData implements AutoCloseable {
  private static final long LOOK_S = 10;

  /** Unmounts reach this namespace from outside, and never leave it. */
  private static final List<String> UNSHARE =
      List.of("unshare", "--mount", "--propagation", "slave");

  private static final String SCRIPT =
      "for mount; do umount -n -i -l \"$mount\" || exit; done; echo; read -r end";

  private final Process child;
  private final Path data;
  private final List<String> mounts;

  private HiddenData(Process child, Path data, List<String> mounts) {
    this.child = child;
    this.data = data;
    this.mounts = List.copyOf(mounts);
  }

  /** Whether this user can see beneath mounts. */
  public static boolean canLook() {
    return look(Path.of("/"), List.of()).map(HiddenData::closed).isPresent();
  }

  /** Empty if no mount hides a daemon's directory at this real path, or this user cannot look. */
  public static Optional<HiddenData> at(Path data) throws IOException {
    return at(data, view -> StoredDaemon.in(view).isPresent());
  }

  /**
   * The mounts that hide a directory of any kind, the newest first. Empty if there are none, or
   * this user cannot look.
   *
   * @param isWanted recognizes the directory, under another path
   */
  public static List<String> mountsOver(Path directory, Predicate<Path> isWanted)
      throws IOException {
    return at(real(directory), isWanted)
        .map(HiddenData::closed)
        .map(hidden -> hidden.mounts)
        .orElse(List.of());
  }

  /** Resolves the links in the part of the path that exists. */
  private static Path real(Path path) throws IOException {
    return Files.exists(path)
        ? path.toRealPath()
        : real(path.getParent()).resolve(path.getFileName());
  }

  private static Optional<HiddenData> at(Path data, Predicate<Path> isWanted) throws IOException {
    List<String> mounts = new ArrayList<>();
    for (MountTable.Row row : DiskPlace.here().above(data)) {
      mounts.add(row.directory());
      Optional<HiddenData> view = look(data, mounts);
      if (view.isEmpty() || isWanted.test(view.get().view())) {
        return view;
      }
      view.get().close();
    }
    return Optional.empty();
  }

  private static Optional<HiddenData> look(Path data, List<String> mounts) {
    List<String> command = new ArrayList<>(UNSHARE);
    command.addAll(List.of("sh", "-c", SCRIPT, "sh"));
    command.addAll(mounts);
    Process child;
    try {
      child = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start();
    } catch (IOException _) {
      return Optional.empty();
    }
    if (CompletableFuture.supplyAsync(() -> isReady(child))
        .completeOnTimeout(false, LOOK_S, TimeUnit.SECONDS)
        .join()) {
      return Optional.of(new HiddenData(child, data, mounts));
    }
    child.destroyForcibly();
    return Optional.empty();
  }

  private static boolean isReady(Process child) {
    try {
      return child.getInputStream().read() >= 0;
    } catch (IOException _) {
      return false;
    }
  }

  private Path view() {
    return Path.of("/proc/" + child.pid() + "/root" + data);
  }

  public Optional<StoredDaemon> daemon() {
    return StoredDaemon.in(view());
  }

  /**
   * Copies the data to a new directory, which gets its name only when it is whole and durable. The
   * hidden one is then renamed, so that no daemon starts on it when the disk is not mounted.
   *
   * @return a command that deletes the hidden directory
   */
  public String copyTo(Path target) throws IOException, UserError, InterruptedException {
    DirectoryLock lock = DirectoryLock.tryLock(view());
    if (lock == null) {
      throw UserError.failed(
          "a daemon still uses the hidden %s, and ends by itself; repeat this command in some seconds",
          data);
    }
    try (lock) {
      Path part = target.resolveSibling(target.getFileName() + ".unfinished-copy");
      DurableFiles.deleteTree(part);
      run("cp", "-a", "--sparse=auto", "-T", view().toString(), part.toString());
      run("sync", "-f", part.toString());
      // It replaces an empty directory, and no other.
      DurableFiles.move(part, target);
      String old = data.getFileName() + ".copied-" + System.currentTimeMillis() / 1000;
      DurableFiles.move(view(), view().resolveSibling(old));
      return beneath(mounts, "rm -r " + Shell.quote(data.resolveSibling(old)));
    }
  }

  /** A line for root's shell that runs a command without these mounts. */
  public static String beneath(List<String> mounts, String command) {
    StringBuilder script = new StringBuilder();
    mounts.forEach(mount -> script.append("umount -l " + Shell.quote(mount) + " && "));
    return "unshare -m sh -c " + Shell.quote(script + command);
  }

  /** Has no deadline: a copy lasts as long as its data is large, and Ctrl-C loses nothing. */
  private void run(String... command) throws IOException, UserError, InterruptedException {
    if (new ProcessBuilder(command).inheritIO().start().waitFor() != 0) {
      throw UserError.failed(
          "%s failed, and the hidden %s is unchanged; mend that, and repeat this command",
          command[0], data);
    }
  }

  private HiddenData closed() {
    close();
    return this;
  }

  @Override
  public void close() {
    child.destroyForcibly();
  }
}
