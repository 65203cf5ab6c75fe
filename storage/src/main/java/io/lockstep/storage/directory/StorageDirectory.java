package io.lockstep.storage.directory;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.DirectoryLock;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.storage.files.StoreFailure;
import io.lockstep.storage.rows.Checksummed;
import io.lockstep.storage.rows.DamagedDatabase;
import io.lockstep.wire.HostPort;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.OptionalInt;
import java.util.UUID;

/**
 * The data directory of one daemon. Records which daemon and cluster it belongs to and how often
 * the daemon was started, and keeps a second daemon from using it.
 *
 * <p>A user's mistakes show when the directory is opened. So each message names the directory, what
 * was found and what to do.
 *
 * <p>Guarded by its own lock.
 */
public final class StorageDirectory implements AutoCloseable {
  /** Only the daemon's user may read the directory. */
  public static final FileAttribute<?> PRIVATE =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

  private static final String IDENTITY = "identity";
  private static final String INCARNATION = "incarnation";
  private static final String MASTERS = "masters";
  private static final String IDENTITY_KIND = "STID";
  private static final String INCARNATION_KIND = "STIN";

  /**
   * From 2 on, objects may have layers. Each start writes the version with the incarnation. So an
   * older daemon, which would take a head for the whole object, refuses the directory.
   */
  private static final int VERSION = 2;

  /** The version of the identity is the feature level plus this. */
  private static final int ABOVE_LEVEL = VERSION - FeatureLevel.FIRST;

  private final Path root;
  private final DirectoryLock held;
  private final UUID daemon;
  private volatile long incarnation;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private long cluster;

  private volatile int level;

  private StorageDirectory(
      Path root, DirectoryLock held, UUID daemon, long cluster, long incarnation, int level) {
    this.level = level;
    this.root = root;
    this.held = held;
    this.daemon = daemon;
    this.cluster = cluster;
    this.incarnation = incarnation;
  }

  /**
   * Locks the directory for this process, creates it if needed, and begins a new incarnation.
   *
   * @param expectedCluster 0 = any
   * @param expectedDaemon null = any. The id that a new directory gets; if null, it gets {@code
   *     fresh}
   * @param fresh the UUID of a new daemon
   */
  public static StorageDirectory open(
      Path root, long expectedCluster, UUID expectedDaemon, UUID fresh) throws Outcome {
    try {
      Files.createDirectories(root, PRIVATE);
    } catch (FileAlreadyExistsException _) {
      throw new Outcome(
          ErrorCode.INVALID_ARGUMENT,
          "data directory " + root + ": is a file, expected a directory");
    } catch (IOException e) {
      throw unusable(root, "cannot be made", e);
    }
    if (!Files.isWritable(root)) {
      throw new Outcome(
          ErrorCode.ACCESS_DENIED, "data directory " + root + " is not writable for this user");
    }
    DirectoryLock held = null;
    try {
      held = lock(root);
      StorageDirectory opened = openLocked(root, held, expectedCluster, expectedDaemon, fresh);
      held = null;
      return opened;
    } catch (IOException e) {
      throw unusable(root, "cannot be used", e);
    } finally {
      closeQuietly(held);
    }
  }

  private static StorageDirectory openLocked(
      Path root, DirectoryLock held, long expectedCluster, UUID expectedDaemon, UUID fresh)
      throws IOException, Outcome {
    Path identity = root.resolve(IDENTITY);
    UUID daemon = expectedDaemon == null ? fresh : expectedDaemon;
    long cluster = expectedCluster;
    int level = FeatureLevel.OLDEST_SERVED;
    if (Files.exists(identity)) {
      ByteBuffer content = identity(identity);
      level = levelIn(identity);
      if (level < FeatureLevel.OLDEST_SERVED) {
        throw new Outcome(
            ErrorCode.WRONG_VERSION, FeatureLevel.tooLow("data directory " + root, level));
      }
      cluster = content.getLong();
      daemon = new UUID(content.getLong(), content.getLong());
      checkExpected(root, cluster, daemon, expectedCluster, expectedDaemon);
    } else if (Files.exists(root.resolve("db")) || Files.exists(root.resolve("replicas"))) {
      throw new Outcome(
          ErrorCode.CORRUPT,
          "data directory "
              + root
              + " has data but no file '"
              + IDENTITY
              + "' that says whose: part of it was deleted; if other replicas are in step, "
              + "delete the rest (rm -r "
              + root
              + ") and start again");
    }
    if (!Files.exists(identity) || (cluster == 0 && expectedCluster != 0)) {
      cluster = cluster == 0 ? expectedCluster : cluster;
      DurableFiles.replace(identity, identityFile(cluster, daemon, level));
    }
    long incarnation = lastIncarnation(root) + 1;
    storeIncarnation(root, incarnation);
    return new StorageDirectory(root, held, daemon, cluster, incarnation, level);
  }

