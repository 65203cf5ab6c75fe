package io.lockstep.simulation.disk;

import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.WatchService;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.nio.file.spi.FileSystemProvider;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A filesystem in memory: a tree of directories and files. Changes of names form one log, like the
 * journal of a filesystem. A sync of any directory makes all earlier changes durable. Confined to
 * the thread of the simulation.
 */
final class SimFileSystem extends FileSystem {
  /** A file or a directory. */
  sealed interface Node permits Directory, SimFile {}

  /** Its entries as they are now, and as they surely are after a loss of power. */
  static final class Directory implements Node {
    private final TreeMap<String, Node> durable = new TreeMap<>();
    private TreeMap<String, Node> entries = new TreeMap<>();
  }

  /** Puts a node under a name. Without a node, it removes the name. */
  private record Entry(Directory directory, String name, @Nullable Node node) {
    void applyTo(Map<String, Node> entries) {
      entries.compute(name, (_, _) -> node);
    }
  }

  private final SimDisk disk;
  private final SimProvider provider = new SimProvider(this);
  private final Directory root = new Directory();

  /** Each change is atomic. */
  private final List<List<Entry>> unsynced = new ArrayList<>();

  private final SimStore store;
  private int inodes = 1;

  SimFileSystem(SimDisk disk) {
    this.disk = disk;
    this.store = new SimStore(disk);
  }

  SimDisk disk() {
    return disk;
  }

  FileStore store() {
    return store;
  }

  SimPath path(String text) {
    return new SimPath(this, text);
  }

  @Nullable Node node(Path path) {
    String text = path.toAbsolutePath().toString();
    Node node = root;
    for (int start = 1; start < text.length(); ) {
      int slash = text.indexOf('/', start);
      int end = slash < 0 ? text.length() : slash;
      node =
          node instanceof Directory directory
              ? directory.entries.get(text.substring(start, end))
              : null;
      start = end + 1;
    }
    return node;
  }

  private Entry entry(SimPath path, @Nullable Node node) throws IOException {
    if (!(node(path.toAbsolutePath().getParent()) instanceof Directory parent)) {
      throw new NoSuchFileException(path.toString());
    }
    return new Entry(parent, path.getFileName().toString(), node);
  }

  private Node existing(SimPath path) throws IOException {
    Node node = node(path);
    if (node == null) {
      throw new NoSuchFileException(path.toString());
    }
    return node;
  }

  private Entry newEntry(SimPath path, Node node) throws IOException {
    if (node(path) != null) {
      throw new FileAlreadyExistsException(path.toString());
    }
    return entry(path, node);
  }

  private void change(Entry... entries) {
    disk.onOperation();
    for (Entry entry : entries) {
      int before = entry.directory.entries.size();
      entry.applyTo(entry.directory.entries);
      inodes += entry.directory.entries.size() - before;
    }
    unsynced.add(List.of(entries));
  }

  void makeDirectory(SimPath path) throws IOException {
    Entry entry = newEntry(path, new Directory());
    disk.takeInode();
    change(entry);
  }

  SimFile makeFile(SimPath path) throws IOException {
    SimFile file = new SimFile(disk);
    Entry entry = entry(path, file);
    disk.takeInode();
    change(entry);
    return file;
  }

  void link(SimPath link, SimPath existing) throws IOException {
    change(newEntry(link, existing(existing)));
  }

  /** The inodes in use. A hard link counts as one more. */
  int inodes() {
    return inodes;
  }

  /** How many names the file has. */
  int links(Node file) {
    return Collections.frequency(files(), file);
  }

  void delete(SimPath path) throws IOException {
    Node node = existing(path);
    if (node instanceof Directory directory && !directory.entries.isEmpty()) {
      throw new DirectoryNotEmptyException(path.toString());
    }
    disk.tell(observer -> observer.beforeChange(path));
    change(entry(path, null));
    if (node instanceof SimFile file && links(file) == 0) {
      file.onDeleted();
    }
  }

  void move(SimPath from, SimPath to) throws IOException {
    if (node(to) instanceof Directory target && !target.entries.isEmpty()) {
      throw new DirectoryNotEmptyException(to.toString());
    }
    disk.tell(observer -> observer.beforeMove(from, to));
    change(entry(from, null), entry(to, existing(from)));
  }

  List<SimPath> list(SimPath path) throws IOException {
    if (!(node(path) instanceof Directory directory)) {
      throw new NotDirectoryException(path.toString());
    }
    return directory.entries.keySet().stream().map(name -> (SimPath) path.resolve(name)).toList();
  }

  /** Makes all changes of names so far durable. */
  void syncNames() throws IOException {
    disk.onSync();
    keep(unsynced.size());
  }

