package io.lockstep.simulation.check;

import io.lockstep.core.Check;
import io.lockstep.simulation.check.FileChange.Promise;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Knows which bytes and sizes one small file may have, if it gets one call at a time.
 *
 * <ul>
 *   <li>A change stays if an fsync of its descriptor has succeeded, with no error between the two.
 *   <li>After a flush, it stays until all members in step are down at once.
 *   <li>Any other write may be there in part. Any other truncation has happened whole or not at
 *       all.
 *   <li>An fsync decides all earlier changes. The next read shows how, and that state stays.
 *   <li>A snapshot has each change that had returned before its cut, unless that was lost by then.
 *   <li>The unsent changes of a hard mount whose lease has ended may arrive after a snapshot, and
 *       after another mount's fsync, but not after its change.
 * </ul>
 *
 * <p>Confined to its owner.
 */
public final class FileModel {
  private static final int UNKNOWN = -1;

  /** What a change does to its range. */
  public enum Kind {
    /** Fills the range with the number of the change. */
    WRITE,
    /** The same at the end of the file. */
    APPEND,
    /** Makes the end of the range the end of the file. */
    TRUNCATE,
    /** Extends the file to the end of the range. */
    ALLOCATE,
    /** The same, and fills the range with zeros. */
    ZERO,
    /** Fills the range with zeros, and keeps the size. */
    PUNCH
  }

  private static final class Change {
    final Kind kind;
    final int length;
    final int value;
    int offset;
    Promise promise = Promise.ACCEPTED;
    boolean sawBlackout;
    boolean returned;
    String client = "";
    boolean late;

    Change(Kind kind, int offset, int length, int value) {
      this.kind = kind;
      this.offset = offset;
      this.length = length;
      this.value = value;
    }

    private boolean surelyPassesTail(FileShape before, int start, int end, int pieceBytes) {
      return (kind == Kind.WRITE || kind == Kind.APPEND)
          && pieceBytes > 0
          && end - start == length
          && (end - 1) / pieceBytes > (before.sizeMax() - 1) / pieceBytes;
    }

    boolean isLate() {
      return late && promise == Promise.ACCEPTED;
    }

    /** Only a later flush or fsync shows that the mount had not lost this change at the cut. */
    Supplier<Change> atCut() {
      Change then = new Change(kind, offset, length, value);
      then.sawBlackout = sawBlackout;
      then.returned = returned && !isLate();
      return () -> {
        then.promise = then.returned ? promise : Promise.ACCEPTED;
        return then;
      };
    }

    Stream<FileShape> results(FileShape before, int pieceBytes) {
      boolean surely = promise == Promise.DURABLE || (promise == Promise.RECEIVED && !sawBlackout);
      int start = offset == UNKNOWN ? before.sizeMin() : offset;
      int end = (offset == UNKNOWN ? before.sizeMax() : offset) + length;
      if (kind == Kind.APPEND && surely) {
        return before.mayHaveSize(start)
            ? Stream.of(before.resized(end).filled(start, end, value, true))
            : Stream.empty();
      }
      if (!surely && surelyPassesTail(before, start, end, pieceBytes)) {
        FileShape hidden = before.filled(start, end, value, false);
        FileShape grown = before.resized(end).filled(start, end, value, false);
        return Stream.of(hidden, grown.filled(Math.max(start, before.sizeMax()), end, value, true));
      }
      return switch (kind) {
        case WRITE, APPEND ->
            Stream.of(before.grown(end, surely).filled(start, end, value, surely));
        case TRUNCATE ->
            surely ? Stream.of(before.resized(end)) : Stream.of(before, before.resized(end));
        case ALLOCATE -> Stream.of(before.grown(end, surely));
        case ZERO -> Stream.of(before.grown(end, surely).filled(start, end, 0, surely));
        case PUNCH -> Stream.of(before.filled(start, end, 0, surely));
      };
    }
  }

  private final String name;
  private final List<Change> unconfirmed = new ArrayList<>();

  /** The changes whose loss the present descriptor would report. */
  private final List<Change> covered = new ArrayList<>();

  private List<FileShape> confirmed = List.of(FileShape.EMPTY);
  private final List<Change> all = new ArrayList<>();
  private int changes;
  private int pieceBytes;
  private String client = "";
  private @Nullable Violation violation;

  FileModel(String name) {
    this.name = name;
  }

  public String name() {
    return name;
  }

  /**
   * All pieces have this size. A write into a new one grows the file wholly or not at all (P26).
   */
  public FileModel withPieces(int bytes) {
    pieceBytes = bytes;
    return this;
  }

  /** How many changes have begun. A file takes 63. */
  public int changes() {
    return changes;
  }

  /** The first thing that was wrong. */
  Optional<Violation> violation() {
    return Optional.ofNullable(violation);
  }

