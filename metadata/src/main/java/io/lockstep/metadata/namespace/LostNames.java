package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.Checksums;
import io.lockstep.core.Limits;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.FoundFilesRow;
import io.lockstep.wire.message.LostNamesRow;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Plans the changes that take the names from files whose bytes are gone, and list them (P54). The
 * list is a directory with a symbolic link to each former path. All changes are ordinary mutations,
 * so they work at each feature level. Each plan has only what is still undone. Confined to one
 * query.
 */
public final class LostNames {
  /** The entries of the list. */
  public static final int LISTED_MAX = 100_000;

  private static final String LIST = "missing";
  private static final int PATHS_SHOWN = 3;
  private static final int COUNTED_MAX = 100;
  private static final ByteString TO_ROOT = ByteString.copyFromUtf8("../..");
  private static final ByteString CUT = ByteString.copyFromUtf8("...");

  /** How much a file has lost. */
  public enum Loss {
    /** The file is deleted. */
    WHOLE,
    /** Some pieces of a large file remain. It stays in its directory, under a name that says so. */
    PART
  }

  /** One name that must go. Immutable. */
  public record Name(long inode, Loss loss, long directory, ByteString name, ByteString path) {
    /** Whether the file has got this name in place of its own. */
    public boolean warns() {
      return name.startsWith(incomplete(inode));
    }
  }

  private final KvReader state;
  private final Rows rows;
  private final Inode root;

  public LostNames(KvReader state, long root) {
    this.state = state;
    this.rows = new Rows(state);
    this.root = rows.inode(root);
  }

  /** Whether this file is known to have lost a part. */
  public static boolean isIncomplete(KvReader state, long file) {
    Rows.Link link = new Rows(state).firstLink(file);
    return link != null && link.name().startsWith(incomplete(file));
  }

  private static ByteString incomplete(long file) {
    return ByteString.copyFromUtf8(FoundObjects.nameOf(file) + ".incomplete");
  }

  /** Up to {@code max} names that these files must still lose. */
  public List<Name> names(Map<Long, Loss> files, int max) {
    List<Name> names = new ArrayList<>();
    ShownPaths paths = new ShownPaths(rows);
    files.forEach((file, loss) ->
        state.scan(
            KeyLayout.links(file),
            (key, _) -> {
              ByteString name = KeyLayout.nameInLink(key);
              if (names.size() < max
                  && (loss == Loss.WHOLE || !name.startsWith(incomplete(file)))) {
                Inode directory = rows.inode(Keys.number(key, Keys.SECOND_ID));
                ByteString above =
                    directory.isVolumeRoot() ? ByteString.EMPTY : paths.of(directory);
                ByteString path = above.concat(ByteString.copyFromUtf8("/")).concat(name);
                names.add(new Name(file, loss, directory.id(), name, path));
              }
              return names.size() < max;
            }));
    return names;
  }

  /**
   * The changes that give these files a name that warns. A program may have put another file in the
   * place of one meanwhile. So no file is removed under its own name, and {@link #undoing} follows.
   */
  public List<Request> renames(List<Name> names) {
    Set<ByteString> given = new HashSet<>();
    return change(
        names.stream().filter(each -> !each.warns() && isStillThere(each)).toList(),
        each -> rename(each.directory, each.name, freeName(each, given)));
  }

  /** The changes that take back those of the {@link #renames} that have hit another file. */
  public List<Request> undoing(List<Request> renames, List<Reply> replies) {
    List<Request> back = new ArrayList<>();
    for (int i = 0; i < renames.size(); i++) {
      RenameEntry asked = renames.get(i).getRenameEntry();
      long moved = replies.get(i).getRenameEntry().getMoved().getInode();
      if (moved != 0 && !asked.getNewName().startsWith(incomplete(moved))) {
        back.add(rename(asked.getParent(), asked.getNewName(), asked.getName()));
      }
    }
    return back;
  }

  /** The changes that remove the renamed files which are lost wholly. */
  public List<Request> removals(List<Name> names) {
    return change(
        names.stream().filter(each -> each.loss == Loss.WHOLE && each.warns()).toList(),
        each ->
            Request.newBuilder()
                .setRemoveEntry(
                    RemoveEntry.newBuilder().setParent(each.directory).setName(each.name))
                .build());
  }

  private boolean isStillThere(Name old) {
    Dentry entry = rows.dentry(old.directory, old.name);
    return entry != null && entry.inode() == old.inode;
  }

  private List<Request> change(List<Name> names, Function<Name, Request> change) {
    Set<Long> touched = new TreeSet<>();
    names.forEach(each -> touched.addAll(List.of(each.inode, each.directory)));
    return withoutFlags(touched, names.stream().map(change).toList());
  }

  private static Request rename(long directory, ByteString from, ByteString to) {
    RenameEntry.Builder rename = RenameEntry.newBuilder().setParent(directory).setName(from);
    return Request.newBuilder()
        .setRenameEntry(rename.setNewParent(directory).setNewName(to).setNoReplace(true))
        .build();
  }

  private ByteString freeName(Name old, Set<ByteString> given) {
    ByteString name = incomplete(old.inode);
    for (int number = 2; rows.dentry(old.directory, name) != null || !given.add(name); number++) {
      name = incomplete(old.inode).concat(ByteString.copyFromUtf8("-" + number));
    }
    return name;
  }

