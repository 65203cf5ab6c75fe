package io.lockstep.simulation.check;

import com.google.protobuf.ByteString;
import java.util.SortedMap;

/**
 * All that was read in one snapshot. Immutable.
 *
 * @param cutNs when its log entry was executed
 * @param entries by path, without a leading slash
 */
public record SnapshotImage(String name, long cutNs, SortedMap<String, Entry> entries) {
  /** A file of any type. Immutable. */
  public record Entry(int mode, ByteString bytes) {}

  /** What a model has noted at the cut. It fails, or tells its history what the snapshot has. */
  public interface Expectation {
    void judge(SnapshotImage image);
  }

  /** For histories, a snapshot is a client that reads everything at the instant of the cut. */
  public String reader() {
    return "snapshot " + name;
  }

  public boolean has(String path) {
    return entries.containsKey(path);
  }

  /** An absent file counts as empty. */
  public byte[] bytes(String path) {
    return has(path) ? entries.get(path).bytes.toByteArray() : new byte[0];
  }

  public void require(boolean holds, String path, String problem) {
    if (!holds) {
      throw wrong(path, problem);
    }
  }

  public AssertionError wrong(String path, String problem) {
    return new AssertionError(
        "P16 in " + reader() + " of " + RegisterHistory.time(cutNs) + ", " + path + " " + problem);
  }
}