  private static void storeIncarnation(Path root, long incarnation) throws IOException {
    DurableFiles.replace(
        root.resolve(INCARNATION),
        Checksummed.file(
            INCARNATION_KIND, VERSION, ByteBuffer.allocate(8).putLong(incarnation).array()));
  }

  private static ByteBuffer identity(Path file) throws IOException, Outcome {
    return Checksummed.read(file, IDENTITY_KIND, FeatureLevel.HIGHEST + ABOVE_LEVEL);
  }

  private static int levelIn(Path identity) throws IOException {
    return FeatureLevel.of(Checksummed.version(Files.readAllBytes(identity)) - ABOVE_LEVEL);
  }

  /** The feature level of a directory that is not open; empty if it has no sound identity. */
  public static OptionalInt levelOf(Path root) {
    try {
      Path file = root.resolve(IDENTITY);
      identity(file);
      return OptionalInt.of(levelIn(file));
    } catch (IOException | Outcome _) {
      // Opening the directory makes an identity, or says what is wrong.
      return OptionalInt.empty();
    }
  }

  /**
   * Lets {@link #open} accept a directory from below the oldest served level. Call it only when its
   * cluster has reached that level (P19). It replaces the identity in one step, and nothing else:
   * the readers of all older formats remain, and a missing stamp or tally counts as the first one.
   */
  public static void migrate(Path root) throws Outcome {
    try (DirectoryLock held = lock(root)) {
      Path file = root.resolve(IDENTITY);
      if (levelIn(file) < FeatureLevel.OLDEST_SERVED) {
        DurableFiles.replace(
            file, identityFile(clusterOf(root), daemonOf(root), FeatureLevel.OLDEST_SERVED));
      }
      held.check();
    } catch (IOException e) {
      throw unusable(root, "cannot be written", e);
    }
  }

  private static DirectoryLock lock(Path root) throws IOException, Outcome {
    DirectoryLock held = DirectoryLock.tryLock(root);
    if (held == null) {
      throw new Outcome(
          ErrorCode.RESOURCE_BUSY,
          "data directory " + root + " is in use by another running daemon");
    }
    return held;
  }

  /** The cluster that a data directory belongs to; 0 if it has not joined one yet. */
  public static long clusterOf(Path root) throws IOException, Outcome {
    Path file = root.resolve(IDENTITY);
    return Files.exists(file) ? identity(file).getLong() : 0;
  }

  /** The daemon that a data directory belongs to. */
  public static UUID daemonOf(Path root) throws IOException, Outcome {
    ByteBuffer content = identity(root.resolve(IDENTITY));
    content.position(content.position() + Long.BYTES);
    return new UUID(content.getLong(), content.getLong());
  }

  private static void checkExpected(
      Path root, long cluster, UUID daemon, long expectedCluster, UUID expectedDaemon)
      throws Outcome {
    if (expectedCluster != 0 && cluster != 0 && cluster != expectedCluster) {
      throw otherCluster(root, cluster, expectedCluster);
    }
    if (expectedDaemon != null && !daemon.equals(expectedDaemon)) {
      throw new Outcome(
          ErrorCode.INVALID_ARGUMENT,
          "data directory "
              + root
              + " belongs to daemon "
              + daemon
              + ", not to "
              + expectedDaemon
              + ": give each daemon its own directory");
    }
  }

  private static Outcome otherCluster(Path root, long found, long expected) {
    return new Outcome(
        ErrorCode.WRONG_CLUSTER,
        "data directory "
            + root
            + " belongs to cluster "
            + Long.toHexString(found)
            + ", the master is of cluster "
            + Long.toHexString(expected)
            + ": use another directory or the right master");
  }

  private static long lastIncarnation(Path root) throws IOException, Outcome {
    Path file = root.resolve(INCARNATION);
    if (!Files.exists(file)) {
      return 0;
    }
    try {
      return Checksummed.read(file, INCARNATION_KIND, VERSION).getLong();
    } catch (Outcome e) {
      if (e.code() != ErrorCode.CORRUPT) {
        throw e;
      }
      // The master takes the directory for an old copy, and tells it the number (P30).
      return 0;
    }
  }

