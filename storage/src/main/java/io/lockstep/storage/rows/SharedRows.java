package io.lockstep.storage.rows;

import io.lockstep.core.Outcome;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Lets the copies of a large object share the rows of its checksums and its block map, as they
 * share its blocks (I12). Callers use the ordinary keys, and each object seems to have its own
 * rows.
 *
 * <p>An object that has donated or reused rows finds them through {@link RowPage pages}, two for
 * each 256 MiB. A copy gets only the pages. A shared row never changes: the writer stores a new
 * version, and leaves the former one to a {@link RowSweep}.
 *
 * <p>The first donor is the <i>origin</i>, and all recipients are its <i>dependents</i>, in any
 * replica. Its rows stay under their ordinary keys. So it stays recorded as an origin for ever:
 * else a repeated deletion, or a new replica with the same object, would change them.
 *
 * <p>A range of keys must not span the checksums or maps of several objects.
 *
 * <p>Guarded by its volatile field. One thread at a time changes the rows of an object.
 */
public final class SharedRows implements RowStore {
  private static final List<Byte> KINDS = List.of(DbKeys.MAP, DbKeys.SUMS);

  /**
   * An origin gets its first pages in stretches of 4 GiB, so that it needs few seeks on the disk.
   */
  private static final int PAGES_PER_SEEK = 16;

  /** The pages of a donor. Their rows stay until {@link #endSharedRange}. Immutable. */
  public record Donated(ObjectKey origin, Map<PageId, byte[]> pages) {
    public long sizeBytes() {
      return pages.values().stream().mapToLong(page -> page.length).sum();
    }
  }

  /** Holds the changes of checksums and maps back until they are written. Confined to its maker. */
  private static final class Deferring implements Batch {
    final Batch direct;
    final Map<ObjectKey, List<RowChange>> changes = new LinkedHashMap<>();
    final Map<ObjectKey, Donated> reused = new LinkedHashMap<>();

    Deferring(Batch direct) {
      this.direct = direct;
    }

    @Override
    public void put(byte[] key, byte[] value) {
      add(new RowChange(key, value, null));
    }

    @Override
    public void delete(byte[] key) {
      add(new RowChange(key, null, null));
    }

    @Override
    public void deleteRange(byte[] from, byte[] to) {
      add(new RowChange(from, null, to));
    }

    private void add(RowChange change) {
      if (DbKeys.isOfGroup(change.key)) {
        changes.computeIfAbsent(DbKeys.object(change.key), _ -> new ArrayList<>()).add(change);
      } else {
        change.applyTo(direct);
      }
    }

    @Override
    public boolean isEmpty() {
      return direct.isEmpty() && changes.isEmpty();
    }

    @Override
    public void close() {
      direct.close();
    }
  }

  private final RowStore stored;
  private final RowVersions versions;
  private volatile Runnable whenDropped = () -> {};

  SharedRows(RowStore stored) {
    this.stored = stored;
    this.versions = new RowVersions(stored);
  }

  RowVersions versions() {
    return versions;
  }

  /** Sets who learns that a sweep has work. It is called on any thread. */
  public void whenDropped(Runnable listener) {
    whenDropped = listener;
  }

  // ---- as any store

  @Override
  public Batch newBatch() {
    return new Deferring(stored.newBatch());
  }

  @Override
  public void write(Batch batch, boolean sync) throws IOException {
    Deferring all = (Deferring) batch;
    boolean dropped = false;
    for (Map.Entry<ObjectKey, List<RowChange>> each : all.changes.entrySet()) {
      ObjectKey origin = versions.origin(each.getKey());
      if (origin == null) {
        each.getValue().forEach(change -> change.applyTo(all.direct));
      } else {
        dropped |=
            new PageChanges(versions, each.getKey(), origin, all.direct).apply(each.getValue());
      }
    }
    all.reused.forEach((object, donated) -> putPages(object, donated, all.direct));
    stored.write(all.direct, sync);
    if (dropped) {
      whenDropped.run();
    }
  }

  @Override
  public byte @Nullable [] get(byte[] key) throws IOException {
    ObjectKey origin = DbKeys.isOfGroup(key) ? versions.origin(DbKeys.object(key)) : null;
    if (origin == null) {
      return stored.get(key);
    }
    PageId id = PageId.of(key[0], DbKeys.group(key));
    int index = DbKeys.group(key) - id.first();
    long version = versions.page(DbKeys.object(key), id).versions[index];
    return version == RowPage.NONE ? null : stored.get(id.rowKey(origin, version, index));
  }

