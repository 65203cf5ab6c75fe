package io.lockstep.storage.directory;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.storage.files.StoreFailure;
import io.lockstep.storage.rows.Checksummed;
import io.lockstep.storage.rows.ObjectKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Names, creates, finds and quarantines the directories of replicas in a data directory. The
 * package documentation shows the layout.
 *
 * <p>A directory is created under a temporary name and then renamed, so it is either complete or
 * absent.
 *
 * <p>Immutable.
 */
public final class ReplicaDirectory {
  private static final String KIND = "STRP";
  private static final int VERSION = 1;
  private static final String LAYER_SUFFIX = ".0";
  private static final String NEW_PREFIX = ".new-";
  private static final String GONE_PREFIX = ".gone-";

  private final Path replicas;
  private final Quarantine quarantine;
  private final UUID daemon;

  public ReplicaDirectory(Path root, UUID daemon) throws IOException {
    this.replicas = root.resolve("replicas");
    this.quarantine = new Quarantine(root.resolve("quarantine"));
    this.daemon = daemon;
    Files.createDirectories(replicas);
    DurableFiles.sync(root);
  }

  /** The directory that has all replicas. */
  public Path root() {
    return replicas;
  }

  public Path directory(long set) {
    return replicas.resolve(hex(set));
  }

  /** The file of an object's head layer. */
  public Path object(ObjectKey key) {
    String name = hex(key.inode());
    return directory(key.set())
        .resolve("objects")
        .resolve(name.substring(name.length() - 2))
        .resolve(name + LAYER_SUFFIX);
  }

  /** The directory of a replica's frozen layers. It is made with the first of them. */
  public Path layers(long set) {
    return directory(set).resolve("layers");
  }

  /** The entries of a directory whose names are numbers; none if there is no such directory. */
  public static List<Long> numbers(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    return DurableFiles.list(directory).stream()
        .map(entry -> number(entry.getFileName().toString()))
        .filter(number -> number != null)
        .toList();
  }

  /**
   * Creates the directory, or reuses one that an earlier try left complete and empty. Anything else
   * with that name is moved to quarantine first.
   */
  public void ensure(long set, long volume, long wallTimeNs) throws IOException {
    Path directory = directory(set);
    if (Files.exists(directory)) {
      if (isEmptyReplica(directory, set, volume)) {
        return;
      }
      quarantine.take(directory, "found where replica " + hex(set) + " was to be made", wallTimeNs);
    }
    Path fresh = replicas.resolve(NEW_PREFIX + hex(set));
    if (Files.exists(fresh)) {
      quarantine.take(fresh, "left by a creation that did not finish", wallTimeNs);
    }
    Path objects = fresh.resolve("objects");
    Files.createDirectories(objects);
    for (int i = 0; i < 256; i++) {
      Files.createDirectory(objects.resolve(HexFormat.of().toHexDigits((byte) i)));
    }
    DurableFiles.replace(fresh.resolve("replica"), replicaFile(set, volume));
    DurableFiles.sync(objects);
    DurableFiles.sync(fresh);
    DurableFiles.move(fresh, directory);
  }

  private byte[] replicaFile(long set, long volume) {
    ByteBuffer content = ByteBuffer.allocate(32).putLong(set).putLong(volume);
    content.putLong(daemon.getMostSignificantBits()).putLong(daemon.getLeastSignificantBits());
    return Checksummed.file(KIND, VERSION, content.array());
  }

  /** Whether the directory does not exist, or is a complete replica without objects. */
  public boolean isEmpty(long set, long volume) {
    Path directory = directory(set);
    return !Files.exists(directory) || isEmptyReplica(directory, set, volume);
  }

  private boolean isEmptyReplica(Path directory, long set, long volume) {
    try {
      check(set);
      boolean[] hasObjects = new boolean[1];
      listObjects(set, _ -> hasObjects[0] = true, _ -> hasObjects[0] = true);
      ByteBuffer content = content(directory);
      return !hasObjects[0] && content.getLong() == set && content.getLong() == volume;
    } catch (IOException | Outcome _) {
      return false;
    }
  }

  /**
   * Writes the file that names a replica anew, if it is damaged or lost. The database has all that
   * it says, and the checksums that would expose foreign objects.
   */
  public boolean tryMend(long set, long volume) throws IOException {
    Path directory = directory(set);
    if (!Files.isDirectory(directory.resolve("objects")) || !isNameless(directory)) {
      return false;
    }
    DurableFiles.replace(directory.resolve("replica"), replicaFile(set, volume));
    return true;
  }

