package io.lockstep.storage.store;

import io.lockstep.core.Outcome;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The steps by which the objects of one table become inline, and become files again (P35). Confined
 * to the disk agent of the table.
 */
public final class InlineObjects {
  /** A new object whose row is in the open batch. Immutable. */
  public static final class Birth {
    private final StoredObject object;
    private final byte[] bytes;
    private final InlineRows.Stat stat;

    private Birth(StoredObject object, byte[] bytes, InlineRows.Stat stat) {
      this.object = object;
      this.bytes = bytes;
      this.stat = stat;
    }

    public ObjectKey key() {
      return object.key();
    }
  }

  private final ObjectTable table;
  private final InlineRows rows;

  public InlineObjects(ObjectTable table) {
    this.table = table;
    this.rows = table.layers().inline();
  }

  public long lifeNs() {
    return rows.limits().lifeNs();
  }

  public boolean has(ObjectKey key) {
    return rows.stat(key) != null;
  }

  /**
   * Whether a write of so many bytes would be the first thing that happens to the object, and fits.
   */
  public boolean mayBegin(StoredObject object, int sizeBytes) {
    return rows.hasRoom(0, sizeBytes)
        && object.marks().equals(ObjectMarks.NONE)
        && !object.exists();
  }

  /** Puts the bytes into the batch of the object's first marks. */
  public Birth begin(StoredObject object, byte[] bytes, DbBatch batch) {
    return new Birth(object, bytes, rows.put(object.key(), bytes, batch));
  }

  /**
   * @param durable if not, the object needs a sync like any other
   */
  public void onCommitted(Birth birth, boolean durable) throws Outcome {
    rows.onStored(birth.key(), birth.stat);
    if (!durable) {
      birth.object.backing().unsynced().onChanged();
    }
    birth.object.onBornInline(birth.bytes);
  }

  /** Writes the file of an object. Null if it is not inline. The caller closes the draft. */
  public @Nullable InlineDraft draft(ObjectKey key) throws IOException, Outcome {
    return has(key) ? table.object(key).backing().newDraft() : null;
  }

  /** Lets durable drafts replace their rows, but for objects that have changed meanwhile. */
  public void replaceRows(List<InlineDraft> durable) throws IOException {
    List<ObjectBacking> done = new ArrayList<>();
    for (InlineDraft draft : durable) {
      StoredObject object = table.loaded(draft.key());
      if (object != null && object.backing().isIn(draft)) {
        done.add(object.backing());
      } else {
        RareBranch.INLINE_DRAFT_OUTDATED.reach();
      }
    }
    if (!done.isEmpty()) {
      RareBranch.INLINE_WRITTEN_OUT_WHEN_DUE.reach();
      rows.remove(done.stream().map(ObjectBacking::key).toList(), /* durably= */ true);
      done.forEach(ObjectBacking::onRowRemoved);
    }
  }

  /** A draft could not be synced. Its object is unharmed, but the disk may be failing. */
  public void onFailed(IOException failure) {
    table.onFailed(failure);
  }
}
