package io.lockstep.fs.snapshots;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.replication.client.FileContent;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.AttributesReply;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.LocateObjects;
import io.lockstep.wire.message.LocateObjectsReply;
import io.lockstep.wire.message.ReadDirectories;
import io.lockstep.wire.message.ReadDirectoriesReply;
import io.lockstep.wire.message.ReadDirectory;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.message.Walk;
import io.lockstep.wire.posix.Inodes;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Serves {@code .snapshots} in the root of a volume: a directory with one entry for each snapshot,
 * and the files below it as they were. The root does not list it. Nothing in it can be changed.
 *
 * <p>An inode in a snapshot has a number of its own, which the master does not know:
 *
 * <pre>
 *   1 (1 bit) | slot of the snapshot (15 bits) | inode (48 bits)
 * </pre>
 *
 * <p>Programs see a shorter one ({@link ShownInodes}). {@code .snapshots} itself has the slot 0 and
 * the inode of the root, whose owner, times and extended attributes it shows.
 *
 * <p>No lease is needed, because a snapshot never changes. A mount of one snapshot has such a
 * number as its root, and no {@code .snapshots}. Only that mount caches.
 *
 * <p>The mount of a mirror has {@code .snapshots} itself as its root (P51). It shows only the
 * pairs, and a link {@code latest} to the newest one. That link has the inode 0 in the slot of its
 * target, so it never changes either. Immutable.
 */
public final class SnapshotTree {
  /**
   * An extended attribute of each directory in {@code .snapshots}: when that snapshot was made, in
   * decimal milliseconds since 1970. It is not listed, so that no program copies it.
   */
  public static final String CREATED_XATTR = "system.lockstep.created_ms";

  static final ByteString NAME = ByteString.copyFromUtf8(".snapshots");

  private static final ByteString LATEST = ByteString.copyFromUtf8("latest");
  private static final int SLOT_SHIFT = 48;
  private static final int SLOT_MASK = 0x7FFF;
  private static final long INODE_MASK = (1L << SLOT_SHIFT) - 1;
  private static final int DIRECTORY_MODE = 0555;
  private static final int LINK_MODE = 0777;
  private static final long CACHE_BYTES_MAX = 96 << 20;
  private static final int NANOS = 1_000_000_000;
  private static final String READY = "READY";
  private static final ByteString SELF = ByteString.copyFromUtf8(".");
  private static final ByteString PARENT = ByteString.copyFromUtf8("..");

  private final MasterCalls master;
  private final Contents contents;
  private final long root;
  private final SnapshotCache cache;
  private final SnapshotReadAhead ahead;

  /** The number of {@code .snapshots}. */
  private final long top;

  private final boolean showsPairs;

  public SnapshotTree(MasterCalls master, Contents contents, long root) {
    this.master = master;
    this.contents = contents;
    this.top = number(0, plain(root));
    this.showsPairs = root == top;
    this.root = showsPairs ? plain(root) : root;
    this.cache = new SnapshotCache(isInOne(root) ? CACHE_BYTES_MAX : 0);
    this.ahead = new SnapshotReadAhead(master, this::readAll);
  }

  // ---- numbers

  /** Whether this is {@code .snapshots} or something in it. */
  public static boolean contains(long inode) {
    return inode < 0;
  }

  /** Whether this is something in {@code .snapshots}. */
  public static boolean isInOne(long inode) {
    return slot(inode) != 0;
  }

  /** Whether this is the link {@code latest} of a mirror. */
  public static boolean isLatest(long inode) {
    return isInOne(inode) && plain(inode) == 0;
  }

  public static long number(int slot, long inode) {
    return Long.MIN_VALUE | (long) slot << SLOT_SHIFT | inode;
  }

  static int slot(long inode) {
    return contains(inode) ? (int) (inode >>> SLOT_SHIFT) & SLOT_MASK : 0;
  }

  /** The number that the master knows. */
  public static long plain(long inode) {
    return contains(inode) ? inode & INODE_MASK : inode;
  }

  /** A query about the inode, which may be in a snapshot or not. Its body names {@link #plain}. */
  public static Request.Builder query(long inode) {
    return Request.newBuilder().setSnapshot(slot(inode));
  }