  /** Clears the flags of these inodes before the changes, and sets them again afterwards. */
  private List<Request> withoutFlags(Collection<Long> inodes, List<Request> changes) {
    List<Request> all = new ArrayList<>(changes);
    for (long inode : changes.isEmpty() ? List.<Long>of() : inodes) {
      int flags = rows.inode(inode).flags().bits();
      if (flags != 0) {
        all.addFirst(setFlags(inode, 0));
        all.addLast(setFlags(inode, flags));
      }
    }
    return all;
  }

  private static Request setFlags(long inode, int flags) {
    return Request.newBuilder()
        .setSetAttributes(SetAttributes.newBuilder().setInode(inode).setFlags(flags))
        .build();
  }

  // ---- the list

  /** The next changes that put these names on the list; none if all are there, or it is full. */
  public List<Request> listing(List<Name> names) {
    // No program has chosen the names that a restore has given, so nobody misses them.
    List<Name> missed =
        names.stream()
            .filter(each -> !each.name.toStringUtf8().equals(FoundObjects.nameOf(each.inode)))
            .filter(each -> !each.warns())
            .toList();
    if (missed.isEmpty()) {
      return List.of();
    }
    Inode found = directory(root, FoundObjects.DIRECTORY);
    Inode list = directory(found, LIST);
    if (list == null) {
      return found == null
          ? makeDirectory(root, FoundObjects.DIRECTORY)
          : makeDirectory(found, LIST);
    }
    List<Request> links =
        missed.stream()
            .filter(each -> rows.dentry(list.id(), entryName(each)) == null)
            .limit(Math.max(0, LISTED_MAX - list.entries()))
            .map(each ->
                request(
                    create(list, entryName(each), FileType.SYMLINK)
                        .setSymlinkTarget(target(each.path))))
            .toList();
    return withoutFlags(List.of(list.id()), links);
  }

  /** Empty if the volume has no list, or an empty one. */
  public Optional<LostNamesRow> row() {
    Inode list = directory(directory(root, FoundObjects.DIRECTORY), LIST);
    if (list == null || list.entries() == 0) {
      return Optional.empty();
    }
    LostNamesRow.Builder row =
        LostNamesRow.newBuilder()
            .setDirectory(rows.path(list).substring(1).toStringUtf8())
            .setCount(list.entries())
            .setFull(list.entries() >= LISTED_MAX);
    state.scan(
        KeyLayout.positions(list.id()),
        (key, value) -> {
          ByteString target = rows.inode(Dentry.ofPosition(key, value).inode()).symlinkTarget();
          row.addSomePaths(target.startsWith(TO_ROOT) ? target.substring(TO_ROOT.size()) : target);
          return row.getSomePathsCount() < PATHS_SHOWN;
        });
    return Optional.of(row.build());
  }

  /** Empty if no file in {@code lost+found} still has the name that a restore has given it. */
  public Optional<FoundFilesRow> foundFiles() {
    Inode found = directory(root, FoundObjects.DIRECTORY);
    if (found == null) {
      return Optional.empty();
    }
    FoundFilesRow.Builder row =
        FoundFilesRow.newBuilder().setDirectory(rows.path(found).substring(1).toStringUtf8());
    state.scan(
        KeyLayout.name(found.id(), ByteString.copyFromUtf8(FoundObjects.NAME_PREFIX)),
        (_, _) -> {
          row.setMore(row.getCount() == COUNTED_MAX);
          row.setCount(Math.min(COUNTED_MAX, row.getCount() + 1));
          return !row.getMore();
        });
    return row.getCount() == 0 ? Optional.empty() : Optional.of(row.build());
  }

  private @Nullable Inode directory(@Nullable Inode parent, String name) {
    Dentry entry =
        parent == null ? null : rows.dentry(parent.id(), rows.nameForDirectory(parent.id(), name));
    return entry == null ? null : rows.inode(entry.inode());
  }

  private List<Request> makeDirectory(Inode parent, String name) {
    CreateInode.Builder made =
        create(parent, rows.nameForDirectory(parent.id(), name), FileType.DIRECTORY);
    return withoutFlags(
        List.of(parent.id()), List.of(request(made.setMode(FoundObjects.DIRECTORY_MODE))));
  }

  private CreateInode.Builder create(Inode parent, ByteString name, FileType type) {
    CreateInode.Builder made = CreateInode.newBuilder().setParent(parent.id()).setName(name);
    made.getCallerBuilder().setUid(root.uid()).setGid(root.gid());
    return made.setType(type);
  }

  private static Request request(CreateInode.Builder made) {
    return Request.newBuilder().setCreateInode(made).build();
  }

  /** The checksum tells the names of one file apart. */
  private static ByteString entryName(Name lost) {
    int crc = Checksums.crc32c(lost.path.toByteArray());
    return ByteString.copyFromUtf8("%d-%08x".formatted(lost.inode, crc));
  }

  /** Of a path that is too long for a link, the end. */
  private static ByteString target(ByteString path) {
    int excess = TO_ROOT.size() + path.size() - Limits.PATH_BYTES_MAX;
    return excess <= 0 ? TO_ROOT.concat(path) : CUT.concat(path.substring(excess));
  }
}