  private static byte[] identityFile(long cluster, UUID daemon, int level) {
    ByteBuffer content = ByteBuffer.allocate(24);
    content.putLong(cluster);
    content.putLong(daemon.getMostSignificantBits()).putLong(daemon.getLeastSignificantBits());
    return Checksummed.file(IDENTITY_KIND, level + ABOVE_LEVEL, content.array());
  }

  private static Outcome unusable(Path root, String what, IOException e) {
    return new Outcome(
        StoreFailure.code(e), "data directory " + root + " " + what + ": " + IoReason.of(e));
  }

  public Path root() {
    return root;
  }

  public Path database() {
    return root.resolve("db");
  }

  /** The addresses of masters, host:port, that {@link #keepMasters} stored; none = never. */
  public static List<String> mastersOf(Path root) throws IOException {
    Path file = root.resolve(MASTERS);
    try {
      String text = Files.exists(file) ? new String(Files.readAllBytes(file), UTF_8) : "";
      // A line without its end is torn. The next heartbeat brings all addresses again.
      return text.substring(0, text.lastIndexOf('\n') + 1)
          .lines()
          .filter(line -> line.matches("\\p{Graph}+") && HostPort.parse(line) != null)
          .toList();
    } catch (IOException e) {
      if (DamagedDatabase.isUnreadable(e)) {
        return List.of();
      }
      throw e;
    }
  }

  /** Stores the addresses of all masters, so that the next run finds one after they have moved. */
  public void keepMasters(List<String> addresses) throws IOException {
    keepMasters(root, addresses);
  }

  /** The same for a directory that is not open. */
  public static void keepMasters(Path root, List<String> addresses) throws IOException {
    Files.createDirectories(root, PRIVATE);
    DurableFiles.replace(
        root.resolve(MASTERS), (String.join("\n", addresses) + "\n").getBytes(UTF_8));
  }

  /** Fails if the directory was removed or replaced: nothing written to it is durable then. */
  public void check() throws IOException {
    held.check();
  }

  /** A regular file that the directory always has. */
  public Path identityFile() {
    return root.resolve(IDENTITY);
  }

  public UUID daemon() {
    return daemon;
  }

  /** The number of this run; higher than that of any earlier run. */
  public long incarnation() {
    return incarnation;
  }

  /** An old copy has forgotten runs (P30). Call this only before the daemon serves anything. */
  public void raiseIncarnationAbove(long used) throws IOException {
    if (incarnation <= used) {
      storeIncarnation(root, used + 1);
      incarnation = used + 1;
    }
  }

  /** 0 until a master has answered. */
  public long cluster() {
    synchronized (lock) {
      return cluster;
    }
  }

  /** Stores the master's cluster durably. WRONG_CLUSTER if the directory has another one. */
  public void joinCluster(long joined) throws Outcome {
    long known = cluster();
    if (known == joined) {
      return;
    }
    if (known != 0) {
      throw otherCluster(root, known, joined);
    }
    try {
      DurableFiles.replace(root.resolve(IDENTITY), identityFile(joined, daemon, level));
    } catch (IOException e) {
      throw unusable(root, "cannot be written", e);
    }
    synchronized (lock) {
      cluster = joined;
    }
  }

  /** The feature level whose formats the daemon may write here (P19). It never falls. */
  public int level() {
    return level;
  }

  /**
   * Adopts the level of the cluster, if it is higher. Older software refuses the directory before
   * {@link #level} shows it. Called by the thread that calls {@link #joinCluster}.
   */
  public void raiseLevel(int next) throws Outcome {
    if (next <= level) {
      return;
    }
    if (next > FeatureLevel.HIGHEST) {
      throw new Outcome(ErrorCode.WRONG_VERSION, FeatureLevel.refusal(next, FeatureLevel.HIGHEST));
    }
    try {
      DurableFiles.replace(root.resolve(IDENTITY), identityFile(cluster(), daemon, next));
    } catch (IOException e) {
      throw unusable(root, "cannot be written", e);
    }
    level = next;
  }

  @Override
  public void close() {
    closeQuietly(held);
  }

  private static void closeQuietly(DirectoryLock held) {
    if (held != null) {
      try {
        held.close();
      } catch (IOException _) {
        // Nothing was written through it.
      }
    }
  }
}