  private Attributes numbered(int slot, Attributes attributes) {
    Attributes.Builder shown = attributes.toBuilder().setInode(number(slot, attributes.getInode()));
    return (contains(root) ? shown.setCtime(changeStamp(attributes)) : shown).build();
  }

  /**
   * Backup programs trust an unchanged ctime, but a write leaves it alone if the writer's clock is
   * behind. Each write after a snapshot has a new token, so the token goes into the nanoseconds
   * (P24). So does the count of a large file's changes, since segments have tokens of their own.
   */
  private static Timestamp changeStamp(Attributes file) {
    long token =
        file.getSizeToken().getTerm() * 1_000_003
            + file.getSizeToken().getSequence()
            + file.getLayout().getChanges();
    return file.getCtime().toBuilder()
        .setNanos(Math.floorMod(file.getCtime().getNanos() + token, NANOS))
        .build();
  }

  /** Refuses to change an inode in a snapshot. */
  public static void checkChange(long inode) throws Outcome {
    if (contains(inode)) {
      throw new Outcome(ErrorCode.READ_ONLY, "a snapshot cannot be changed");
    }
  }

  /** Refuses to make, change or remove {@code .snapshots} itself. */
  public void checkName(long parent, ByteString name) throws Outcome {
    if (contains(parent, name)) {
      throw new Outcome(ErrorCode.READ_ONLY, "the name .snapshots is taken by the snapshots");
    }
  }

  // ---- names

  /** Whether the name leads to {@code .snapshots} or to something in it. */
  public boolean contains(long parent, ByteString name) {
    return contains(parent) || (parent == root && name.equals(NAME));
  }

  /** Null if the name is not cached. */
  public @Nullable Attributes peek(long parent, ByteString name) {
    SnapshotCache.Known known = cache.find(parent, name);
    return known == null ? null : known.entry().getAttributes();
  }

  public Attributes lookup(long parent, ByteString name) throws Outcome {
    Attributes cached = peek(parent, name);
    if (cached != null) {
      return cached;
    }
    boolean above = name.equals(PARENT);
    if (above && parent == root) {
      return attributes(root);
    }
    if (parent == top && above) {
      return showsPairs ? attributes(top) : ask(root).getAttributes();
    }
    if (!contains(parent) || (parent == top && name.equals(SELF))) {
      return attributes(top);
    }
    if (parent == top && showsPairs && name.equals(LATEST)) {
      return link(newest(snapshots()).orElseThrow(SnapshotTree::noSuchName));
    }
    if (parent == top) {
      return attributes(number(find(name).getSlot(), root));
    }
    if (above && plain(parent) == root) {
      return attributes(top);
    }
    Walk walk = Walk.newBuilder().setInode(plain(parent)).addNames(name).build();
    List<Attributes> found =
        master.ask(query(parent).setWalk(walk).build()).getWalk().getFoundList();
    if (found.isEmpty()) {
      throw new Outcome(ErrorCode.NOT_FOUND, "no such name");
    }
    return numbered(slot(parent), found.getFirst());
  }

  /** Whether a listing has said that the inode has no extended attribute. */
  public boolean lacksXattrs(long inode) {
    SnapshotCache.Known known = contains(inode) ? cache.find(inode) : null;
    return isLatest(inode) || (known != null && known.entry().getLacksXattrs());
  }

  public Attributes attributes(long inode) throws Outcome {
    SnapshotCache.Known known = cache.find(inode);
    if (known != null) {
      return known.entry().getAttributes();
    }
    if (isLatest(inode)) {
      return link(inSlotOf(inode));
    }
    Attributes found = numbered(slot(inode), ask(inode).getAttributes());
    return inode == top
        ? found.toBuilder()
            .setMode(DIRECTORY_MODE)
            .clearAccessAcl()
            .clearDefaultAcl()
            .setNlink(2)
            .build()
        : found;
  }

  private Attributes link(SnapshotRow target) throws Outcome {
    Timestamp made = Convert.timestamp(target.getCreatedMs() * 1_000_000);
    return Attributes.newBuilder()
        .setInode(number(target.getSlot(), 0))
        .setVolume(attributes(top).getVolume())
        .setType(FileType.SYMLINK)
        .setMode(LINK_MODE)
        .setNlink(1)
        .setSize(target.getNameBytes().size())
        .setAtime(made)
        .setMtime(made)
        .setCtime(made)
        .build();
  }

