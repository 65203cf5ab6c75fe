package io.lockstep.metadata.raft;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.Checksums;
import io.lockstep.core.DurableFiles;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.metadata.store.RocksKvStore;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;

/**
 * Finds what cannot be read in the log of a master that does not run, and cuts an entry that was
 * never finished.
 *
 * <p>Ratis writes the log in files of this form, and fills them with zeros at first:
 *
 * <pre>
 * "RaftLog1", then for each entry: length (varint), entry, CRC32C of both (4 bytes)
 * </pre>
 *
 * <p>If the power fails while entries are written, some sectors of them may be on disk and others
 * not. Such entries were not synced, so nobody was told that they are in the log. A damaged entry
 * without an unwritten sector of its own may have been confirmed, and so may all behind it.
 * Immutable.
 */
public final class LogRepair {
  private static final Pattern SEGMENT = Pattern.compile("log_(?:inprogress_)?(\\d+)(?:-\\d+)?");
  private static final byte[] HEADER = "RaftLog1".getBytes(UTF_8);
  private static final int HEADER_BYTES = HEADER.length;

  /** Each entry begins with the tag of its term. */
  private static final byte TERM_TAG = 8;

  private static final byte UNREAD = -1;

  private static final int CRC_BYTES = 4;
  private static final int SECTOR_BYTES = 512;

  /** So many zeros in a row, at the edge of a sector, are not what an entry holds by chance. */
  private static final int ZEROS_MIN = 16;

  /** Any entry may have been executed. */
  static final long UNREADABLE = Long.MAX_VALUE;

  private static final byte[] ZEROS = new byte[SECTOR_BYTES];

  private LogRepair() {}

  /**
   * The first entry that cannot be read. Immutable.
   *
   * @param index of the entry
   * @param file where it is
   * @param position where it begins in the file
   * @param isUnfinished whether a part of the entry was never written
   * @param following so many entries behind it can be read: either they were written together, or
   *     it was finished after all
   */
  public record Damage(long index, Path file, long position, boolean isUnfinished, int following) {}

  /**
   * Returns the first damage, or null if every entry can be read.
   *
   * @param readsState false if the state is known to be unreadable
   */
  public static @Nullable Damage find(MasterDirectory directory, boolean readsState)
      throws IOException {
    NavigableMap<Long, Path> segments = segments(directory);
    for (long first : segments.keySet()) {
      Path file = segments.get(first);
      Damage damage = find(file, read(file), first);
      if (damage != null) {
        boolean isUnfinished =
            damage.isUnfinished()
                && first == segments.lastKey()
                && readsState
                && damage.index() > applied(directory);
        return new Damage(
            damage.index(), file, damage.position(), isUnfinished, damage.following());
      }
    }
    return null;
  }

  /** Whether a file below this directory is known to be damaged. */
  static boolean hasDamage(Path raft) {
    try {
      for (Map.Entry<Long, Path> file : segments(raft).entrySet()) {
        if (find(file.getValue(), read(file.getValue()), file.getKey()) != null) {
          return true;
        }
      }
      return false;
    } catch (IOException | UncheckedIOException _) {
      return false;
    }
  }

  /** Judges one file by its bytes alone. */
  static @Nullable Damage find(Path file, byte[] bytes, long first) {
    if (!Arrays.equals(HEADER, Arrays.copyOf(bytes, HEADER_BYTES))) {
      return new Damage(first, file, 0, beginsWithZeros(bytes, 0), following(bytes, 0));
    }
    int at = endOfRun(bytes, HEADER_BYTES);
    return at >= written(bytes)
        ? null
        : new Damage(
            first + wholeEntries(bytes, HEADER_BYTES),
            file,
            at,
            hasUnwrittenSector(bytes, at),
            following(bytes, at));
  }

  /** Whether zeros begin at the edge of a sector, right behind the last entry of a sound file. */
  static boolean endsWithASector(byte[] bytes) {
    int end = endOfRun(bytes, HEADER_BYTES);
    return end < bytes.length && end % SECTOR_BYTES == 0;
  }

