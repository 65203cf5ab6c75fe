package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.kv.KvReader;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;

/**
 * Finds a path of each inode in one snapshot, and remembers those of the directories above it.
 * Unlike {@link Rows#path}, it never shortens one. Confined to one query.
 */
final class InodePaths {
  /** Six of these fit into one answer. The limit also ends the walk up a broken tree. */
  private static final int BYTES_MAX = 128 << 10;

  private static final int SHOWN_BYTES = 200;
  private static final ByteString SLASH = ByteString.copyFromUtf8("/");

  private record Step(long inode, ByteString name) {}

  private final Rows rows;

  /** The root has the empty path here. */
  private final Map<Long, ByteString> known = new HashMap<>();

  InodePaths(KvReader view) {
    this.rows = new Rows(view);
  }

  /** Whether the inode has a path. A segment is not asked for. */
  boolean has(long id) {
    if (known.containsKey(id)) {
      return true;
    }
    Inode inode = rows.inode(id);
    return inode != null && !inode.isDead();
  }

  /** From the root of the volume; empty if the inode has none. */
  ByteString path(long id) throws Outcome {
    if (!has(id)) {
      return ByteString.EMPTY;
    }
    Deque<Step> steps = new ArrayDeque<>();
    long here = id;
    while (!known.containsKey(here)) {
      Rows.Link link = steps.size() < BYTES_MAX ? rows.firstLink(here) : null;
      if (link == null) {
        known.put(here, ByteString.EMPTY);
      } else {
        steps.push(new Step(here, link.name()));
        here = link.directory();
      }
    }
    ByteString path = known.get(here);
    for (Step step : steps) {
      path = path.concat(SLASH).concat(step.name);
      if (path.size() > BYTES_MAX) {
        throw new Outcome(
            ErrorCode.NAME_TOO_LONG,
            "a path that begins with %s has more than %d bytes: move its deepest directories up"
                .formatted(path.substring(0, SHOWN_BYTES).toStringUtf8(), BYTES_MAX));
      }
      known.put(step.inode, path);
    }
    return path.isEmpty() ? SLASH : path;
  }
}