  /** The target of the link {@code latest}. */
  public ByteString readLatest(long inode) throws Outcome {
    return inSlotOf(inode).getNameBytes();
  }

  /** The attributes with the master's number, and the object that has the bytes. */
  AttributesReply ask(long inode) throws Outcome {
    GetAttributes get = GetAttributes.newBuilder().setInode(plain(inode)).build();
    return master.ask(query(inode).setGetAttributes(get).build()).getAttributes();
  }

  private List<SnapshotRow> snapshots() throws Outcome {
    Request list =
        Request.newBuilder().setListSnapshots(ListSnapshots.getDefaultInstance()).build();
    return master.ask(list).getListSnapshots().getSnapshotsList().stream()
        .filter(snapshot -> snapshot.getState().equals(READY))
        .filter(snapshot -> !showsPairs || snapshot.getPair().getCommittedMs() != 0)
        .toList();
  }

  private static Optional<SnapshotRow> newest(List<SnapshotRow> snapshots) {
    return snapshots.stream().reduce((_, newer) -> newer);
  }

  /** The value of {@link #CREATED_XATTR}; empty if this is not the top directory of a snapshot. */
  public ByteString created(long inode) throws Outcome {
    if (slot(inode) == 0 || plain(inode) != plain(root)) {
      return ByteString.EMPTY;
    }
    return ByteString.copyFromUtf8(Long.toString(inSlotOf(inode).getCreatedMs()));
  }

  private SnapshotRow inSlotOf(long inode) throws Outcome {
    for (SnapshotRow snapshot : snapshots()) {
      if (snapshot.getSlot() == slot(inode)) {
        return snapshot;
      }
    }
    throw new Outcome(ErrorCode.STALE_HANDLE, "the snapshot is not there any more");
  }

  private SnapshotRow find(ByteString name) throws Outcome {
    for (SnapshotRow snapshot : snapshots()) {
      if (snapshot.getNameBytes().equals(name)) {
        return snapshot;
      }
    }
    throw noSuchName();
  }

  private static Outcome noSuchName() {
    return new Outcome(ErrorCode.NOT_FOUND, "there is no snapshot of this name");
  }

  /** The entries behind {@code cursor}. */
  public ReadDirectoryReply list(long inode, long cursor, int entriesMax) throws Outcome {
    if (inode == top) {
      return listAll(cursor);
    }
    if (cursor == 0 && contents.hasLeaseBudget()) {
      listAhead(cache.unlistedBeside(inode));
    }
    ReadDirectoryReply page = cache.listing(inode, cursor);
    if (page == null) {
      page = fetch(inode, cursor, entriesMax);
      cache.add(inode, cursor, page);
    }
    return page;
  }

  private void listAhead(List<Long> directories) throws Outcome {
    if (directories.size() < 2) {
      return;
    }
    ReadDirectories.Builder read = ReadDirectories.newBuilder();
    directories.forEach(directory -> read.addInodes(plain(directory)));
    Reply reply = master.ask(query(root).setReadDirectories(read).build());
    for (ReadDirectoriesReply.Item item : reply.getReadDirectories().getLeasedList()) {
      long directory = number(slot(root), item.getDirectory().getInode());
      cache.add(directory, 0, shown(directory, item.getPage()));
    }
  }

  private ReadDirectoryReply fetch(long inode, long cursor, int entriesMax) throws Outcome {
    ReadDirectory read =
        ReadDirectory.newBuilder()
            .setInode(plain(inode))
            .setCursor(cursor)
            .setEntriesMax(entriesMax)
            .setWithAttributes(true)
            .build();
    return shown(inode, master.ask(query(inode).setReadDirectory(read).build()).getReadDirectory());
  }

