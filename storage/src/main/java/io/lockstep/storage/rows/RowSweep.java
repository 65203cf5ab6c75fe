package io.lockstep.storage.rows;

import java.io.IOException;
import java.util.List;

/**
 * Deletes the {@link SharedRows shared rows} that an object has dropped, unless another one names
 * them. A dropped version enters a page only by a shared range, so one that is in no page and in no
 * shared range is unused for ever (I12). The notes of dropped versions are stored, so a new run
 * goes on with the rest.
 *
 * <p>Confined to one thread at a time.
 */
public final class RowSweep implements Sweep {
  private static final int NOTES_PER_STEP = 16;

  private final RowVersions rows;
  private final LayerRules rules;
  private byte[] from = DbKeys.first(DbKeys.DROPPED);

  public RowSweep(SharedRows rows, LayerRules rules) {
    this.rows = rows.versions();
    this.rules = rules;
  }

  public boolean hasWork() throws IOException {
    return !notes().isEmpty();
  }

  private List<byte[]> notes() throws IOException {
    return rows.keys(from, DbKeys.behind(DbKeys.DROPPED), NOTES_PER_STEP);
  }

  @Override
  public Family family() {
    return Family.ROWS;
  }

  @Override
  public boolean hasSpared() {
    return false;
  }

  @Override
  public boolean step() throws IOException {
    List<byte[]> notes = notes();
    for (byte[] note : notes) {
      from = note;
      if (!trySweep(note)) {
        return false;
      }
    }
    return notes.size() < NOTES_PER_STEP;
  }

  /** Returns false if a shared range is in the way. */
  private boolean trySweep(byte[] note) throws IOException {
    ObjectKey origin = DbKeys.object(note);
    PageId id = PageId.atEndOf(note);
    RowPage unused = RowPage.decode(rows.stored().get(note));
    rows.sharedRanges().watch(origin);
    spare(unused, rows.page(origin, id));
    byte[] end = DbKeys.behindObject(DbKeys.DEPENDENT, origin);
    for (byte[] dependent :
        rows.keys(DbKeys.ofObject(DbKeys.DEPENDENT, origin), end, Integer.MAX_VALUE)) {
      if (!unused.isEmpty() && rules.sparesRowsOfDependents()) {
        spare(unused, rows.page(DbKeys.dependent(dependent), id));
      }
    }
    if (!rows.sharedRanges().wasQuiet(origin) && rules.waitsForSharedRanges()) {
      return false;
    }
    // This needs no sync: a crash that brings back an older page also undoes all later batches.
    try (RowStore.Batch batch = rows.stored().newBatch()) {
      rows.scanRows(
          origin,
          id,
          unused,
          0,
          (key, _) -> {
            batch.delete(key);
            return true;
          });
      batch.delete(note);
      rows.stored().write(batch, false);
    }
    return true;
  }

  private static void spare(RowPage unused, RowPage named) {
    for (int i = 0; i < RowPage.ROWS; i++) {
      if (unused.versions[i] == named.versions[i]) {
        unused.versions[i] = RowPage.NONE;
      }
    }
  }
}