  /** Reads a file. From a sector that cannot be read on, it has bytes that pass no check. */
  static byte[] read(Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file)) {
      ByteBuffer bytes = ByteBuffer.allocate(Math.toIntExact(channel.size()));
      try {
        int count;
        do {
          count = channel.read(bytes);
        } while (count > 0);
      } catch (IOException _) {
        Arrays.fill(bytes.array(), bytes.position(), bytes.limit(), UNREAD);
      }
      return bytes.array();
    }
  }

  /** Cuts the log before an unfinished entry. Returns the copy of the file as it was. */
  public static Path cut(MasterDirectory directory, Damage damage) throws IOException {
    Path copy = directory.path().resolve("before-repair-" + damage.index());
    for (int again = 2; Files.exists(copy); again++) {
      copy = directory.path().resolve("before-repair-" + damage.index() + "-" + again);
    }
    Files.copy(damage.file(), copy);
    DurableFiles.sync(copy);
    DurableFiles.sync(directory.path());
    cutEnd(damage.file());
    return copy;
  }

  /** Removes all behind the whole entries with which this file begins. */
  static void cutEnd(Path file) throws IOException {
    int end = endOfRun(Files.readAllBytes(file), HEADER_BYTES);
    if (end == HEADER_BYTES) {
      Files.delete(file);
      DurableFiles.sync(file.getParent());
      return;
    }
    try (FileChannel log = FileChannel.open(file, StandardOpenOption.WRITE)) {
      log.truncate(end);
      log.force(true);
    }
  }

  /**
   * Gives each file but the last the name of a finished one. On Btrfs, a power cut can undo the
   * rename of a full file and keep the next one, unless {@link SegmentNames} has synced both. A
   * file that does not end where the next begins is left alone.
   */
  static void finishRenames(MasterDirectory directory) throws IOException {
    NavigableMap<Long, Path> segments = segments(directory);
    for (long first : segments.keySet()) {
      Path file = segments.get(first);
      Long next = segments.higherKey(first);
      if (next != null
          && file.endsWith("log_inprogress_" + first)
          && wholeEntries(read(file), HEADER_BYTES) == next - first) {
        DurableFiles.move(file, file.resolveSibling("log_" + first + "-" + (next - 1)));
      }
    }
  }

  /** The files of the log by their first entry. */
  static NavigableMap<Long, Path> segments(MasterDirectory directory) throws IOException {
    return segments(directory.raft());
  }

  static NavigableMap<Long, Path> segments(Path raft) throws IOException {
    NavigableMap<Long, Path> segments = new TreeMap<>();
    if (Files.notExists(raft)) {
      return segments;
    }
    try (Stream<Path> files = Files.find(raft, 3, (_, is) -> is.isRegularFile())) {
      for (Path file : (Iterable<Path>) files::iterator) {
        Matcher name = SEGMENT.matcher(String.valueOf(file.getFileName()));
        if (name.matches()) {
          segments.put(Long.parseLong(name.group(1)), file);
        }
      }
    }
    return segments;
  }

  /** The entries of one file, up to the first that cannot be read. */
  static List<LogEntryProto> entries(Path file) throws IOException {
    return entries(read(file));
  }

  static List<LogEntryProto> entries(byte[] bytes) throws IOException {
    return entries(bytes, HEADER_BYTES);
  }

  /** The entries of one file before and behind its damage. */
  static List<LogEntryProto> salvage(Path file) throws IOException {
    byte[] bytes = read(file);
    List<LogEntryProto> entries = entries(bytes);
    int next = nextWhole(bytes, endOfRun(bytes, HEADER_BYTES));
    // A run that ends earlier could be a user's bytes within the damaged entry.
    if (endOfRun(bytes, next) >= written(bytes)) {
      entries.addAll(entries(bytes, next));
    }
    return entries;
  }

  private static List<LogEntryProto> entries(byte[] bytes, int from) throws IOException {
    List<LogEntryProto> entries = new ArrayList<>();
    for (int at = from; isWhole(bytes, at); at = end(bytes, at)) {
      entries.add(
          LogEntryProto.parseDelimitedFrom(new ByteArrayInputStream(bytes, at, bytes.length - at)));
    }
    return entries;
  }

  /** Returns where the entry that begins here should end; 0 if its length makes no sense. */
  private static int end(byte[] bytes, int at) {
    long length = 0;
    int from = at;
    boolean more = true;
    for (int shift = 0; more && from < bytes.length && shift < Integer.SIZE; shift += 7) {
      length |= (long) (bytes[from] & 0x7f) << shift;
      more = bytes[from] < 0;
      from++;
    }
    long end = from + length + CRC_BYTES;
    return more || length == 0 || end > bytes.length ? 0 : (int) end;
  }

  private static boolean isWhole(byte[] bytes, int at) {
    int end = end(bytes, at);
    if (end == 0) {
      return false;
    }
    int crc = Checksums.crc32c(bytes, at, end - CRC_BYTES - at);
    return ByteBuffer.wrap(bytes).getInt(end - CRC_BYTES) == crc;
  }

  /** Returns where the zeros at the end of the file begin. */
  private static int written(byte[] bytes) {
    int end = bytes.length;
    while (end > 0 && bytes[end - 1] == 0) {
      end--;
    }
    return end;
  }

  /** Returns how many entries can be read behind the damaged one that begins here. */
  private static int following(byte[] bytes, int damaged) {
    return wholeEntries(bytes, nextWhole(bytes, damaged));
  }

  /** Searches for a whole entry, because the length of a damaged one may be wrong, too. */
  private static int nextWhole(byte[] bytes, int damaged) {
    int written = written(bytes);
    for (int at = damaged + 1; at < written; at++) {
      if (end(bytes, at) != 0 && firstTag(bytes, at) == TERM_TAG && isWhole(bytes, at)) {
        return at;
      }
    }
    return bytes.length;
  }

  private static byte firstTag(byte[] bytes, int entry) {
    int at = entry;
    while (bytes[at] < 0) {
      at++;
    }
    return bytes[at + 1];
  }

  /** Returns where the whole entries that begin here end. */
  private static int endOfRun(byte[] bytes, int from) {
    int at = from;
    while (isWhole(bytes, at)) {
      at = end(bytes, at);
    }
    return at;
  }

  /** Whether entries fill the file up to the end of a sector, with no zeros behind them. */
  private static boolean stoppedGrowing(byte[] bytes) {
    return bytes.length % SECTOR_BYTES == 0
        && bytes.length - written(bytes) < ZEROS_MIN
        && bytes[bytes.length - 1] != UNREAD;
  }

  private static boolean beginsWithZeros(byte[] bytes, int from) {
    int begun = Math.min(bytes.length, from + ZEROS_MIN);
    return Arrays.mismatch(bytes, from, begun, ZEROS, 0, begun - from) < 0;
  }

  private static int wholeEntries(byte[] bytes, int from) {
    int count = 0;
    int at = from;
    while (at != 0 && isWhole(bytes, at)) {
      at = end(bytes, at);
      count++;
    }
    return count;
  }

  /** Whether a sector of the entry that begins here has only zeros where the entry is. */
  private static boolean hasUnwrittenSector(byte[] bytes, int from) {
    int to = end(bytes, from);
    if (to == 0) {
      // Its length cannot be read. No entry begins with zeros.
      return beginsWithZeros(bytes, from) || stoppedGrowing(bytes);
    }
    if (written(bytes) <= (to - 1) / SECTOR_BYTES * SECTOR_BYTES) {
      return true;
    }
    for (int at = from; at < to; ) {
      int end = Math.min(to, (at / SECTOR_BYTES + 1) * SECTOR_BYTES);
      if (end - at >= ZEROS_MIN && Arrays.mismatch(bytes, at, end, ZEROS, 0, end - at) < 0) {
        return true;
      }
      at = end;
    }
    return false;
  }

  /** Whether the names of this master can be read. */
  public static boolean readsState(MasterDirectory directory) {
    return applied(directory) != UNREADABLE;
  }

  /** The last entry that was executed. It was in the log for certain. */
  static long applied(MasterDirectory directory) {
    try {
      Checkpoints checkpoints = new Checkpoints(directory.state());
      try (RocksKvStore store = checkpoints.stores().open(checkpoints.newest())) {
        TermIndex applied = LastEntry.of(store);
        return applied == null ? -1 : applied.getIndex();
      }
    } catch (IOException | RocksKvStore.StoreFailure _) {
      return UNREADABLE;
    }
  }
}