  private ReadDirectoryReply shown(long inode, ReadDirectoryReply page) {
    int slot = slot(inode);
    long parent = plain(inode) == root ? top : number(slot, page.getParent());
    ReadDirectoryReply.Builder shown = page.toBuilder().clearEntries().setParent(parent);
    for (DirectoryEntry entry : page.getEntriesList()) {
      DirectoryEntry.Builder one = entry.toBuilder().setInode(number(slot, entry.getInode()));
      if (entry.hasAttributes()) {
        one.setAttributes(numbered(slot, entry.getAttributes()));
      }
      shown.addEntries(one);
    }
    return shown.build();
  }

  /** One entry for each snapshot. Its cursor is the slot, so that it stays valid. */
  private ReadDirectoryReply listAll(long cursor) throws Outcome {
    ReadDirectoryReply.Builder page = ReadDirectoryReply.newBuilder().setParent(root).setEnd(true);
    List<SnapshotRow> all = snapshots();
    all.stream()
        .filter(snapshot -> snapshot.getSlot() > cursor)
        .sorted(Comparator.comparingInt(SnapshotRow::getSlot))
        .forEach(snapshot ->
            page.addEntries(
                DirectoryEntry.newBuilder()
                    .setName(snapshot.getNameBytes())
                    .setInode(number(snapshot.getSlot(), root))
                    .setType(FileType.DIRECTORY)
                    .setCursor(snapshot.getSlot())));
    if (showsPairs && !all.isEmpty() && cursor < SLOT_MASK) {
      page.addEntriesBuilder()
          .setName(LATEST)
          .setInode(number(newest(all).orElseThrow().getSlot(), 0))
          .setType(FileType.SYMLINK)
          .setCursor(SLOT_MASK);
    }
    return page.build();
  }

  // ---- bytes

  /** Opens a regular file of a snapshot. */
  public FileContent open(long inode) throws Outcome {
    SnapshotCache.Known known = cache.find(inode);
    // Most bytes are still in the file itself. The first read finds out if not.
    AttributesReply file =
        known == null
            ? ask(inode)
            : AttributesReply.newBuilder()
                .setAttributes(known.entry().getAttributes())
                .setObject(plain(inode))
                .build();
    if (file.getAttributes().getType() != FileType.REGULAR) {
      throw new Outcome(
          ErrorCode.INVALID_ARGUMENT, file.getAttributes().getType() + " has no content");
    }
    SnapshotFile.Place place =
        new SnapshotFile.Place() {
          @Override
          public SnapshotFile.Location now() throws Outcome {
            AttributesReply now = ask(inode);
            return new SnapshotFile.Location(now.getObject(), now.getEpoch());
          }

          @Override
          public byte @Nullable [] readAhead() throws Outcome {
            SnapshotCache.Known listed =
                Inodes.isSmallFile(file.getAttributes()) ? cache.find(inode) : null;
            return listed == null ? null : ahead.read(listed.page(), inode);
          }

          @Override
          public boolean isMounted() {
            return contains(root);
          }
        };
    SnapshotFile head = new SnapshotFile(place, contents, inode, file);
    if (!file.getAttributes().hasLayout()) {
      return head;
    }
    SnapshotPieces pieces = new SnapshotPieces(master, contents, slot(inode), plain(inode), head);
    return new SnapshotFile(place, contents, inode, file, pieces.reader(file.getAttributes()));
  }

  private Map<Long, byte[]> readAll(List<Attributes> files) throws Outcome {
    Map<Long, Integer> sizes = new LinkedHashMap<>();
    files.forEach(file -> sizes.put(plain(file.getInode()), (int) file.getSize()));
    long set = files.getFirst().getSet();
    LongPredicate wasCurrent = contents.watchEpoch(set);
    Map<Long, byte[]> read = contents.readObjects(set, sizes);
    if (read.isEmpty()) {
      return Map.of();
    }
    LocateObjects locate = LocateObjects.newBuilder().addAllInodes(read.keySet()).build();
    LocateObjectsReply now =
        master.ask(query(root).setLocateObjects(locate).build()).getLocateObjects();
    if (!wasCurrent.test(now.getEpoch())) {
      return Map.of();
    }
    Map<Long, byte[]> unwritten = new HashMap<>();
    for (int i = 0; i < locate.getInodesCount(); i++) {
      long inode = locate.getInodes(i);
      if (now.getObjects(i) == inode) {
        unwritten.put(number(slot(root), inode), read.get(inode));
      }
    }
    return unwritten;
  }
}
