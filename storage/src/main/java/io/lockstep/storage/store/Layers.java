package io.lockstep.storage.store;

import io.lockstep.core.Check;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.directory.Trash;
import io.lockstep.storage.files.Holes;
import io.lockstep.storage.files.ObjectFile;
import io.lockstep.storage.rows.DbKeys;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.OpenSharedRanges;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.rows.RowSweep;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Numbers the layers of a daemon, and turns heads into frozen layers. A freeze has three steps,
 * each durable before the next:
 *
 * <pre>
 * prepare   an empty file for the next head, among the layers   a crash: a sweep deletes it
 * decide    the map names the next head                         a crash: the next run finishes
 * finish    the old head moves to the layers, and the next one takes its place
 * </pre>
 *
 * <p>So a freeze is unfinished exactly if the head of a map is among the layers.
 *
 * <p>Guarded by its atomic and volatile fields.
 */
public final class Layers {
  private static final Logger LOG = LoggerFactory.getLogger(Layers.class);

  private final ReplicaDb db;
  private final InlineRows inline;
  private final ReplicaDirectory directories;
  private final LayerRules rules;
  private final OpenSharedRanges<Family> sharedRanges = new OpenSharedRanges<>();
  private final LinkedLayers linked = new LinkedLayers();
  private final Trash trash;

  /** The upper half of this run's layer numbers. No number is used twice. */
  private final long series;

  /** Whether an earlier run has left rows to sweep. */
  private final boolean rowsDropped;

  private final AtomicLong numbered = new AtomicLong();
  private volatile boolean seriesStored;
  private volatile Consumer<Family> whenReleased = _ -> {};
  private volatile Consumer<Family> whenRegrouped = _ -> {};

  /** The {@link GrowingLayer}, or a hole. */
  private volatile long growing;

  public Layers(ReplicaDb db, ReplicaDirectory directories, LayerRules rules)
      throws IOException, Outcome {
    this.db = db;
    this.inline = new InlineRows(db, rules.inlineLimits());
    this.directories = directories;
    this.rules = rules;
    this.series = db.layerSeries() + 1;
    this.trash = new Trash(directories);
    this.rowsDropped = new RowSweep(db.sharedRows(), rules).hasWork();
    db.sharedRows().whenDropped(() -> onReleased(Family.ROWS));
  }

  /** Sets who learns of each family that may have blocks to free. It is called on any thread. */
  public void whenReleased(Consumer<Family> listener) {
    whenReleased = listener;
    if (rowsDropped) {
      onReleased(Family.ROWS);
    }
  }

  /** Sets who learns of each family that has got a layer, or lost an object. Any thread. */
  public void whenRegrouped(Consumer<Family> listener) {
    whenRegrouped = listener;
  }

  /** Takes a file or directory from its place, durably, and deletes it in the background. */
  public void discard(Path path) throws IOException {
    trash.take(path, newNumber());
  }

  public Trash trash() {
    return trash;
  }

  /** Whether a file has too much data from {@code offset} on to be cut there in one call. */
  boolean isSlowToFree(Path file, long offset) throws IOException {
    long size = Files.exists(file) ? Files.size(file) : 0;
    long bytesMax = rules.freedAtOnceBytesMax();
    return size - offset > bytesMax && Holes.dataBytes(file, offset, size) > bytesMax;
  }

  /**
   * Finishes at once all that a crash has interrupted in a replica that is not in use. A daemon
   * does that in steps, with a {@link ReplicaWalk}.
   *
   * @return the families that hold data but have no object. They are not swept: if the database has
   *     lost rows, they may be the only copy
   */
  public List<Family> open(long set) throws IOException, Outcome {
    List<Family> known = new ArrayList<>();
    List<Family> unknown = new ArrayList<>();
    for (long id : ReplicaDirectory.numbers(directories.layers(set))) {
      Family family = new Family(set, id);
      (isUnknown(family) ? unknown : known).add(family);
    }
    syncMaps();
    for (ObjectKey key : db.layered(set)) {
      try {
        if (db.marks(key).tombstone()) {
          remove(key, BlockMap.load(db, key), /* tombstone= */ true);
        } else {
          load(key);
        }
      } catch (IOException e) {
        LOG.error(
            "object {} cannot be opened; each use tries again: {}", key, IoReason.withFile(e));
      }
    }
    known.forEach(this::onReleased);
    return unknown;
  }

  public InlineRows inline() {
    return inline;
  }

  /** Called before any object is used: the former run may have stored a map and not synced it. */
  public void syncMaps() throws IOException {
    if (!db.keys(DbKeys.first(DbKeys.LAYERED), DbKeys.behind(DbKeys.LAYERED), 1).isEmpty()) {
      db.sync();
    }
  }

  /** Whether the family holds data but has no object. */
  public boolean isUnknown(Family family) throws IOException {
    try {
      return db.relatives(family).isEmpty() && holdsData(family);
    } catch (IOException e) {
      if (Files.exists(directory(family))) {
        throw e;
      }
      // A sweep has deleted it meanwhile.
      return false;
    }
  }

  private boolean holdsData(Family family) throws IOException {
    for (long layer : ReplicaDirectory.numbers(directory(family))) {
      if (Holes.hasData(path(family, layer), List.of(Range.ALL))) {
        return true;
      }
    }
    return false;
  }

  /** Returns the map of an object, or null if it is plain. Finishes an interrupted freeze first. */
  @Nullable BlockMap load(ObjectKey key) throws IOException {
    BlockMap map = BlockMap.load(db, key);
    if (map != null && Files.exists(path(map.family(), map.head())) && rules.finishesFreeze()) {
      finishFreeze(key, map);
    }
    return map;
  }

