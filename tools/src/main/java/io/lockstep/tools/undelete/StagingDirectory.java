package io.lockstep.tools.undelete;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.lockstep.linux.FailedCall;
import io.lockstep.linux.Statx;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * A private directory beside the target, in which a copy grows until it gets its real name. Its
 * name follows from user and target, so a repeated command removes what a killed one has left.
 * Confined to its command.
 */
final class StagingDirectory implements AutoCloseable {
  private static final String PREFIX = ".lockstep-undelete-";
  private static final String LOCK = "lock";
  private static final String LINKS = "links";
  private static final int OWNER_WRITE = 0200;

  private final HeldFile parent;
  private final List<String> way;
  private final String name;
  private final HeldFile directory;
  private final String copyName = UUID.randomUUID().toString();
  private @Nullable HeldFile lock;

  /**
   * @param way from {@code parent} to the target
   */
  StagingDirectory(HeldFile parent, List<String> way) throws FailedCall {
    this.parent = parent;
    this.way = way;
    this.name =
        PREFIX
            + UUID.nameUUIDFromBytes(
                (HeldFile.ownUser() + "/" + String.join("/", way)).getBytes(ISO_8859_1));
    FailedCall.succeeds(() -> parent.makeDirectory(name), ErrorCodes.EEXIST());
    this.directory = parent.child(name);
  }

  /** Locks and empties the directory. Returns one in it for the spare links of {@link TreeCopy}. */
  HeldFile take() throws IOException, UserError {
    Statx status = directory.status();
    if (status.type() != Statx.DIRECTORY
        || status.user() != HeldFile.ownUser()
        || (status.mode() & 0077) != 0) {
      throw UserError.failed(
          "%s is not a private directory of this user: remove it, or choose another place with --to",
          directory.path());
    }
    // The copy must inherit nothing from its new place.
    FailedCall.succeeds(
        () -> directory.removeXattr("system.posix_acl_default"),
        ErrorCodes.ENODATA(),
        ErrorCodes.EOPNOTSUPP());
    directory.setMode(0700);
    HeldFile file = directory.create(LOCK);
    try {
      file.lock();
    } catch (FailedCall e) {
      file.close();
      e.expect(ErrorCodes.EAGAIN());
      throw UserError.failed("another undelete of this path is running: wait for its end");
    }
    lock = file;
    empty();
    directory.makeDirectory(copyName);
    // Finds out before the work whether the filesystem can do the last step.
    if (!FailedCall.succeeds(
        () -> directory.move(copyName, directory, LINKS), ErrorCodes.EINVAL())) {
      throw UserError.failed(
          "the filesystem of %s cannot rename without overwriting: choose another place with --to",
          parent.path());
    }
    return directory.child(LINKS);
  }

  /**
   * Runs the copy to its end, and closes it.
   *
   * @param original what the first name of the way is to be a copy of
   */
  void fill(TreeCopy copy, HeldFile original) throws IOException {
    try (copy) {
      copy.copy(original, way.subList(1, way.size()), directory, copyName);
    } catch (FailedCall e) {
      String underRealName =
          e.getMessage().replace(name + "/" + copyName, RawPath.text(way.getFirst()));
      throw new FailedCall(e.errno(), "nothing was restored: " + underRealName);
    }
  }

  /**
   * Gives the copy its real name, durably. Parents that were made meanwhile are used as they are.
   * Returns false if the target itself was made.
   */
  boolean tryPublish() throws IOException {
    remove(directory, LINKS);
    List<String> staged = new ArrayList<>(way);
    staged.set(0, copyName);
    for (int i = 0; i < way.size(); i++) {
      try (HeldFile from = directory.walk(staged.subList(0, i));
          HeldFile into = parent.walk(way.subList(0, i))) {
        from.setMode(0700);
        if (tryMove(from, staged.get(i), into, way.get(i))) {
          // A directory that the user may write but not read cannot be synced itself.
          if (!FailedCall.succeeds(() -> sync(into), ErrorCodes.EACCES())) {
            sync(from);
          }
          return true;
        }
      }
    }
    return false;
  }

  private static void sync(HeldFile directory) throws FailedCall {
    try (HeldFile open = directory.reopen()) {
      open.sync();
    }
  }

  private static boolean tryMove(HeldFile from, String name, HeldFile into, String newName)
      throws FailedCall {
    try (HeldFile moved = from.child(name)) {
      Statx status = moved.status();
      // Only root can give a read-only directory another parent.
      boolean readOnly = status.type() == Statx.DIRECTORY && (status.mode() & OWNER_WRITE) == 0;
      if (readOnly) {
        moved.setMode(status.mode() | OWNER_WRITE);
      }
      boolean done = FailedCall.succeeds(() -> from.move(name, into, newName), ErrorCodes.EEXIST());
      if (readOnly) {
        moved.setMode(status.mode());
      }
      return done;
    }
  }

  private void empty() throws IOException {
    List<String> left = new ArrayList<>();
    directory.list(left::add);
    left.remove(LOCK);
    for (String each : left) {
      // A command that has lost its lock may still run. It must not publish a half-removed tree.
      String doomed = UUID.randomUUID().toString();
      directory.move(each, directory, doomed);
      remove(directory, doomed);
    }
  }

  private static void remove(HeldFile from, String name) throws IOException {
    if (!FailedCall.succeeds(() -> from.unlink(name), ErrorCodes.EISDIR())) {
      try (HeldFile tree = from.child(name)) {
        tree.setMode(0700);
        tree.list(entry -> remove(tree, entry));
      }
      from.removeDirectory(name);
    }
  }

  /** Removes what this command has made, and the directory unless another command uses it. */
  @Override
  public void close() throws IOException {
    try (directory;
        HeldFile held = lock) {
      if (held != null) {
        for (String own : List.of(copyName, LINKS, LOCK)) {
          if (FailedCall.succeeds(() -> directory.child(own).close(), ErrorCodes.ENOENT())) {
            remove(directory, own);
          }
        }
      }
    }
    // An append-only parent keeps it.
    FailedCall.succeeds(
        () -> parent.removeDirectory(name),
        ErrorCodes.ENOTEMPTY(),
        ErrorCodes.ENOENT(),
        ErrorCodes.EPERM());
  }
}
