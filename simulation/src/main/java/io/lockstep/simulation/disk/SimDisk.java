package io.lockstep.simulation.disk;

import io.lockstep.simulation.world.PowerCut;
import io.lockstep.simulation.world.SimAgent;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.rows.ObjectKey;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * One disk, which outlives the runs of its daemon. Data is durable after a sync of its file, names
 * after a sync of a directory, and rows after a synced write. Of the rest, a loss of power keeps a
 * random part: any sectors of a file, the first changes of names, and the first rows. Confined to
 * the thread of the simulation.
 */
public final class SimDisk {
  private static final int SECTOR_BYTES = 512;
  private static final long INODES = 1 << 20;

  /** Is told of each change that the daemon is about to make. */
  public interface Observer {
    default void beforeChange(Path file) {}

    default void beforeFree(Path file) {}

    default void beforeMove(Path from, Path to) {}

    default void beforeChange(byte[] row) {}
  }

  private final VirtualTime time;
  private final SimHost host;
  private final Random random;
  private final SimFileSystem files;
  private final SimRows rows;
  private final SimCache cache;
  private long syncNs = 300_000;
  private long capacityBytes = 1L << 40;
  private long usedBytes;
  private double foreignShare;
  private long totalInodes = INODES;

  /** Allocations until another program fills the disk; negative = it does not. */
  private long allocationsToFull = -1;

  private Runnable fill = () -> {};
  private boolean refusesWrites;
  private Predicate<Path> broken = _ -> false;
  private Predicate<Path> unreadable = _ -> false;
  private BooleanSupplier lacksDescriptors = () -> false;
  private final List<Observer> observers = new ArrayList<>();
  private final Set<Path> refused = new HashSet<>();
  private boolean failed;
  private int failedSyncs;
  private boolean damaged;
  private long byteNs;
  private long bytesRead;
  private long badSectorNs;
  private int badSectorTries;
  private long syncs;
  private int syncFailures;
  private boolean failsOnlyObjects;
  private int rowFailures;
  private long operationsToCut = -1;

  public SimDisk(VirtualTime time, SimHost host, Random random) {
    this.time = time;
    this.host = host;
    this.random = random;
    this.files = new SimFileSystem(this);
    this.rows = new SimRows(this);
    this.cache = new SimCache(random, () -> badSectorTries++);
  }

  /** The directory of the daemon. */
  public Path root() {
    return files.path("/data");
  }

  /** Where the file of an object is, or will be. */
  public Path file(ObjectKey object) {
    String set = ReplicaDirectory.hex(object.set());
    String inode = ReplicaDirectory.hex(object.inode());
    return root()
        .resolve("replicas/" + set + "/objects/" + inode.substring(14) + "/" + inode + ".0");
  }

  /** The rows, for one run of the daemon. */
  public SimRows.Session openRows() {
    return rows.open();
  }

  /** The durable version of the row, which survives a loss of power now, or null. */
  public byte[] durableRow(byte[] key) {
    return rows.durable(key);
  }

  /** The row as the daemon would read it now, or null. */
  public byte[] row(byte[] key) {
    return rows.current(key);
  }

  public Stream<byte[]> rowKeys() {
    return rows.keys();
  }

  /** The first bytes of a file, unnoticed by the daemon. None if there is no such file. */
  public byte[] peek(Path file, int bytesMax) {
    return files.node(file) instanceof SimFile found ? found.peek(bytesMax) : new byte[0];
  }

  /** The length of a file, unnoticed by the daemon; 0 if there is no such file. */
  public long peekLength(Path file) {
    return files.node(file) instanceof SimFile found ? found.size() : 0;
  }

  /** Whether a block that was given back to the disk may have this byte. */
  public static boolean isFreed(byte value) {
    return value == SimFile.SPOILED;
  }

  public void observe(Observer next) {
    observers.add(next);
  }

  /** Whether a file could ever not be opened or read. */
  public boolean hasRefusedFiles() {
    return !refused.isEmpty();
  }

  /** How often a file, a directory or the rows were synced so far. */
  public long syncs() {
    return syncs;
  }

  public int failedSyncs() {
    return failedSyncs;
  }

  /** Whether one of these has happened, or the disk was filled. */
  public boolean hasFailed() {
    return hasRefusedFiles() || failedSyncs > 0 || failed;
  }

  /** Whether this file could ever not be opened or read. */
  public boolean hasRefused(Path file) {
    return refused.contains(file);
  }

  /** Whether a file has ever changed by itself. */
  public boolean wasDamaged() {
    return damaged;
  }

  // ---- faults

  /** How long a sync takes from now on. */
  public void syncNs(long durationNs) {
    syncNs = durationNs;
  }

  public long syncNs() {
    return syncNs;
  }

  /** How long each byte takes that is read from a file, or written to one, from now on. */
  public void byteNs(long durationNs) {
    byteNs = durationNs;
  }

