package io.lockstep.storage.store;

import io.lockstep.core.Check;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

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
  private final ReplicaDb db;
  private final ReplicaDirectory directories;
  private final LayerRules rules;
  private final Loans loans = new Loans();

  /** The upper half of this run's layer numbers. No number is used twice. */
  private final long series;

  private final AtomicLong numbered = new AtomicLong();
  private volatile boolean seriesStored;
  private volatile Consumer<Family> whenReleased = family -> {};

  public Layers(ReplicaDb db, ReplicaDirectory directories, LayerRules rules)
      throws IOException, Outcome {
    this.db = db;
    this.directories = directories;
    this.rules = rules;
    this.series = db.layerSeries() + 1;
  }

  /** Sets who learns of each family that may have blocks to free. It is called on any thread. */
  public void whenReleased(Consumer<Family> listener) {
    whenReleased = listener;
  }

  /** Finishes what a crash has interrupted in a replica, before any of its objects is used. */
  public void open(long set) throws IOException, Outcome {
    List<ObjectKey> layered = db.layered(set);
    if (!layered.isEmpty()) {
      // The former run may have ended between storing a map and syncing it.
      db.sync();
    }
    for (ObjectKey key : layered) {
      BlockMap map = BlockMap.load(db, key);
      if (db.marks(key).tombstone()) {
        remove(map);
      } else if (Files.exists(path(map.family(), map.head())) && rules.finishesFreeze()) {
        finishFreeze(key, map);
      }
    }
    for (long id : ReplicaDirectory.numbers(directories.layers(set))) {
      onReleased(new Family(set, id));
    }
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
    Path directory = directory(family);
    if (!Files.exists(directory)) {
      Files.createDirectories(directory);
      DurableFiles.sync(directory.getParent());
      DurableFiles.sync(directories.directory(key.set()));
    }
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

  void finishFreeze(ObjectKey key, BlockMap map) throws IOException {
    Path head = directories.object(key);
    Path frozen = path(map.family(), map.header().frozen());
    if (Files.exists(head) && !Files.exists(frozen)) {
      DurableFiles.move(head, frozen);
    }
    DurableFiles.move(path(map.family(), map.head()), head);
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

  /** Takes an object out of its family. That is durable with the next sync of the database. */
  void remove(BlockMap map) throws IOException {
    map.remove();
    onReleased(map.family());
  }

  void onReleased(Family family) {
    whenReleased.accept(family);
  }

  Path directory(Family family) {
    return directories.layers(family.set()).resolve(ReplicaDirectory.hex(family.id()));
  }

  Path path(Family family, long layer) {
    return directory(family).resolve(ReplicaDirectory.hex(layer));
  }

  ReplicaDb db() {
    return db;
  }

  LayerRules rules() {
    return rules;
  }

  Loans loans() {
    return loans;
  }
}
