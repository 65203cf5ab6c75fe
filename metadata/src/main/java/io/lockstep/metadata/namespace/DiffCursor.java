package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.DiffSnapshots;
import io.lockstep.wire.message.DiffSnapshotsReply;
import io.lockstep.wire.message.DiffSnapshotsReply.Row;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Reads all pages of a {@link SnapshotDiff}, and holds one for each level of the tree. Confined to
 * its caller.
 */
public final class DiffCursor {
  /** Asks the master. */
  public interface Pages {
    DiffSnapshotsReply ask(DiffSnapshots request) throws Outcome;
  }

  /** A page that has yet to be asked for. Its paths continue {@code path}. */
  private record Wanted(ByteString path, DiffSnapshots request) {}

  private final Pages pages;
  private final Deque<Wanted> wanted = new ArrayDeque<>();

  public DiffCursor(Pages pages, DiffSnapshots first) {
    this.pages = pages;
    wanted.push(new Wanted(ByteString.EMPTY, first));
  }

  public boolean hasNext() {
    return !wanted.isEmpty();
  }

  /** Some more rows, perhaps none, with paths from the root of the volume. */
  public List<Row> next() throws Outcome {
    Wanted now = wanted.pop();
    DiffSnapshotsReply page = pages.ask(now.request);
    if (!page.getCursor().isEmpty()) {
      wanted.push(
          new Wanted(now.path, now.request.toBuilder().setCursor(page.getCursor()).build()));
    }
    List<Row> rows = new ArrayList<>();
    for (Row row : page.getRowsList()) {
      ByteString path = now.path.concat(row.getPath());
      rows.add(row.toBuilder().setPath(path).build());
      if (row.hasBelow()) {
        wanted.push(
            new Wanted(
                path, now.request.toBuilder().setBelow(row.getBelow()).clearCursor().build()));
      }
    }
    return rows;
  }
}