  private void keep(int changes) {
    for (List<Entry> change : unsynced.subList(0, changes)) {
      change.forEach(entry -> entry.applyTo(entry.directory.durable));
    }
    unsynced.clear();
  }

  void onProcessEnded() {
    files().forEach(SimFile::unlock);
  }

  void onPowerLost(Random random) {
    keep(unsynced.isEmpty() ? 0 : random.nextInt(unsynced.size() + 1));
    inodes = 0;
    walk(
        "",
        root,
        (_, node) -> {
          inodes++;
          if (node instanceof Directory directory) {
            directory.entries = new TreeMap<>(directory.durable);
          }
        });
    files().forEach(file -> file.onPowerLost(random));
  }

  /** The whole tree as it is now, with its hard links. */
  Directory copy(boolean withUnsynced) {
    return copy(root, withUnsynced, new HashMap<>());
  }

  private static Directory copy(
      Directory from, boolean withUnsynced, Map<SimFile, SimFile> copied) {
    Directory copy = new Directory();
    (withUnsynced ? from.entries : from.durable)
        .forEach((name, node) ->
            copy.entries.put(
                name,
                node instanceof SimFile file
                    ? copied.computeIfAbsent(file, _ -> file.copy(withUnsynced))
                    : copy((Directory) node, withUnsynced, copied)));
    copy.durable.putAll(copy.entries);
    return copy;
  }

  /** Replaces the whole tree. Returns the bytes that its files take. */
  long restore(Directory image) {
    unsynced.clear();
    root.entries = copy(image, true, new HashMap<>()).entries;
    root.durable.clear();
    root.durable.putAll(root.entries);
    inodes = 0;
    walk("", root, (_, _) -> inodes++);
    return files().stream().distinct().mapToLong(SimFile::size).sum();
  }

  /** The files that hold the bytes of objects. */
  List<SimFile> objects() {
    List<SimFile> objects = new ArrayList<>();
    walk(
        "",
        root,
        (name, node) -> {
          if (name.equals("objects") || name.equals("layers")) {
            objects.addAll(files(node));
          }
        });
    return objects;
  }

  boolean damage(Damage kind, Random random) {
    List<SimFile> objects = objects();
    objects.removeIf(file -> file.size() == 0);
    if (objects.isEmpty()) {
      return false;
    }
    SimFile file = objects.get(random.nextInt(objects.size()));
    switch (kind) {
      case FLIPPED_BIT -> {
        return file.flipBit(random);
      }
      case ZEROED_PAGE -> file.zeroPage(random);
      case LOST_TAIL -> file.loseTail(random);
      case LOST_FILE -> loseNames(file);
    }
    return true;
  }

  private void loseNames(SimFile file) {
    walk(
        "",
        root,
        (_, node) -> {
          if (node instanceof Directory directory) {
            directory.entries.values().remove(file);
            directory.durable.values().remove(file);
          }
        });
  }

  private List<SimFile> files() {
    return files(root);
  }

  /** Each as often as it has names below {@code top}. */
  private static List<SimFile> files(Node top) {
    List<SimFile> files = new ArrayList<>();
    walk(
        "",
        top,
        (_, node) -> {
          if (node instanceof SimFile file) {
            files.add(file);
          }
        });
    return files;
  }

  /** Visits a directory before its entries. */
  private static void walk(String name, Node node, BiConsumer<String, Node> visitor) {
    visitor.accept(name, node);
    if (node instanceof Directory directory) {
      directory.entries.forEach((each, entry) -> walk(each, entry, visitor));
    }
  }

  // ---- FileSystem

  @Override
  public FileSystemProvider provider() {
    return provider;
  }

  @Override
  public void close() {}

  @Override
  public boolean isOpen() {
    return true;
  }

  @Override
  public boolean isReadOnly() {
    return false;
  }

  @Override
  public String getSeparator() {
    return "/";
  }

  @Override
  public Iterable<Path> getRootDirectories() {
    return List.of(path("/"));
  }

  @Override
  public Iterable<FileStore> getFileStores() {
    return List.of(store);
  }

  @Override
  public Set<String> supportedFileAttributeViews() {
    return Set.of("basic");
  }

  @Override
  public Path getPath(String first, String... more) {
    return path(more.length == 0 ? first : first + "/" + String.join("/", more));
  }

  @Override
  public PathMatcher getPathMatcher(String syntaxAndPattern) {
    throw new UnsupportedOperationException();
  }

  @Override
  public UserPrincipalLookupService getUserPrincipalLookupService() {
    throw new UnsupportedOperationException();
  }

  @Override
  public WatchService newWatchService() {
    throw new UnsupportedOperationException();
  }
}