  /**
   * A change begins. Returns the value with which a write must fill its range.
   *
   * @param offset is ignored for an append
   */
  public byte begin(Kind kind, int offset, int length) {
    Check.that(changes < Long.SIZE - 1, "%s has too many changes", name);
    changes++;
    Change change = new Change(kind, kind == Kind.APPEND ? UNKNOWN : offset, length, changes);
    unconfirmed.add(change);
    covered.add(change);
    change.client = client;
    all.add(change);
    return (byte) changes;
  }

  /** The latest change has succeeded, at this offset. */
  public void onDone(int offset, Promise promise) {
    Change change = unconfirmed.removeLast();
    if (change.kind == Kind.APPEND) {
      onSize(offset);
    }
    change.offset = offset;
    change.promise = promise;
    change.returned = true;
    unconfirmed.add(change);
  }

  /** A flush has succeeded. */
  public void onFlushed() {
    covered.stream()
        .filter(change -> change.promise == Promise.ACCEPTED)
        .forEach(change -> change.promise = Promise.RECEIVED);
  }

  /** An fsync has succeeded. */
  public void onSynced() {
    covered.forEach(change -> change.promise = Promise.DURABLE);
    covered.clear();
    if (!awaitsLateChange()) {
      confirmed = possible();
      unconfirmed.clear();
    }
  }

  private boolean awaitsLateChange() {
    Set<String> awaited = new HashSet<>();
    for (Change change : unconfirmed) {
      if (change.isLate()) {
        awaited.add(change.client);
      } else if (change.promise == Promise.DURABLE) {
        awaited.clear();
      }
    }
    awaited.remove(client);
    return !awaited.isEmpty();
  }

  /** The calls that follow are those of this client. */
  public void onOpened(String who) {
    client = who;
  }

  void onLapsed(String who) {
    unconfirmed.forEach(change -> change.late |= change.client.equals(who));
  }

  /**
   * The descriptor has reported an error, or is gone. Later calls say nothing about its changes.
   */
  public void onUncovered() {
    covered.clear();
  }

  boolean hasUnconfirmed() {
    return !unconfirmed.isEmpty();
  }

  void onBlackout() {
    unconfirmed.forEach(change -> change.sawBlackout = true);
  }

  /** A metadata restore may decide a failed change anew, so earlier reads no longer count. */
  public void onRestored() {
    confirmed = possible(List.of(FileShape.EMPTY), all);
    unconfirmed.clear();
  }

  /** A call has shown the size. */
  public void onSize(int size) {
    if (possible().stream().noneMatch(shape -> shape.mayHaveSize(size))) {
      violated("cannot have the size " + size);
    }
  }

  /** The whole file was read. */
  public void onRead(byte[] found) {
    String objection = objection(possible(), found);
    if (objection != null) {
      violated(objection);
    } else if (unconfirmed.isEmpty()) {
      confirmed = List.of(FileShape.exactly(found));
    }
  }

  /** Notes what the file may hold in a snapshot that is cut now. */
  SnapshotImage.Expectation atCut() {
    List<FileShape> before = confirmed;
    List<Supplier<Change>> open = unconfirmed.stream().map(Change::atCut).toList();
    return image -> {
      String objection =
          objection(possible(before, open.stream().map(Supplier::get).toList()), image.bytes(name));
      // If the file itself is wrong, that is the better report.
      if (objection != null && violation == null) {
        throw image.wrong(name, objection);
      }
    };
  }

  private static @Nullable String objection(List<FileShape> shapes, byte[] found) {
    List<String> objections =
        shapes.stream().map(shape -> shape.objection(found)).distinct().toList();
    return objections.stream().anyMatch(Objects::isNull)
        ? null
        : "reads as " + describe(found) + ", but " + String.join(", or ", objections);
  }

  private List<FileShape> possible() {
    return possible(confirmed, unconfirmed);
  }

  private List<FileShape> possible(List<FileShape> before, List<Change> open) {
    List<FileShape> shapes = before;
    for (Change change : open) {
      shapes =
          shapes.stream().flatMap(shape -> change.results(shape, pieceBytes)).distinct().toList();
      if (shapes.isEmpty()) {
        violated(
            "append " + change.value + " went to " + change.offset + ", which was not the end");
      }
    }
    return shapes;
  }

  private void violated(String what) {
    if (violation == null) {
      violation = new Violation(name, what);
    }
  }

  /** For people: the size, and each run of equal bytes with its end. */
  public static String describe(byte[] bytes) {
    StringJoiner runs = new StringJoiner(", ", bytes.length + " bytes [", "]");
    for (int end = 1; end <= bytes.length; end++) {
      if (end == bytes.length || bytes[end] != bytes[end - 1]) {
        runs.add(bytes[end - 1] + " up to " + end);
      }
    }
    return runs.toString();
  }
}
