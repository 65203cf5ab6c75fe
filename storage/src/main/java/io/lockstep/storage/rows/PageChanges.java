package io.lockstep.storage.rows;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Turns the changes of one object's {@link SharedRows shared rows} into new versions, changed
 * pages, and notes of the versions that it has dropped. Confined to the writing of one batch.
 */
final class PageChanges {
  private final RowVersions rows;
  private final ObjectKey object;
  private final ObjectKey origin;
  private final RowStore.Batch batch;
  private boolean anyDropped;

  PageChanges(RowVersions rows, ObjectKey object, ObjectKey origin, RowStore.Batch batch) {
    this.rows = rows;
    this.object = object;
    this.origin = origin;
    this.batch = batch;
  }

  /** Fills the batch. Returns whether a version was dropped. */
  boolean apply(List<RowChange> changes) throws IOException {
    Map<PageId, List<RowChange>> byPage = new LinkedHashMap<>();
    for (RowChange change : changes) {
      byte kind = change.key[0];
      int from = DbKeys.group(change.key);
      Set<PageId> touched = new LinkedHashSet<>(List.of(PageId.of(kind, from)));
      if (change.end != null) {
        byPage.keySet().stream().filter(id -> id.kind() == kind).forEach(touched::add);
        rows.scanPages(
            object,
            kind,
            from,
            endGroup(change),
            (key, _) -> {
              touched.add(PageId.atEndOf(key));
              return true;
            });
      }
      touched.forEach(id -> byPage.computeIfAbsent(id, _ -> new ArrayList<>()).add(change));
    }
    boolean emptied = true;
    for (Map.Entry<PageId, List<RowChange>> each : byPage.entrySet()) {
      emptied &= change(each.getKey(), each.getValue()).isEmpty();
    }
    if (emptied && !object.equals(origin) && hasOnly(byPage.keySet())) {
      batch.delete(DbKeys.ofObject(DbKeys.ORIGIN, object));
      batch.delete(DbKeys.ofDependent(origin, object));
    }
    return anyDropped;
  }

  private static int endGroup(RowChange change) {
    return change.end == null ? DbKeys.group(change.key) + 1 : DbKeys.endGroup(change.end);
  }

  private boolean hasOnly(Set<PageId> ids) throws IOException {
    byte[] end = DbKeys.behindObject(DbKeys.PAGE, object);
    return rows.keys(DbKeys.ofObject(DbKeys.PAGE, object), end, ids.size() + 1).stream()
        .allMatch(key -> ids.contains(PageId.atEndOf(key)));
  }

  /** Returns the page as it is afterwards. */
  private RowPage change(PageId id, List<RowChange> changes) throws IOException {
    RowChange[] last = new RowChange[RowPage.ROWS];
    for (RowChange change : changes) {
      int end = Math.min(RowPage.ROWS, endGroup(change) - id.first());
      for (int i = Math.max(0, DbKeys.group(change.key) - id.first()); i < end; i++) {
        last[i] = change;
      }
    }
    RowPage page = rows.page(object, id);
    long[] before = page.versions.clone();
    for (int i = 0; i < RowPage.ROWS; i++) {
      if (last[i] != null && last[i].value != null) {
        page.own = page.own == RowPage.NONE ? rows.newNumber(batch) : page.own;
        page.versions[i] = page.own;
        batch.put(id.rowKey(origin, page.own, i), last[i].value);
      } else if (last[i] != null) {
        page.versions[i] = RowPage.NONE;
      }
    }
    if (!Arrays.equals(before, page.versions)) {
      store(id, page, before);
    }
    return page;
  }

  private void store(PageId id, RowPage page, long[] before) throws IOException {
    RowPage dropped = RowPage.ofAll(RowPage.NONE);
    for (int i = 0; i < RowPage.ROWS; i++) {
      if (before[i] != page.versions[i]) {
        dropped.versions[i] = before[i];
        // A sweep may delete a dropped row at any time, so its key is never written again.
        page.own = before[i] == page.own ? RowPage.NONE : page.own;
      }
    }
    if (!dropped.isEmpty()) {
      batch.put(id.appendTo(DbKeys.ofDropped(origin, rows.newNumber(batch))), dropped.encode());
      anyDropped = true;
    }
    if (page.isEmpty()) {
      batch.delete(id.key(object));
    } else {
      batch.put(id.key(object), page.encode());
    }
  }
}