  private static boolean isNameless(Path directory) {
    try {
      content(directory);
      return false;
    } catch (IOException e) {
      return e instanceof NoSuchFileException;
    } catch (Outcome e) {
      return e.code() == ErrorCode.CORRUPT;
    }
  }

  /** Checks that the directory is complete and belongs to this daemon and set. */
  public void check(long set) throws Outcome {
    Path directory = directory(set);
    try {
      if (!Files.isDirectory(directory.resolve("objects"))) {
        throw new Outcome(ErrorCode.CORRUPT, directory + " has no directory 'objects'");
      }
      ByteBuffer content = content(directory);
      long foundSet = content.getLong();
      content.getLong();
      UUID foundDaemon = new UUID(content.getLong(), content.getLong());
      if (foundSet != set || !foundDaemon.equals(daemon)) {
        throw new Outcome(
            ErrorCode.CORRUPT,
            directory + " is of set " + hex(foundSet) + " on daemon " + foundDaemon);
      }
    } catch (IOException e) {
      throw new Outcome(StoreFailure.code(e), directory + ": " + IoReason.of(e));
    }
  }

  private static ByteBuffer content(Path directory) throws IOException, Outcome {
    return Checksummed.read(directory.resolve("replica"), KIND, VERSION);
  }

  /** Lists the sets that have a directory. Entries with other names are added to {@code strays}. */
  public List<Long> list(List<Path> strays) throws IOException {
    List<Long> sets = new ArrayList<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(replicas)) {
      for (Path entry : entries) {
        Long set = number(entry.getFileName().toString());
        if (set != null && Files.isDirectory(entry)) {
          sets.add(set);
        } else {
          strays.add(entry);
        }
      }
    }
    return sets;
  }

  /** Calls {@code onObject} for each object file of a replica, and {@code onStray} for others. */
  public void listObjects(long set, LongConsumer onObject, Consumer<Path> onStray)
      throws IOException {
    try (DirectoryStream<Path> groups =
        Files.newDirectoryStream(directory(set).resolve("objects"))) {
      for (Path group : groups) {
        if (!Files.isDirectory(group)) {
          onStray.accept(group);
          continue;
        }
        listGroup(set, group, onObject, onStray);
      }
    }
  }

  private void listGroup(long set, Path group, LongConsumer onObject, Consumer<Path> onStray)
      throws IOException {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(group)) {
      for (Path file : files) {
        ObjectKey key = objectAt(set, file);
        if (key != null) {
          onObject.accept(key.inode());
        } else {
          onStray.accept(file);
        }
      }
    }
  }

  /** The object whose head this file is, or null. */
  public @Nullable ObjectKey objectAt(long set, Path file) {
    String name = file.getFileName().toString();
    Long inode =
        name.endsWith(LAYER_SUFFIX)
            ? number(name.substring(0, name.length() - LAYER_SUFFIX.length()))
            : null;
    ObjectKey key = inode == null ? null : new ObjectKey(set, inode);
    return key != null && file.equals(object(key)) ? key : null;
  }

  public Quarantine quarantine() {
    return quarantine;
  }

  /** Renames the directory durably, then deletes it. */
  public void delete(long set) throws IOException {
    Path directory = directory(set);
    Path gone = replicas.resolve(GONE_PREFIX + hex(set));
    DurableFiles.deleteTree(gone);
    if (Files.exists(directory)) {
      DurableFiles.move(directory, gone);
    }
    DurableFiles.deleteTree(gone);
  }

  /** A name for a file that is being deleted. {@link #isGone} knows it. */
  public Path gone(long number) {
    return replicas.resolve(GONE_PREFIX + "file-" + hex(number));
  }

  /** Whether this is what an interrupted deletion has left. */
  public static boolean isGone(Path stray) {
    return stray.getFileName().toString().startsWith(GONE_PREFIX);
  }

  /** Finishes a deletion that a crash interrupted. False if {@code stray} is something else. */
  public boolean finishDelete(Path stray) throws IOException {
    if (!isGone(stray)) {
      return false;
    }
    DurableFiles.deleteTree(stray);
    return true;
  }

  public static String hex(long id) {
    return HexFormat.of().toHexDigits(id);
  }

  public static @Nullable Long number(String hex) {
    if (hex.length() != 16) {
      return null;
    }
    try {
      long value = Long.parseUnsignedLong(hex, 16);
      return hex(value).equals(hex) ? value : null;
    } catch (NumberFormatException _) {
      return null;
    }
  }
}
