package io.lockstep.storage.store;

import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.ObjectKey;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Lists, page by page, what a crash or another program may have left in the directory of a replica.
 * The replica is in use meanwhile, so each finding has to be checked again by its owner. Confined
 * to one thread at a time.
 */
public final class ReplicaWalk implements AutoCloseable {
  private static final int ENTRIES_MAX = 1024;

  /** Limit of findings in a page: agents that serve requests deal with them. */
  private static final int FINDINGS_MAX = 32;

  /**
   * The findings of one step.
   *
   * @param objects have a file but no record, a file and a tombstone, or layers. {@link
   *     ObjectTable#object} puts them right
   * @param families may have blocks to free
   * @param unknown families that hold data but have no object
   * @param strays files whose names are not those of objects
   */
  public record Page(
      List<ObjectKey> objects, List<Family> families, List<Family> unknown, List<Path> strays) {
    private int size() {
      return objects.size() + families.size() + unknown.size() + strays.size();
    }
  }

  private final Layers layers;
  private final ReplicaDirectory directories;
  private final long set;
  private final Path layersRoot;
  private final Path objectsRoot;
  private final ArrayDeque<Path> unread = new ArrayDeque<>();
  private @Nullable DirectoryStream<Path> open;
  private Iterator<Path> entries = Collections.emptyIterator();

  public ReplicaWalk(Layers layers, ReplicaDirectory directories, long set) {
    this.layers = layers;
    this.directories = directories;
    this.set = set;
    this.layersRoot = directories.layers(set);
    this.objectsRoot = directories.directory(set).resolve("objects");
    if (Files.isDirectory(layersRoot)) {
      unread.add(layersRoot);
    }
    unread.add(objectsRoot);
  }

  public boolean isDone() {
    return open == null && unread.isEmpty();
  }

  /** Reads the next entries. Blocks. */
  public Page next() throws IOException, Outcome {
    Page page =
        new Page(new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    try {
      for (int i = 0; i < ENTRIES_MAX && page.size() < FINDINGS_MAX && !isDone(); i++) {
        if (open == null) {
          openNext();
        } else if (entries.hasNext()) {
          onEntry(entries.next(), page);
        } else {
          close();
        }
      }
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
    return page;
  }

  @SuppressWarnings("StreamResourceLeak") // A large directory stays open from page to page.
  private void openNext() throws IOException {
    open = Files.newDirectoryStream(unread.remove());
    entries = open.iterator();
  }

  private void onEntry(Path entry, Page page) throws IOException, Outcome {
    Path parent = entry.getParent();
    if (parent.equals(layersRoot)) {
      Long id = ReplicaDirectory.number(entry.getFileName().toString());
      if (id != null) {
        onFamily(new Family(set, id), page);
      }
    } else if (parent.equals(objectsRoot) && Files.isDirectory(entry)) {
      unread.add(entry);
    } else {
      onFile(entry, page);
    }
  }

  private void onFamily(Family family, Page page) throws IOException {
    page.objects.addAll(layers.db().relatives(family));
    ReplicaSpace.findLinks(layers, family);
    (layers.isUnknown(family) ? page.unknown : page.families).add(family);
  }

  private void onFile(Path file, Page page) throws IOException, Outcome {
    ObjectKey key = directories.objectAt(set, file);
    if (key == null) {
      page.strays.add(file);
      return;
    }
    ObjectMarks marks = layers.db().marks(key);
    if (marks.tombstone() || marks.equals(ObjectMarks.NONE)) {
      page.objects.add(key);
    }
  }

  @Override
  public void close() {
    try {
      if (open != null) {
        open.close();
      }
    } catch (IOException _) {
      // Nothing was written through it.
    }
    open = null;
  }
}