  /** The bytes that were read from files so far. */
  public long bytesRead() {
    return bytesRead;
  }

  /** The next {@code count} syncs of files fail. Their pages are marked clean and lost (ATC'20). */
  public void failSyncs(int count) {
    syncFailures = count;
    failsOnlyObjects = false;
  }

  /** The same for the files of objects alone. Otherwise the next stamp (P30) may take the fault. */
  public void failObjectSyncs(int count) {
    syncFailures = count;
    failsOnlyObjects = true;
  }

  /** From now on, these files cannot be opened. */
  public void breakFiles(Predicate<Path> which) {
    broken = which;
  }

  /** From now on, each open asks this whether it fails for a lack of descriptors. */
  public void lackDescriptors(BooleanSupplier when) {
    lacksDescriptors = when;
  }

  /** From now on, these files cannot be read, and neither can the rows in their place. */
  public void failReads(Predicate<Path> which) {
    unreadable = which;
  }

  /** The next {@code count} synced writes of rows fail. */
  public void failRows(int count) {
    rowFailures = count;
  }

  public void capacity(long bytes) {
    capacityBytes = bytes;
  }

  /** Whether writes to files find no room, even in place, as on a full Btrfs. */
  public void refuseWrites(boolean refuses) {
    failed = true;
    refusesWrites = refuses;
  }

  /** The disk reports that other programs use this share of it. */
  public void foreignShare(double share) {
    foreignShare = share;
  }

  /** From now on, so many more bytes fit. */
  public void leaveBytes(long bytes) {
    capacityBytes = usedBytes + bytes;
  }

  /** From now on, so many more files and directories fit. */
  public void leaveInodes(long count) {
    totalInodes = files.inodes() + count;
  }

  /** All bytes are gone after so many more allocations, though the daemon has just seen room. */
  public void fillBytesAfter(long allocations) {
    failed = true;
    allocationsToFull = allocations;
    fill = () -> capacity(0);
  }

  /** The same for inodes. */
  public void fillInodesAfter(long allocations) {
    failed = true;
    allocationsToFull = allocations;
    fill = () -> leaveInodes(0);
  }

  /** Gives the disk all its bytes and inodes back. */
  public void makeRoom() {
    allocationsToFull = -1;
    capacityBytes = 1L << 40;
    totalInodes = INODES;
  }

  /** Cuts the power after so many more disk operations, in the middle of a step of the daemon. */
  public void cutAfter(long operations) {
    operationsToCut = operations;
  }

  /** Cancels all faults of this disk. */
  public void heal() {
    unreadable = _ -> false;
    broken = _ -> false;
    lacksDescriptors = () -> false;
    byteNs = 0;
    syncFailures = 0;
    rowFailures = 0;
    operationsToCut = -1;
    makeRoom();
    syncNs = 300_000;
  }

  /** Changes one bit of an object on the disk. False if there is nothing to change. */
  public boolean flipBit() {
    return damage(Damage.FLIPPED_BIT);
  }

  /** Damages one object. False if there is nothing to damage. */
  public boolean damage(Damage kind) {
    damaged = true;
    List<byte[]> inline = rowKeys().filter(key -> InlineRow.objectOf(key).isPresent()).toList();
    if (!inline.isEmpty() && random.nextBoolean()) {
      return rows.damage(inline.get(random.nextInt(inline.size())), kind, random);
    }
    return files.damage(kind, random);
  }

  /** Makes the sector at this offset unreadable, until it is written whole. False in a hole. */
  public boolean breakSector(Path file, int offset) {
    damaged = true;
    return files.node(file) instanceof SimFile found && found.breakSector(offset);
  }

  /** A second call undoes the first. False if the disk does not store this byte. */
  boolean tryFlipBit(Path file, int offset) {
    return files.node(file) instanceof SimFile found && found.tryFlipBit(offset);
  }

  /** How long each try of a bad sector holds up an agent from now on. */
  public void badSectorNs(long durationNs) {
    badSectorNs = durationNs;
  }

  /** The bad sectors that objects and layers have now. */
  public int badSectors() {
    return files.objects().stream().distinct().mapToInt(SimFile::badSectors).sum();
  }

  /** How often bad sectors were tried so far. */
  public int badSectorTries() {
    return badSectorTries;
  }

  /** Damages the row of this inline object. False if it has none, or that is not durable. */
  public boolean damageRow(ObjectKey object, Damage kind) {
    damaged = true;
    return rows.damage(InlineRow.key(object), kind, random);
  }

  /** The pages that begin with these bytes. From now on, the disk counts as damaged. */
  public List<StoredPage> pagesToDamage(byte[] start) {
    damaged = true;
    return files.objects().stream()
        .distinct()
        .flatMap(file -> file.pagesWith(start).mapToObj(offset -> new StoredPage(file, offset)))
        .toList();
  }

