package io.lockstep.storage.marks;

import io.lockstep.core.Token;
import io.lockstep.wire.message.PieceLabel;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The record of one object on one member. {@link MarksFormat} shows how it is stored. Immutable.
 *
 * @param newest the newest token known: older ones are refused (I1). Kept as long as the record
 * @param dirty exists while a write may be in flight, or null
 * @param pending by member id
 * @param versions the last version given to a pending mark of this object
 * @param tombstone the file is deleted: its object is neither served nor created again (P15)
 * @param copy whether the bytes and their stored checksums can be trusted after a crash
 * @param present whether a file with the object's bytes belongs to this record
 * @param size of that file when the last mark was cleared; valid only if the object is settled
 * @param regions the bytes that the marks speak of
 * @param label which piece of a large file this is (P26); the default instance if it is none
 */
public record ObjectMarks(
    Token newest,
    @Nullable DirtyMark dirty,
    SortedMap<Integer, Pending> pending,
    long versions,
    boolean tombstone,
    Copy copy,
    boolean present,
    long size,
    MarkedRegions regions,
    PieceLabel label) {
  /** The marks of an object that was never written. */
  public static final ObjectMarks NONE =
      new ObjectMarks(
          Token.NONE, null, Collections.emptySortedMap(), 0, false, Copy.WHOLE, false, 0);

  /** The marks of a deleted object that has no record any more. */
  public static final ObjectMarks DEAD =
      new ObjectMarks(
          Token.NONE, null, Collections.emptySortedMap(), 0, true, Copy.WHOLE, false, 0);

  public ObjectMarks {
    pending = Collections.unmodifiableSortedMap(pending);
  }

  /** Marks without a label. */
  public ObjectMarks(
      Token newest,
      @Nullable DirtyMark dirty,
      SortedMap<Integer, Pending> pending,
      long versions,
      boolean tombstone,
      Copy copy,
      boolean present,
      long size,
      MarkedRegions regions) {
    this(
        newest,
        dirty,
        pending,
        versions,
        tombstone,
        copy,
        present,
        size,
        regions,
        PieceLabel.getDefaultInstance());
  }

  /** Marks that speak of the whole object. */
  public ObjectMarks(
      Token newest,
      @Nullable DirtyMark dirty,
      SortedMap<Integer, Pending> pending,
      long versions,
      boolean tombstone,
      Copy copy,
      boolean present,
      long size) {
    this(
        newest,
        dirty,
        pending,
        versions,
        tombstone,
        copy,
        present,
        size,
        MarkedRegions.whole(dirty != null || copy != Copy.WHOLE, !pending.isEmpty()));
  }

  /** Whether the bytes are not whole, so that no client may read them. */
  public boolean healing() {
    return copy != Copy.WHOLE;
  }

  public boolean isMissing() {
    return copy == Copy.MISSING;
  }

  /** Whether the object belongs in the index of marked objects. */
  public boolean isMarked() {
    return dirty != null || healing() || !pending.isEmpty();
  }

  /** Whether no write or repair is in flight: bytes, {@link #size} and stored checksums agree. */
  public boolean isSettled() {
    return dirty == null && !healing();
  }

  public boolean hasPendingFor(int member) {
    return pending.containsKey(member);
  }

  ObjectMarks withNewest(Token token) {
    return new ObjectMarks(
        token, dirty, pending, versions, tombstone, copy, present, size, regions, label);
  }

  /** The mark's token counts as known, also if a heal has brought it. */
  ObjectMarks withDirty(@Nullable DirtyMark mark) {
    Token known = mark != null && newest.isOlderThan(mark.token()) ? mark.token() : newest;
    return new ObjectMarks(
        known, mark, pending, versions, tombstone, copy, present, size, regions, label);
  }

  ObjectMarks withPending(SortedMap<Integer, Pending> marks, long lastVersion) {
    return new ObjectMarks(
        newest, dirty, marks, lastVersion, tombstone, copy, present, size, regions, label);
  }

  ObjectMarks withoutPending(int member) {
    SortedMap<Integer, Pending> rest = new TreeMap<>(pending);
    rest.remove(member);
    return withPending(rest, versions);
  }

  ObjectMarks withRegions(MarkedRegions now) {
    return now.equals(regions)
        ? this
        : new ObjectMarks(
            newest, dirty, pending, versions, tombstone, copy, present, size, now, label);
  }

  /** The same marks, about the whole object. */
  public ObjectMarks withoutRegions() {
    return new ObjectMarks(newest, dirty, pending, versions, tombstone, copy, present, size)
        .withLabel(label);
  }

  /** A missing copy may differ anywhere. A failed sync harms only regions that are marked. */
  ObjectMarks withCopy(Copy now) {
    MarkedRegions where = now == Copy.MISSING ? regions.onRepair(Regions.ALL) : regions;
    return new ObjectMarks(
        newest, dirty, pending, versions, tombstone, now, present, size, where, label);
  }

  /** The same marks, with or without a file on the disk. */
  public ObjectMarks withPresent(boolean nowPresent) {
    return new ObjectMarks(
        newest, dirty, pending, versions, tombstone, copy, nowPresent, size, regions, label);
  }

  /** The same marks, with the size of the file now that no write or repair is in flight. */
  public ObjectMarks withSize(long sizeBytes) {
    return new ObjectMarks(
        newest, dirty, pending, versions, tombstone, copy, present, sizeBytes, regions, label);
  }

  public boolean hasLabel() {
    return label.getFile() != 0;
  }

  /** The marks of an object that was never written, but refuses older tokens as this one does. */
  public ObjectMarks onlyFence() {
    return NONE.withNewest(newest);
  }

  /** The same marks with this label, unless it is none. */
  public ObjectMarks withLabel(PieceLabel now) {
    return now.getFile() == 0
        ? this
        : new ObjectMarks(
            newest, dirty, pending, versions, tombstone, copy, present, size, regions, now);
  }
}
