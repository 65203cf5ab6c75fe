package io.lockstep.metadata.store;

import io.lockstep.core.DirectoryLock;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Shell;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A master's data directory. Only one process at a time can open it. Its file {@code identity}
 * names the cluster to which it belongs.
 *
 * <pre>
 * identity   lines: kind and feature level, cluster, name of this master, CRC32C of those before
 * masters    the other masters, for the next start: a name and an address in each line
 * joining    exists until the cluster has confirmed that it counts on no former master of this name;
 *            the name that this master had before it was put aside, or nothing
 * copying    exists from then on, until the leader has added this master
 * old-copy   exists once a storage daemon has shown the log to be old (P30); no master starts then
 * port       the port of the last run
 * lock       locked while a process uses this directory
 * ballast    reserves room on the disk, and has no content (P47)
 * raft/      the Raft log, by Ratis
 * state/     the live store, and its checkpoints
 * damage-... what the next start has to mend: see {@link DamageNotes}
 * damaged-N/ what this master has given up: see {@link DamagedDirectories}
 * before-restore-N/ what a {@link Replacement} has moved there
 * </pre>
 *
 * <p>Immutable but for {@link #close}.
 */
public final class MasterDirectory implements AutoCloseable {
  /** The name of the file that reserves room. */
  public static final String BALLAST = "ballast";

  /** Only the user that runs the master may read the directory. */
  private static final FileAttribute<?> PRIVATE =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

  /** What an interrupted first start may leave. */
  private static final Set<String> BEFORE_IDENTITY =
      Set.of(
          "lock",
          BALLAST,
          "identity.tmp",
          "masters",
          "masters.tmp",
          "joining",
          "joining.tmp",
          "port",
          "port.new");

  /** The name of a cluster's first master. */
  public static final String FIRST = MasterIdentity.FIRST;

  private final Path path;
  private final MasterIdentity identity;
  private final boolean fresh;
  private final DirectoryLock held;

  private MasterDirectory(Path path, MasterIdentity identity, boolean fresh, DirectoryLock held) {
    this.path = path;
    this.identity = identity;
    this.fresh = fresh;
    this.held = held;
  }

  /**
   * Opens the directory, or creates it.
   *
   * @param cluster the cluster to which it must belong; 0 = any, and a new cluster for a new
   *     directory
   * @param master the name of this master, if it has never taken part; empty = the one it has
   * @throws IOException with one line that tells the user what to do
   */
  public static MasterDirectory open(Path path, long cluster, String master) throws IOException {
    Files.createDirectories(path, PRIVATE);
    DirectoryLock held = lock(path);
    try {
      Path file = path.resolve("identity");
      if (!Files.exists(file)) {
        refuseForeign(path);
        MasterIdentity chosen = new MasterIdentity(cluster != 0 ? cluster : newCluster(), master);
        DurableFiles.replace(file, MasterIdentity.encode(chosen));
        return new MasterDirectory(path, chosen, true, held);
      }
      MasterIdentity found = MasterIdentity.decode(file);
      if (cluster != 0 && cluster != found.cluster()) {
        throw new IOException(
            String.format(
                Locale.ROOT,
                "data directory %s belongs to cluster %016x, not to %016x",
                path,
                found.cluster(),
                cluster));
      }
      if (!master.isEmpty()
          && !master.equals(found.master())
          && Files.exists(path.resolve("joining"))) {
        // The cluster has refused the former name.
        found = new MasterIdentity(found.cluster(), master, found.level());
        DurableFiles.replace(file, MasterIdentity.encode(found));
      }
      return new MasterDirectory(path, found, false, held);
    } catch (IOException | RuntimeException e) {
      held.close();
      throw e;
    }
  }

  /** Writes the content of a directory. */
  public interface Content {
    void write(Path directory) throws IOException;
  }

  /**
   * Makes the directory of a new master that begins with a given state. Its identity is written
   * last: no master starts in a directory where this was interrupted.
   *
   * @param cluster 0 = a new cluster
   * @param level the feature level of the state
   * @param state writes the content of {@code state/}
   * @return the cluster
   * @throws IOException with one line that tells the user what to do, if the directory has data
   */
  public static long make(Path path, long cluster, String master, int level, Content state)
      throws IOException {
    boolean isNew = Files.notExists(path);
    Files.createDirectories(path, PRIVATE);
    try (DirectoryLock held = lock(path)) {
      Path partial = path.resolve("restoring");
      DurableFiles.deleteTree(partial);
      refuseData(path);
      Files.createDirectory(partial);
      try {
        state.write(partial);
      } catch (IOException e) {
        // Even an empty directory makes its machine start a master.
        DurableFiles.deleteTree(isNew ? path : partial);
        throw e;
      }
      DurableFiles.move(partial, path.resolve("state"));
      MasterIdentity identity =
          new MasterIdentity(cluster != 0 ? cluster : newCluster(), master, level);
      DurableFiles.replace(path.resolve("identity"), MasterIdentity.encode(identity));
      held.check();
      return identity.cluster();
    }
  }

  private static void refuseData(Path path) throws IOException {
    long owner = clusterOf(path);
    for (Path entry : DurableFiles.list(path)) {
      if (!String.valueOf(entry.getFileName()).equals("lock")) {
        throw new IOException(
            String.format(
                Locale.ROOT,
                "directory %s has data already%s: choose another one, or move it away",
                path,
                owner == 0 ? "" : String.format(Locale.ROOT, " of cluster %016x", owner)));
      }
    }
  }

  /**
   * What a master's directory says of itself. Immutable.
   *
   * @param cluster 0 = no master has started there yet
   * @param master its name; empty = it may still choose one
   * @param others addresses of the other masters, or of those that it is to join
   * @param joining whether the cluster may still count on a former master of this name
   */
  public record Glance(long cluster, String master, List<String> others, boolean joining) {}

  /** Looks into a directory without opening it. */
  public static Glance glance(Path path) throws IOException {
    if (hasLostIdentity(path)) {
      throw new IOException(
          "file "
              + path.resolve("identity")
              + " is damaged or lost; next step: lockstep master repair --data "
              + Shell.quote(path));
    }
    Path file = path.resolve("identity");
    Path joining = path.resolve("joining");
    boolean joins = Files.exists(joining);
    MasterIdentity identity =
        Files.exists(file) ? MasterIdentity.decode(file) : new MasterIdentity(0, "");
    // Where both files have the name, only the identity has a checksum.
    boolean named = !joins || (identity.cluster() != 0 && joining.toFile().length() > 0);
    return new Glance(
        identity.cluster(),
        named ? identity.master() : Files.readString(joining),
        List.copyOf(others(path).values()),
        joins);
  }

  /** Whether the directory has a log but no sound identity, and no move explains that. */
  public static boolean hasLostIdentity(Path path) throws IOException {
    Path file = path.resolve("identity");
    return Files.exists(path.resolve("raft"))
        && MasterIdentity.isLost(file)
        && (Files.exists(file)
            || !(new DamagedDirectories(path).awaitsLog()
                || Files.exists(path.resolve(ReplacementFiles.PARTIAL))));
  }

  /** Replaces a lost identity. The next start takes the feature level from the state. */
  public static void renewIdentity(Path path, long cluster, String master) throws IOException {
    try (DirectoryLock held = lock(path)) {
      Path file = path.resolve("identity");
      DurableFiles.replace(file, MasterIdentity.encode(new MasterIdentity(cluster, master)));
      new DamageNotes(path).onMended("file " + file + " was damaged or lost");
      held.check();
    }
  }

  /** The feature level of a directory that is not open; empty if it has no sound identity. */
  public static OptionalInt levelOf(Path path) throws IOException {
    Path file = path.resolve("identity");
    return MasterIdentity.isLost(file)
        ? OptionalInt.empty()
        : OptionalInt.of(MasterIdentity.decode(file).level());
  }

  /** The cluster to which a master's directory belongs; 0 if no master has started there yet. */
  public static long clusterOf(Path path) throws IOException {
    return glance(path).cluster();
  }

  /**
   * Notes in a new directory that its master joins others. Without this note, a master that dies
   * before it has joined would start again as the only one, and lead an empty copy of the cluster.
   * Call {@link #onLeft} when no former master of its name belongs to the cluster.
   */
  public static void prepareToJoin(Path path, List<String> addresses) throws IOException {
    Files.createDirectories(path, PRIVATE);
    StringBuilder lines = new StringBuilder();
    addresses.forEach(address -> lines.append(address).append(' ').append(address).append('\n'));
    if (!Files.exists(path.resolve("joining"))) {
      DurableFiles.replace(path.resolve("joining"), new byte[0]);
    }
    DurableFiles.replace(
        path.resolve("masters"), lines.toString().getBytes(StandardCharsets.UTF_8));
  }

  /** Notes that the cluster counts on no former master of this name: this one may take part. */
  public static void onLeft(Path path) throws IOException {
    Files.write(path.resolve("copying"), new byte[0]);
    DurableFiles.sync(path);
    Files.deleteIfExists(path.resolve("joining"));
    DurableFiles.sync(path);
  }

  /** Notes that the leader has added this master, which therefore has the whole log. */
  public static void onJoined(Path path) throws IOException {
    if (Files.deleteIfExists(path.resolve("copying"))) {
      DurableFiles.sync(path);
    }
  }

  /** Whether the log may be only the beginning of the leader's, with the masters of that time. */
  public boolean isCopying() {
    return Files.exists(path.resolve("copying"));
  }

  public Path path() {
    return path;
  }

  public long cluster() {
    return identity.cluster();
  }

  /** The name of this master, which never changes. */
  public String master() {
    return identity.master();
  }

  /** The feature level at the time of opening. */
  public int level() {
    return identity.level();
  }

  /** Makes software that does not know this feature level refuse the directory (P19). */
  public void raiseLevel(int level) throws IOException {
    Path file = path.resolve("identity");
    if (MasterIdentity.isLost(file) || level > MasterIdentity.decode(file).level()) {
      DurableFiles.replace(
          file, MasterIdentity.encode(new MasterIdentity(cluster(), master(), level)));
    }
  }

  /** The addresses of the other masters by their names, as this master last knew them. */
  public Map<String, String> others() throws IOException {
    return others(path);
  }

  /** The same without opening the directory. */
  public static Map<String, String> others(Path path) throws IOException {
    Path file = path.resolve("masters");
    Map<String, String> others = new TreeMap<>();
    if (Files.exists(file)) {
      for (String line : DurableFiles.textOrEmpty(file).lines().toList()) {
        int space = line.indexOf(' ');
        if (space > 0) {
          others.put(line.substring(0, space), line.substring(space + 1));
        }
      }
    }
    return others;
  }

  public void keepOthers(Map<String, String> others) throws IOException {
    StringBuilder lines = new StringBuilder();
    others.forEach((name, address) -> lines.append(name).append(' ').append(address).append('\n'));
    DurableFiles.replace(
        path.resolve("masters"), lines.toString().getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Moves all that the master had, but for its name and port, into a directory within this one,
   * which is returned. The next start makes a new master, which joins the others that this one
   * knew. This object is of no use afterwards.
   */
  public Path putAside() throws IOException {
    Path aside = putAside(new DamagedDirectories(path).add());
    for (MasterDamage.Part part : MasterDamage.Part.values()) {
      new DamageNotes(path).drop(part);
    }
    return aside;
  }

  private Path putAside(Path aside) throws IOException {
    // Without an identity, no master starts on what an interruption may leave.
    DurableFiles.move(path.resolve("identity"), aside.resolve("identity"));
    moveRest(path, aside);
    return aside;
  }

  /**
   * Like {@link #putAside()}, but into {@link #newAside}. The new master has its identity at once,
   * so it can wait for the others.
   */
  public void beginAnew(String reason) throws IOException {
    takeIdentity(path, putAside(newAside(reason)));
  }

  /** Ends a {@link #beginAnew} that was interrupted. */
  public static void finishBeginAnew(Path path) throws IOException {
    Path aside = Files.exists(path.resolve(ReplacementFiles.PARTIAL)) ? null : finishPutAside(path);
    if (aside != null) {
      takeIdentity(path, aside);
    }
  }

  private static void takeIdentity(Path path, Path aside) throws IOException {
    DurableFiles.replace(path.resolve("identity"), Files.readAllBytes(aside.resolve("identity")));
  }

  /** A new directory for what this master gives up by itself. Only the last two are kept. */
  public Path newAside(String reason) throws IOException {
    return new DamagedDirectories(path).add(reason);
  }

  /** Ends a {@link #putAside} that was interrupted. Returns null if there is none. */
  public static @Nullable Path finishPutAside(Path path) throws IOException {
    Path aside = new DamagedDirectories(path).last();
    if (Files.exists(path.resolve("identity")) || !Files.exists(aside.resolve("identity"))) {
      return null;
    }
    try (DirectoryLock held = lock(path)) {
      moveRest(path, aside);
      held.check();
    }
    return aside;
  }

  private static void moveRest(Path path, Path aside) throws IOException {
    String name = MasterIdentity.decode(aside.resolve("identity")).master();
    DurableFiles.replace(path.resolve("joining"), name.getBytes(StandardCharsets.US_ASCII));
    for (Path entry : DurableFiles.list(path)) {
      if (!isOfNobody(entry)) {
        DurableFiles.move(entry, aside.resolve(String.valueOf(entry.getFileName())));
      }
    }
  }

  /** Whether a new master can begin beside this entry. */
  private static boolean isOfNobody(Path entry) {
    String name = String.valueOf(entry.getFileName());
    return BEFORE_IDENTITY.contains(name)
        || name.startsWith(DamagedDirectories.PREFIX)
        || name.startsWith(DamageNotes.PREFIX);
  }

  /** Keeps masters from starting here, also while no daemon runs that would object (P30). */
  public void markOld() throws IOException {
    DurableFiles.replace(path.resolve("old-copy"), new byte[0]);
  }

  public static boolean isOld(Path path) {
    return Files.exists(path.resolve("old-copy"));
  }

  /** Whether {@link #open} has just created the directory. */
  public boolean isFresh() {
    return fresh;
  }

  public Path raft() {
    return path.resolve("raft");
  }

  public Path state() {
    return path.resolve("state");
  }

  /** Fails if the directory was removed or replaced: nothing written to it is durable then. */
  public void check() throws IOException {
    held.check();
  }

  @Override
  public void close() throws IOException {
    held.close();
  }

  static DirectoryLock lock(Path path) throws IOException {
    DirectoryLock held = DirectoryLock.tryLock(path);
    if (held == null) {
      throw new IOException("data directory " + path + " is in use by another process");
    }
    return held;
  }

  private static void refuseForeign(Path path) throws IOException {
    if (ReplacementFiles.isInterrupted(path)) {
      throw new IOException("a restore in " + path + " was interrupted: repeat that command");
    }
    for (Path entry : DurableFiles.list(path)) {
      if (!isOfNobody(entry)) {
        throw new IOException(
            "directory "
                + path
                + " is not a master's data directory and not empty: it has '"
                + entry.getFileName()
                + "' but no file 'identity'");
      }
    }
  }

  private static long newCluster() {
    SecureRandom random = new SecureRandom();
    long id = random.nextLong();
    return id == 0 ? 1 : id;
  }
}