  /** The content of one disk at one instant. Immutable. */
  public static final class Image {
    private final SimFileSystem.Directory files;
    private final NavigableMap<byte[], byte[]> rows;

    private Image(SimDisk disk, boolean withUnsynced) {
      this.files = disk.files.copy(withUnsynced);
      this.rows = disk.rows.copy(withUnsynced);
    }
  }

  /** A copy of the files has the unsynced changes. A snapshot of the device may lack them. */
  public Image image(boolean withUnsynced) {
    return new Image(this, withUnsynced);
  }

  /** Call this only while no daemon runs. */
  public void restore(Image image) {
    usedBytes = files.restore(image.files);
    rows.restore(image.rows);
  }

  /** The process ended: everything that it wrote is still in the memory of the machine. */
  public void onProcessEnded() {
    rows.onProcessEnded();
    files.onProcessEnded();
  }

  /** The machine lost power. */
  public void onPowerLost() {
    files.onPowerLost(random);
    rows.onPowerLost(random);
  }

  // ---- called by the files and the rows of this disk

  /** Before each operation. */
  void onOperation() {
    cache.onWait("changes the disk");
    if (operationsToCut >= 0 && operationsToCut-- == 0) {
      operationsToCut = -1;
      throw new PowerCut(host);
    }
  }

  void onOpen(Path file) throws IOException {
    cache.onWait("opens a file");
    if (lacksDescriptors.getAsBoolean()) {
      refused.add(file);
      throw new IOException("Too many open files");
    }
    refuseIf(broken, file);
  }

  void beforeRead(Path file) throws IOException {
    refuseIf(unreadable, file);
  }

  void beforeRead(byte[] row) throws IOException {
    Optional<ObjectKey> inline = InlineRow.objectOf(row);
    if (inline.isPresent()) {
      beforeRead(file(inline.get()));
    }
  }

  private void refuseIf(Predicate<Path> bad, Path file) throws IOException {
    if (bad.test(file)) {
      refused.add(file);
      throw new IOException("Input/output error");
    }
  }

  void tell(Consumer<Observer> news) {
    observers.forEach(news);
  }

  IOException onBadSector() {
    cache.onWait("tries a bad sector");
    badSectorTries++;
    spend(badSectorNs);
    return new IOException("Input/output error");
  }

  void onRead(int bytes) {
    bytesRead += bytes;
    spend(bytes * byteNs);
  }

  void onWrite(int bytes) {
    spend(bytes * byteNs);
  }

  void onSync() throws IOException {
    onOperation();
    syncs++;
    spend(syncNs / 2 + (long) (random.nextDouble() * syncNs));
  }

  /** Whether the sync of a file fails now. */
  boolean takeSyncFailure(SimFile file) {
    if (syncFailures > 0 && (!failsOnlyObjects || files.objects().contains(file))) {
      syncFailures--;
      failedSyncs++;
      return true;
    }
    return false;
  }

  boolean takeRowFailure() {
    if (rowFailures > 0) {
      rowFailures--;
      return true;
    }
    return false;
  }

  public SimCache cache() {
    return cache;
  }

  private void spend(long durationNs) {
    SimAgent agent = time.running();
    if (agent != null) {
      agent.spend(durationNs);
    }
  }

  private void onAllocation() {
    if (allocationsToFull >= 0 && allocationsToFull-- == 0) {
      fill.run();
    }
  }

  void takeInode() throws IOException {
    onAllocation();
    if (freeInodes() == 0) {
      throw new IOException("No space left on device");
    }
  }

  long totalInodes() {
    return totalInodes;
  }

  long freeInodes() {
    return Math.max(0, totalInodes - files.inodes());
  }

  void beforeWrite() throws IOException {
    if (refusesWrites) {
      throw new IOException("No space left on device");
    }
  }

  void take(long bytes) throws IOException {
    if (bytes > 0) {
      onAllocation();
    }
    if (bytes > 0 && usedBytes + bytes > capacityBytes) {
      throw new IOException("No space left on device");
    }
    usedBytes += bytes;
  }

  long capacityBytes() {
    return capacityBytes;
  }

  long freeBytes() {
    return Math.max(0, capacityBytes - usedBytes - (long) (foreignShare * capacityBytes));
  }

  /** Chooses the sectors of [offset, offset + length) that survive a loss of power, as ranges. */
  static List<long[]> keptSectors(Random random, long offset, int length) {
    List<long[]> kept = new ArrayList<>();
    int how = random.nextInt(3);
    if (how == 0) {
      return kept;
    }
    long end = offset + length;
    for (long at = offset; at < end; ) {
      long next = Math.min(end, (at / SECTOR_BYTES + 1) * SECTOR_BYTES);
      if (how == 1 || random.nextBoolean()) {
        kept.add(new long[] {at, next});
      }
      at = next;
    }
    return kept;
  }
}