  long newNumber() throws IOException {
    if (!seriesStored) {
      db.putLayerSeries(series);
      seriesStored = true;
    }
    long count = numbered.incrementAndGet();
    Check.that(count >>> Integer.SIZE == 0, "%d layers in one run", count);
    return (series << Integer.SIZE) | count;
  }

  /** Makes the file of the next head and returns its number. A failure does the object no harm. */
  long prepareFreeze(ObjectKey key, Family family) throws IOException {
    long next = newNumber();
    Path directory = ensureDirectory(family);
    Path head = directories.object(key);
    Path path = Files.createFile(path(family, next));
    ObjectFile file = ObjectFile.open(path);
    try {
      file.truncate(Files.size(head));
      // Settling takes the time of the last write from the head.
      FileTime modified = Files.getLastModifiedTime(head);
      if (!modified.equals(Files.getLastModifiedTime(path))) {
        Files.setLastModifiedTime(path, modified);
      }
      file.sync(true);
    } finally {
      file.letGo();
    }
    DurableFiles.sync(directory);
    return next;
  }

  /**
   * Makes the directory of a family that has an open shared range. Returns false if the disk
   * refuses.
   */
  boolean tryEnsureDirectory(Family family) {
    try {
      ensureDirectory(family);
      return true;
    } catch (IOException e) {
      LOG.warn(
          "layers {} get no directory, so blocks are copied: {}", family, IoReason.withFile(e));
      return false;
    }
  }

  private Path ensureDirectory(Family family) throws IOException {
    Path directory = directory(family);
    if (!Files.exists(directory)) {
      Files.createDirectories(directory);
      DurableFiles.sync(directory.getParent());
      DurableFiles.sync(directories.directory(family.set()));
    }
    return directory;
  }

  /**
   * Gives a family of another replica hard links to frozen layers; durable on return. Both families
   * must have a directory and an open shared range. Returns false, and leaves no new link, if that
   * is not possible.
   */
  boolean tryLink(Family from, Family to, Set<Long> frozen) throws IOException {
    if (!sharedRanges().tryLinkInto(to)) {
      return false;
    }
    List<Path> made = new ArrayList<>();
    try {
      Path directory = directory(to);
      for (long layer : frozen) {
        Path link = path(to, layer);
        // An earlier link serves only while the donor has its own: else it may have got holes.
        if (!Files.exists(link) || !Files.exists(path(from, layer))) {
          made.add(Files.createLink(link, path(from, layer)));
        }
      }
      if (rules.syncsLinks()) {
        DurableFiles.sync(directory);
      }
      for (long layer : frozen) {
        long bytes = Files.size(path(to, layer));
        linked.add(from, layer, bytes);
        linked.add(to, layer, bytes);
      }
      return true;
    } catch (IOException e) {
      LOG.warn("layers {} are copied instead of shared: {}", from, IoReason.withFile(e));
      // A sweep would delete such a link even if a later shared range had found it meanwhile.
      for (Path link : made) {
        Files.delete(link);
      }
      return false;
    }
  }

  /** Whether a family of another replica has this layer, too. */
  boolean isLinked(Family family, long layer) throws IOException {
    Path file = path(family, layer);
    return Files.exists(file) && (int) Files.getAttribute(file, "unix:nlink") > 1;
  }

  public LinkedLayers linked() {
    return linked;
  }

  void finishFreeze(ObjectKey key, BlockMap map) throws IOException {
    Path head = directories.object(key);
    Path frozen = path(map.family(), map.header().frozen());
    if (Files.exists(head) && !Files.exists(frozen)) {
      DurableFiles.move(head, frozen);
    }
    DurableFiles.move(path(map.family(), map.head()), head);
    whenRegrouped.accept(map.family());
  }

  /** Stores the sealed changes of a map. They are durable with the next sync of the database. */
  void store(BlockMap map) throws IOException {
    if (map.store()) {
      onReleased(map.family());
    }
  }

  /** Stores all changes of a map whose head is synced; durable on return. */
  void commit(BlockMap map) throws IOException {
    if (map.seal()) {
      store(map);
      db.sync();
    }
  }

  /**
   * Takes an object out of its family. With a tombstone, this needs no sync: after a crash, the
   * next run does it again.
   */
  void remove(ObjectKey key, BlockMap map, boolean tombstone) throws IOException {
    if (tombstone) {
      map.remove();
    } else {
      // Neither may the old head come back without its map, nor the map over a new file.
      DurableFiles.sync(directories.object(key).getParent());
      map.remove();
      db.sync();
    }
    onReleased(map.family());
    whenRegrouped.accept(map.family());
  }

  /** The family may have blocks to free. */
  public void onReleased(Family family) {
    whenReleased.accept(family);
  }

  public Path directory(Family family) {
    return directories.layers(family.set()).resolve(ReplicaDirectory.hex(family.id()));
  }

  Path path(Family family, long layer) {
    return directory(family).resolve(ReplicaDirectory.hex(layer));
  }

  Path head(ObjectKey key) {
    return directories.object(key);
  }

  long growing() {
    return growing;
  }

  void setGrowing(long layer) {
    growing = layer;
  }

  ReplicaDb db() {
    return db;
  }

  LayerRules rules() {
    return rules;
  }

  OpenSharedRanges<Family> sharedRanges() {
    return sharedRanges;
  }
}
