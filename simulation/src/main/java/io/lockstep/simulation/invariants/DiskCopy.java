package io.lockstep.simulation.invariants;

import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.disk.InlineRow;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.ObjectKey;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One object on one simulated disk, which a checker reads unnoticed by the daemon. Immutable. */
public record DiskCopy(StorageNode node, ObjectKey key) {
  /** Whole images would make a run several times slower. */
  private static final int BYTES_MAX = 64 << 10;

  /** See the package documentation of the store. */
  private static final Pattern FILE = Pattern.compile("/replicas/(.{16})/objects/../(.{16})\\.0$");

  public static Optional<DiskCopy> inFile(StorageNode node, Path file) {
    Matcher ids = FILE.matcher(file.toString());
    if (!ids.find()) {
      return Optional.empty();
    }
    long set = HexFormat.fromHexDigitsToLong(ids.group(1));
    long inode = HexFormat.fromHexDigitsToLong(ids.group(2));
    return Optional.of(new DiskCopy(node, new ObjectKey(set, inode)));
  }

  ObjectMarks marks() {
    return MarkRows.current(node, key.set(), key.inode());
  }

  /** Whether a row has the bytes. A file beside it means nothing (P35). */
  boolean isInline() {
    return row() != null;
  }

  /** The start of the row or the head's file: that of the object unless it shares blocks (I12). */
  byte[] bytes() {
    return isInline() ? InlineRow.bytes(row()) : node.disk().peek(head(), BYTES_MAX);
  }

  long length() {
    return isInline() ? bytes().length : node.disk().peekLength(head());
  }

  boolean wasUnreadable() {
    return node.disk().hasRefused(head());
  }

  private Path head() {
    return node.disk().file(key);
  }

  private byte[] row() {
    return node.disk().row(InlineRow.key(key));
  }

  String host() {
    return node.host().name();
  }
}