  @Override
  public void scan(byte[] from, byte[] to, Visitor visitor) throws IOException, Outcome {
    ObjectKey origin = DbKeys.isOfGroup(from) ? versions.origin(DbKeys.object(from)) : null;
    if (origin == null) {
      stored.scan(from, to, visitor);
      return;
    }
    ObjectKey object = DbKeys.object(from);
    byte kind = from[0];
    int first = DbKeys.group(from);
    int end = DbKeys.endGroup(to);
    Visitor renaming =
        (key, value) ->
            DbKeys.group(key) < end
                && visitor.onRow(DbKeys.ofGroup(kind, object, DbKeys.group(key)), value);
    versions.scanPages(
        object,
        kind,
        first,
        end,
        (key, value) ->
            versions.scanRows(origin, PageId.atEndOf(key), RowPage.decode(value), first, renaming));
  }

  @Override
  public void close() {
    stored.close();
  }

  // ---- sharing

  /** Donates all rows of an object. No batch with changes of them may be open. */
  public Donated donate(ObjectKey donor, LayerRules rules) throws IOException {
    ObjectKey origin = versions.origin(donor);
    Donated donated = new Donated(origin == null ? donor : origin, new LinkedHashMap<>());
    try (Batch batch = stored.newBatch()) {
      for (byte kind : KINDS) {
        if (origin == null) {
          addOriginalPages(donor, kind, donated.pages());
          continue;
        }
        versions.scanPages(
            donor,
            kind,
            0,
            Integer.MAX_VALUE,
            (key, value) -> {
              RowPage page = RowPage.decode(value);
              page.own = RowPage.NONE;
              byte[] frozen = page.encode();
              if (!Arrays.equals(frozen, value) && rules.freezesRows()) {
                batch.put(key, frozen);
              }
              donated.pages().put(PageId.atEndOf(key), frozen);
              return true;
            });
      }
      if (origin == null) {
        putPages(donor, donated, batch);
      }
      stored.write(batch, false);
    }
    versions.sharedRanges().begin(donated.origin());
    return donated;
  }

  private void addOriginalPages(ObjectKey origin, byte kind, Map<PageId, byte[]> pages)
      throws IOException {
    byte[] page = RowPage.ofAll(RowPage.ORIGINAL).encode();
    byte[] end = DbKeys.behindObject(kind, origin);
    List<byte[]> next = versions.keys(DbKeys.ofGroup(kind, origin, 0), end, 1);
    while (!next.isEmpty()) {
      int group = PageId.of(kind, DbKeys.group(next.getFirst())).first();
      for (int i = 0; i < PAGES_PER_SEEK; i++, group += RowPage.ROWS) {
        pages.put(new PageId(kind, group), page);
      }
      next = versions.keys(DbKeys.ofGroup(kind, origin, group), end, 1);
    }
  }

  /** An origin cannot become the dependent of another one. */
  public boolean mayReuse(ObjectKey recipient, Donated donated) throws IOException {
    return recipient.equals(donated.origin()) || !recipient.equals(versions.origin(recipient));
  }

  /** Has the batch replace all rows of the recipient, after its other changes. */
  public void reuse(ObjectKey recipient, Donated donated, Batch batch) {
    removeAll(recipient, batch);
    ((Deferring) batch).reused.put(recipient, donated);
  }

  public void endSharedRange(Donated donated) {
    versions.sharedRanges().end(donated.origin());
  }

  private static void putPages(ObjectKey object, Donated donated, Batch batch) {
    byte[] origin = DbKeys.ofObject(DbKeys.ORIGIN, donated.origin());
    batch.put(DbKeys.ofObject(DbKeys.ORIGIN, object), Checksummed.seal(origin));
    if (!object.equals(donated.origin())) {
      batch.put(DbKeys.ofDependent(donated.origin(), object), new byte[0]);
    }
    donated.pages().forEach((id, page) -> batch.put(id.key(object), page));
  }

  private static void removeAll(ObjectKey object, Batch batch) {
    for (byte kind : KINDS) {
      batch.deleteRange(DbKeys.ofGroup(kind, object, 0), DbKeys.behindObject(kind, object));
    }
  }

  /**
   * Removes the checksums and maps of a replica: shared ones at once, and the others with the
   * batch. Dependents in other replicas keep theirs.
   */
  void removeSet(long set, Batch batch) throws IOException {
    byte[] end = DbKeys.behindSet(DbKeys.ORIGIN, set);
    List<ObjectKey> origins = new ArrayList<>();
    for (byte[] key : versions.keys(DbKeys.ofSet(DbKeys.ORIGIN, set), end, Integer.MAX_VALUE)) {
      ObjectKey object = DbKeys.object(key);
      if (object.equals(versions.origin(object))) {
        origins.add(object);
      }
      try (Batch one = newBatch()) {
        removeAll(object, one);
        write(one, false);
      }
    }
    for (byte kind : KINDS) {
      byte[] from = DbKeys.ofSet(kind, set);
      for (ObjectKey origin : origins) {
        batch.deleteRange(from, DbKeys.ofObject(kind, origin));
        from = DbKeys.behindObject(kind, origin);
      }
      batch.deleteRange(from, DbKeys.behindSet(kind, set));
    }
  }
}
